// SPDX-License-Identifier: Apache-2.0

package import CommitLog
package import Replication

/// A step of a compaction pass, which runs on a thread other than the shard's thread.
package struct CleaningStep: Sendable {
    package let group: RaftGroupID
    let pass: CleaningPass
    /// Whether the compaction pass was abandoned, so that the step only removes its temporary file.
    let discards: Bool

    /// Runs the step; blocks, and returns the error that has ended the compaction pass, if any.
    package func run(pacing: any Pacing = NoPacing()) -> LogError? {
        guard !discards else {
            pass.discard()
            return nil
        }
        do throws(LogError) {
            try pass.step(pacing: pacing)
            return nil
        } catch {
            return error
        }
    }
}
