// SPDX-License-Identifier: Apache-2.0

public import Faults

extension ClusterState {
    /// A topic that exists.
    public struct Topic: Sendable, Equatable {
        public var id: TopicID
        public var name: String
        /// Where the replicas belong, indexed by partition number.
        public internal(set) var placements: [Placement]
        /// Settings that were set for this topic, sorted by name.
        public var overrides: [TopicOverride]
        /// The term of each partition before its first election.
        ///
        /// Kafka clients ignore a leader whose epoch is below one that they have seen under the
        /// topic's name, so a re-created topic must not begin at 0 again.
        public internal(set) var initialTerm: UInt64 = 0
        /// `nil` unless the topic belongs to a mirror.
        package var mirror: MirroredTopic?

        /// The most partitions of a topic.
        ///
        /// All servers must decide alike, so another limit needs a new feature level.
        public static let partitionCountMax = 10_000
        /// The most partitions of a topic below ``ClusterState/largeTopicsLevel``.
        package static let earlierPartitionCountMax = 1024
        /// The most settings of a topic.
        static let overridesMax = 256

        /// A topic whose partitions are on the first server alone.
        public init(
            id: TopicID, name: String, partitionCount: Int, overrides: [TopicOverride]
        ) {
            self.init(
                id: id, name: name,
                placements: Array(repeating: .onFounder, count: partitionCount),
                overrides: overrides)
        }

        init(id: TopicID, name: String, placements: [Placement], overrides: [TopicOverride]) {
            self.id = id
            self.name = name
            self.placements = placements
            self.overrides = overrides
        }

        /// The number of partitions; new ones are on the first server alone.
        public var partitionCount: Int {
            get { placements.count }
            set {
                placements.removeLast(max(0, placements.count - newValue))
                placements += Array(repeating: .onFounder, count: newValue - placements.count)
            }
        }

        /// Gives the partitions from a number on these replicas, as an event will.
        package mutating func place(_ partitions: [ReplicaSet], from first: Int) {
            placements = placements.prefix(first) + partitions.map(Placement.init)
        }

        /// The defaults with the topic's overrides.
        ///
        /// - Throws: For an unsupported override, which ``TopicDefaults/settings(of:)`` tolerates.
        public func settings(over defaults: TopicSettings) throws(Fault) -> TopicSettings {
            var settings = defaults
            for override in overrides { try settings.set(override.name, to: override.value) }
            return settings
        }

        package static func check(partitionCount: Int) throws(Fault) {
            guard (1...partitionCountMax).contains(partitionCount) else {
                throw Fault(
                    .invalidPartitionCount,
                    "a topic must have 1 to \(partitionCountMax) partitions, not \(partitionCount)")
            }
        }

        /// Throws if a topic cannot have this number of partitions at a feature level.
        package static func check(partitionCount count: Int, featureLevel level: UInt16)
            throws(Fault)
        {
            try check(partitionCount: count)
            let needed = featureLevel(ofPartitionCount: count)
            guard level < needed else { return }
            throw Fault(
                .invalidPartitionCount,
                "a topic of \(count) partitions needs feature level \(needed), and the cluster has \(level)",
                hint: "Upgrade all servers, and raise cluster.feature_level_max where it is set.")
        }

        /// The feature level that a topic with this number of partitions needs.
        package static func featureLevel(ofPartitionCount count: Int) -> UInt16 {
            count > earlierPartitionCountMax ? ClusterState.largeTopicsLevel : 0
        }

        static func check(_ overrides: [TopicOverride]) throws(Fault) {
            guard overrides.count <= overridesMax else {
                throw Fault(
                    .invalidArgument,
                    "a topic can have at most \(overridesMax) settings, not \(overrides.count)")
            }
        }
    }

    /// A deleted topic of which servers may still have files.
    public struct Deletion: Sendable, Equatable {
        public var id: TopicID
        /// The servers that have not confirmed yet that the files are gone, ascending.
        public internal(set) var unconfirmed: [UInt32]
    }
}
