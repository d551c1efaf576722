// SPDX-License-Identifier: Apache-2.0

package import Faults

/// The judgement on a change of a topic's effective settings, whichever path the change takes.
///
/// A request for one topic gets what it asks for, or is refused. A change of the defaults names no
/// topic, so it starts no new way of removing records and ends no tiering: the topic keeps its value.
package struct SettingsVerdict: Sendable, Equatable {
    /// The settings that a change writes.
    package enum Origin: Sendable {
        case topic, defaults
    }

    /// The former values that have to become the topic's own, sorted by name.
    package private(set) var kept: [TopicOverride] = []
    /// The settings that act after the change.
    package private(set) var settings: TopicSettings
    private let before: TopicSettings

    /// Judges a change.
    ///
    /// - Throws: ``Faults/ErrorCode/invalidSetting`` if it would strand records in the bucket.
    package init(from before: TopicSettings, to asked: TopicSettings, by origin: Origin)
        throws(Fault)
    {
        (self.before, settings) = (before, asked)
        if origin == .defaults {
            let (old, new) = (before.cleanupPolicy, asked.cleanupPolicy)
            if new.compacts && !old.compacts || new.deletes && !old.deletes {
                settings.cleanupPolicy = old
                kept.append(
                    TopicOverride(name: TopicSettingDefinition.policyName, value: old.rawValue))
            }
            if before.remote.isEnabled, !asked.remote.isEnabled {
                settings.remote.isEnabled = true
                kept.append(TopicOverride(name: RemoteTopicSettings.enableName, value: "true"))
            }
        }
        try settings.checkRemoteChange(from: before)
    }

    /// Whether a change of a setting can be refused for the values of other settings.
    package static func dependsOnOthers(_ name: String) -> Bool {
        name == TopicSettingDefinition.policyName || name.hasPrefix("remote.")
    }

    /// Whether retention deletes records sooner than before: by time, by size, or with a mirror's source.
    package var shortensRetention: Bool {
        let (old, new) = (before.actingRetention, settings.actingRetention)
        return new.milliseconds ?? .max < old.milliseconds ?? .max
            || new.bytes ?? .max < old.bytes ?? .max
            || startsFollowingSource
    }

    /// Whether a mirror deletes from now on what its source has deleted.
    package var startsFollowingSource: Bool {
        settings.mirror?.followsSource == true && before.mirror?.followsSource == false
    }

    /// Whether compaction begins to remove the older records of each key.
    package var startsCompaction: Bool { settings.isCompacting && !before.isCompacting }

    /// Whether the records in the bucket are deleted from now on.
    package var deletesArchive: Bool { settings.isDeletingArchive && !before.isDeletingArchive }

    /// Whether records go that would otherwise have stayed for longer.
    package var removesRecords: Bool { shortensRetention || startsCompaction || deletesArchive }
}

extension TopicSettings {
    /// The limits beyond which retention deletes records; `nil` for none.
    package var actingRetention: (milliseconds: Int64?, bytes: Int64?) {
        guard cleanupPolicy.deletes else { return (nil, nil) }
        return (
            retentionMilliseconds < 0 ? nil : retentionMilliseconds,
            retentionBytes < 0 ? nil : retentionBytes
        )
    }

    fileprivate var isCompacting: Bool { cleanupPolicy.compacts && !suspendsCompaction }

    fileprivate var isDeletingArchive: Bool {
        !remote.isEnabled && remote.deletesOnDisable && !suspendsCompaction
    }
}
