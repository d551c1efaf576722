// SPDX-License-Identifier: Apache-2.0

package import CommitLog
package import Replication

/// An event of compaction, for logs and metrics.
package enum CleaningEvent: Sendable, Equatable {
    /// A step has read and written these bytes.
    case progressed(read: Int, written: Int)
    /// A pass has ended.
    case finished(cleanOffset: Int64)
    case failed(LogError)
}

/// A compaction pass that waits for the control plane to confirm that its settings are current.
package struct PlannedPass: Sendable, Equatable {
    package var group: GroupID
    var number: UInt64
}
