// SPDX-License-Identifier: Apache-2.0

package import ClusterCore
package import CommitLog
package import Replication

extension SyncPolicy {
    /// The sync policy that implements a topic's `durability` setting.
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
        settings.isMirror = mirror.map { $0.phase != .promoted } ?? false
        settings.followsSource = mirror?.followsSource == true
        if cleanupPolicy.deletes, !settings.followsSource {
            settings.retentionAge = retentionMilliseconds < 0 ? nil : retentionMilliseconds
            settings.retentionSize = retentionBytes < 0 ? nil : UInt64(retentionBytes)
        }
        if cleanupPolicy.compacts, !suspendsCompaction {
            var compaction = CompactionSettings()
            compaction.dirtyRatioMin = dirtyRatioMin
            compaction.lagMin = compactionLagMin
            compaction.lagMax = compactionLagMax
            compaction.tombstoneRetention = tombstoneRetention
            settings.compaction = compaction
            settings.segmentAgeMax = min(segmentMilliseconds, compactionLagMax)
        }
        settings.archive = archiveSettings
        return settings
    }

    private var archiveSettings: ArchiveSettings {
        var settings = ArchiveSettings()
        // Archive nothing while the topic has a setting that this release does not know. The
        // unknown setting may protect the topic's records. `suspendsCompaction` marks such a topic.
        guard !suspendsCompaction else { return settings }
        guard remote.isEnabled else {
            if remote.deletesOnDisable { settings.mode = .deleting }
            if remote.downloadsOnDisable { settings.mode = .downloading }
            return settings
        }
        settings.mode = isUploading ? .uploading : .paused
        guard !cleanupPolicy.compacts else { return settings }
        let (milliseconds, bytes) = localRetention
        settings.localAge = milliseconds < 0 ? nil : milliseconds
        settings.localSize = bytes < 0 ? nil : UInt64(bytes)
        return settings
    }
}
