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
        guard before.remote.isEnabled else { return }
        if !remote.isEnabled, !remote.deletesOnDisable {
            throw Fault(
                .invalidSetting,
                "disabling remote.storage.enable deletes the records in the bucket",
                hint: "Set remote.log.delete.on.disable=true with it, or keep them readable with "
                    + "remote.log.copy.disable=true instead.")
        }
        if remote.isEnabled, cleanupPolicy.compacts, !before.cleanupPolicy.compacts {
            throw Fault(
                .invalidSetting, "a tiered topic cannot become compacted",
                hint:
                    "Disable remote.storage.enable first, which deletes the records in the bucket.")
        }
    }
}
