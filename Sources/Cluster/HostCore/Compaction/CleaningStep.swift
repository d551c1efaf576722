// SPDX-License-Identifier: Apache-2.0

package import CommitLog
package import Replication

/// A step of a pass, which the owner runs on another thread.
package struct CleaningStep: Sendable {
    package let group: GroupID
    let pass: CleaningPass
    /// Whether the pass was given up, so that only its file has to go.
    let discards: Bool

    /// Blocks; returns the error that has ended the pass.
    package func run() -> LogError? {
        guard !discards else {
            pass.discard()
            return nil
        }
        do throws(LogError) {
            try pass.step()
            return nil
        } catch {
            return error
        }
    }
}
