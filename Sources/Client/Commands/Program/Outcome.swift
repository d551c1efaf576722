// SPDX-License-Identifier: Apache-2.0

/// Ends a verb that has reported everything itself, with this status.
package struct Outcome: Error {
    package var status: ProgramStatus

    package init(status: ProgramStatus) { self.status = status }
}
