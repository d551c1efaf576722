// SPDX-License-Identifier: Apache-2.0

internal import ClusterCore
internal import Faults
internal import HostCore

/// Decides whether this server may start writing the data formats of a feature level.
///
/// Invariant: the `store.id` file records a feature level before the server writes a format of that
/// level. An older release that does not know the level then refuses the data directory, instead of
/// misreading the new format.
///
/// Decoding is never restricted, since a follower may receive data in a new format before it learns
/// of the new level.
final class FeatureGate {
    private let context: ControlContext
    /// The feature level that is recorded in the `store.id` file.
    private(set) var recordedLevel: UInt16
    private var hasReportedFailure = false

    init(_ context: ControlContext) throws(Fault) {
        self.context = context
        recordedLevel = try context.directory.readFeatureLevel()
        // A standalone server's configured topic defaults take effect without a metadata event, so
        // record their feature level now.
        guard !context.settings.layout.hasPeers else { return }
        try recordLevel(TopicDefaults.featureLevel(of: context.settings.topicDefaults.entries))
    }

    /// The highest feature level that this server may use.
    ///
    /// In a cluster it is the cluster's level. A standalone server may use any level up to the
    /// configured limit.
    var level: UInt16 {
        context.settings.layout.hasPeers
            ? context.state.featureLevel
            : min(ClusterState.knownLevel, max(recordedLevel, context.settings.featureLevelMax))
    }

    /// Records the cluster's feature level in `store.id`; after a failure, the next call retries.
    func recordClusterLevel() {
        do throws(Fault) {
            try recordLevel(context.state.featureLevel)
        } catch {
            guard !hasReportedFailure else { return }
            hasReportedFailure = true
            context.log(
                .error,
                "cannot record the feature level in store.id; retrying every second",
                ["error": "\(error)"])
        }
    }

    /// Throws if this server may not use the feature level `needed`; the error names `feature`.
    func require(_ needed: UInt16, for feature: String, else code: ErrorCode) throws(Fault) {
        guard level < needed else { return }
        throw Fault(
            code, "\(feature) needs feature level \(needed), and the cluster has \(level)",
            hint: "Upgrade all servers, and raise cluster.feature_level_max where it is set.")
    }

    /// Throws if a topic setting needs a higher feature level than this server may use.
    func check(_ settings: [TopicOverride]) throws(Fault) {
        try TopicSettingDefinition.check(settings, featureLevel: level)
    }

    /// Records in `store.id` the feature level that a topic needs.
    func recordLevel(for topic: ClusterState.Topic) throws(Fault) {
        try recordLevel(for: topic.overrides)
        try recordLevel(ClusterState.Topic.featureLevel(ofPartitionCount: topic.partitionCount))
    }

    /// Records in `store.id` the feature level that the topic settings need.
    func recordLevel(for settings: [TopicOverride]) throws(Fault) {
        let levels = settings.compactMap {
            TopicSettingDefinition.named($0.name)?.featureLevel(of: $0.value)
        }
        try recordLevel(levels.max() ?? 0)
    }

    /// Records a feature level in `store.id`, before the formats of that level are written.
    ///
    /// A standalone server records a level only when it first uses a feature of that level.
    func recordLevel(_ level: UInt16) throws(Fault) {
        guard level > recordedLevel else { return }
        try context.directory.write(featureLevel: level)
        recordedLevel = level
        hasReportedFailure = false
    }
}
