// SPDX-License-Identifier: Apache-2.0

package import ClusterCore
package import CommitLog
package import Replication

extension SyncPolicy {
    /// The policy that gives a topic's durability.
    package init(_ durability: TopicSettings.Durability) {
        switch durability {
        case .fsync: self = .always
        case .interval(let milliseconds): self = .interval(milliseconds: Int64(milliseconds))
        case .os: self = .never
        }
    }
}

extension TopicSettings {
    /// The log settings that follow from a topic's settings.
    package var logSettings: LogSettings {
        var settings = LogSettings()
        settings.commitRule = .byCaller
        settings.segmentSizeMax = segmentBytes
        settings.segmentAgeMax = segmentMilliseconds
        settings.stampsAppendTime = timestampType == .logAppendTime
        if cleanupPolicy.deletes {
            settings.retentionAge = retentionMilliseconds < 0 ? nil : retentionMilliseconds
            settings.retentionSize = retentionBytes < 0 ? nil : UInt64(retentionBytes)
        }
        if cleanupPolicy.compacts, !suspendsCompaction {
            var compaction = CompactionSettings()
            compaction.dirtyRatioMin = dirtyRatioMin
            (compaction.lagMin, compaction.lagMax) = (compactionLagMin, compactionLagMax)
            compaction.tombstoneRetention = tombstoneRetention
            settings.compaction = compaction
            settings.segmentAgeMax = min(segmentMilliseconds, compactionLagMax)
        }
        return settings
    }
}
