// SPDX-License-Identifier: Apache-2.0

/// Ends a verb that has reported everything itself, with this status.
struct Outcome: Error {
    var status: ProgramStatus
}
