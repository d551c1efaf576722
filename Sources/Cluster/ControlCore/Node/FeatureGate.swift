// SPDX-License-Identifier: Apache-2.0

internal import ClusterCore
internal import Faults
internal import HostCore

/// Decides whether this server may originate the formats of a feature level.
///
/// Invariant: `store.id` names a level before the server originates one of its formats, so that an
/// older release refuses the directory. Decoders are never gated: a follower may learn the level late.
final class FeatureGate {
    private let context: ControlContext
    /// The level in `store.id`.
    private(set) var markedLevel: UInt16
    private var hasReportedFailure = false

    init(_ context: ControlContext) throws(Fault) {
        self.context = context
        markedLevel = try context.directory.readFeatureLevel()
        // A configured default acts without an event.
        guard !context.settings.layout.hasPeers else { return }
        try mark(TopicDefaults.featureLevel(of: context.settings.topicDefaults.entries))
    }

    /// The highest level that features may require: the cluster's, or any without a cluster.
    var level: UInt16 {
        context.settings.layout.hasPeers
            ? context.state.featureLevel
            : min(ClusterState.knownLevel, max(markedLevel, context.settings.featureLevelMax))
    }

    /// Marks the directory with the cluster's level; the next call retries after a failure.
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

    /// Throws if a feature, which the message names, needs a higher level.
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

    /// Marks the directory with the level that settings need.
    func mark(for settings: [TopicOverride]) throws(Fault) {
        let levels = settings.compactMap {
            TopicSettingDefinition.named($0.name)?.featureLevel(of: $0.value)
        }
        try mark(levels.max() ?? 0)
    }

    /// Marks the directory before a format is used; a standalone server does so only then.
    func mark(_ level: UInt16) throws(Fault) {
        guard level > markedLevel else { return }
        try context.directory.write(featureLevel: level)
        markedLevel = level
        hasReportedFailure = false
    }
}
