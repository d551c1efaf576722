// SPDX-License-Identifier: Apache-2.0

internal import ClusterCore
internal import Faults
internal import HostCore

/// Decides whether this server may be the first to write the formats of a feature level.
///
/// Invariant: `store.id` records a level before the server writes a format of that level, so that
/// an older release refuses the directory. Decoders are never gated, since a follower may learn the
/// level late.
final class FeatureGate {
    private let context: ControlContext
    /// The level in `store.id`.
    private(set) var markedLevel: UInt16
    private var hasReportedFailure = false

    init(_ context: ControlContext) throws(Fault) {
        self.context = context
        markedLevel = try context.directory.readFeatureLevel()
        // A standalone server's configured defaults take effect without an event, so mark their
        // level now.
        guard !context.settings.layout.hasPeers else { return }
        try mark(TopicDefaults.featureLevel(of: context.settings.topicDefaults.entries))
    }

    /// The highest usable level: the cluster's level, or on a standalone server any level up to the
    /// configured limit.
    var level: UInt16 {
        context.settings.layout.hasPeers
            ? context.state.featureLevel
            : min(ClusterState.knownLevel, max(markedLevel, context.settings.featureLevelMax))
    }

    /// Records the cluster's level in `store.id`; after a failure, the next call retries.
    func follow() {
        do throws(Fault) {
            try mark(context.state.featureLevel)
        } catch {
            guard !hasReportedFailure else { return }
            hasReportedFailure = true
            context.log(
                .error,
                "cannot record the feature level in store.id; retrying every second",
                ["error": "\(error)"])
        }
    }

    /// Throws if the current level is below `needed`; the error message names `feature`.
    func require(_ needed: UInt16, for feature: String, else code: ErrorCode) throws(Fault) {
        guard level < needed else { return }
        throw Fault(
            code, "\(feature) needs feature level \(needed), and the cluster has \(level)",
            hint: "Upgrade all servers, and raise cluster.feature_level_max where it is set.")
    }

    /// Throws if a setting needs a higher level.
    func check(_ settings: [TopicOverride]) throws(Fault) {
        try TopicSettingDefinition.check(settings, featureLevel: level)
    }

    /// Records in `store.id` the level that the settings need.
    func mark(for settings: [TopicOverride]) throws(Fault) {
        let levels = settings.compactMap {
            TopicSettingDefinition.named($0.name)?.featureLevel(of: $0.value)
        }
        try mark(levels.max() ?? 0)
    }

    /// Records a level in `store.id` before its formats are used.
    ///
    /// A standalone server records a level only on first use.
    func mark(_ level: UInt16) throws(Fault) {
        guard level > markedLevel else { return }
        try context.directory.write(featureLevel: level)
        markedLevel = level
        hasReportedFailure = false
    }
}
