// SPDX-License-Identifier: Apache-2.0

package import Faults

/// A topic's settings for object storage.
package struct RemoteTopicSettings: Sendable, Equatable {
    package static let enableName = "remote.storage.enable"
    /// The value of a local retention that stands for the topic's retention.
    static let sameAsRetention: Int64 = -2

    /// `remote.storage.enable`.
    package var isEnabled = false
    /// `remote.log.copy.disable`.
    package var isCopyDisabled = false
    /// `remote.log.delete.on.disable`.
    package var deletesOnDisable = false
    /// `remote.log.download.on.disable`.
    package var downloadsOnDisable = false
    /// `local.retention.ms`.
    var localMilliseconds = Self.sameAsRetention
    /// `local.retention.bytes`.
    var localBytes = Self.sameAsRetention
}

extension TopicSettings {
    /// Whether new records are uploaded.
    package var isUploading: Bool {
        remote.isEnabled && !remote.isCopyDisabled && !suspendsCompaction
    }

    /// The retention of archived records on the disk; -1 for no limit.
    package var localRetention: (milliseconds: Int64, bytes: Int64) {
        let same = RemoteTopicSettings.sameAsRetention
        return (
            remote.localMilliseconds == same ? retentionMilliseconds : remote.localMilliseconds,
            remote.localBytes == same ? retentionBytes : remote.localBytes
        )
    }

    /// Throws if a change to these settings would abandon or compact archived records.
    package func checkRemoteChange(from before: TopicSettings) throws(Fault) {
        if remote.deletesOnDisable, remote.downloadsOnDisable {
            throw Fault(
                .invalidSetting,
                "remote.log.delete.on.disable and remote.log.download.on.disable exclude each other",
                hint: "Set one of them to false.")
        }
        guard before.remote.isEnabled else { return }
        if !remote.isEnabled, !remote.deletesOnDisable, !remote.downloadsOnDisable {
            throw Fault(
                .invalidSetting,
                "disabling remote.storage.enable would abandon the records in the bucket",
                hint: "Set remote.log.download.on.disable=true with it to bring them back to the "
                    + "disks, or remote.log.delete.on.disable=true to delete the evicted ones. "
                    + "remote.log.copy.disable=true only stops the uploads.")
        }
        if remote.isEnabled, cleanupPolicy.compacts, !before.cleanupPolicy.compacts {
            throw Fault(
                .invalidSetting, "a tiered topic cannot become compacted",
                hint: "Set remote.storage.enable=false with remote.log.download.on.disable=true "
                    + "first, which brings all records back to the disks.")
        }
    }
}
