// SPDX-License-Identifier: Apache-2.0

internal import Faults

/// The settings that act on a topic, as far as this release understands the stored ones.
///
/// A newer release may have stored a name or a value that this one does not support. Such a setting
/// may be what protects the records, so retention and compaction are suspended; all supported settings
/// still apply.
public struct EffectiveSettings: Sendable, Equatable {
    public private(set) var values: TopicSettings
    /// The stored settings that this release does not support.
    public private(set) var unsupported: [TopicOverride] = []

    init(_ values: TopicSettings) { self.values = values }

    /// Applies stored settings over the present ones.
    mutating func apply(_ overrides: [TopicOverride]) {
        for override in overrides {
            do throws(Fault) {
                try values.set(override.name, to: override.value)
            } catch {
                unsupported.append(override)
                // An unknown guarantee must not become a weaker one.
                if override.name == "durability" { values.durability = .fsync }
            }
        }
        values.durability = values.flushingDurability
        guard !unsupported.isEmpty else { return }
        suspendRetention()
        values.suspendsCompaction = true
    }

    mutating func set(policy: TopicSettings.CleanupPolicy) { values.cleanupPolicy = policy }

    mutating func set(mirror: TopicMirrorSettings?) {
        values.mirror = mirror
        if !unsupported.isEmpty { values.mirror?.followsSource = false }
    }

    mutating func disableRemoteStorage() { values.remote.isEnabled = false }

    mutating func suspendRetention() {
        values.retentionMilliseconds = -1
        values.retentionBytes = -1
    }
}
