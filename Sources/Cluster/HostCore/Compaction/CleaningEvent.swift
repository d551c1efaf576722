// SPDX-License-Identifier: Apache-2.0

package import CommitLog
package import Replication

/// An event of compaction, for logs and metrics.
package enum CleaningEvent: Sendable, Equatable {
    /// A compaction step has read and written these numbers of bytes.
    case progressed(read: Int, written: Int)
    /// A compaction pass has ended, and the log is compacted up to `cleanOffset`.
    case finished(cleanOffset: Int64)
    case failed(LogError)
}

/// A compaction pass that waits for the control plane to confirm that the topic's settings are
/// current.
package struct PlannedCompaction: Sendable, Equatable {
    package var group: RaftGroupID
    /// The sequence number of the compaction pass on its shard; the control plane's confirmation
    /// repeats it.
    var number: UInt64
}
