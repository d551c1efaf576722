// SPDX-License-Identifier: Apache-2.0

public import ClusterCore
internal import ControlCore
public import Coordinators
public import Faults
internal import PartitionRuntime

/// Creates, changes and deletes topics; any server of a cluster takes these requests.
///
/// When a call returns, the change acts on this server and on all others that respond within a second.
public struct TopicAdmin: Sendable {
    let control: ControlPlane
    let catalog: Catalog

    /// Throws if a topic with this name exists.
    ///
    /// Tools that create a topic if it is missing rely on this error taking precedence over any
    /// other.
    public func checkIsNew(_ name: String) throws(Fault) {
        guard catalog[name] == nil else {
            throw Fault(.topicExists, "topic \(name) already exists")
        }
    }

    /// Creates a topic; returns once its partitions can be written.
    ///
    /// - Parameters:
    ///   - partitionCount: 1 to 10,000; the default when `nil`.
    ///   - settings: Overrides of the defaults.
    ///   - replicas: The number of replicas of each partition, unless `settings` has `replicas`.
    ///   - assignment: The servers of each partition, in place of both counts; the first should lead.
    ///   - validateOnly: Check everything and create nothing.
    ///   - isInternal: Whether the server creates the topic for its own use. The name must then
    ///     begin with ``ClusterCore/TopicName/internalPrefix``, which users cannot choose.
    public func createTopic(
        _ name: String, partitionCount: Int?, settings: [String: String],
        replicas: ReplicaCount = .auto, assignment: [[UInt32]]? = nil, validateOnly: Bool = false,
        isInternal: Bool = false
    ) async throws(Fault) -> TopicDescription {
        try TopicName.check(name)
        guard TopicName.isInternal(name) == isInternal else {
            throw Fault(
                .invalidTopicName,
                "the prefix \(TopicName.internalPrefix) is reserved for internal topics, and "
                    + "\(name) was requested as \(isInternal ? "one" : "a user topic")")
        }
        let topic: AppliedTopic = try await control.request { node, completion throws(Fault) in
            try node.topics.create(
                name, partitionCount: partitionCount, settings: .init(settings), replicas: replicas,
                assignment: assignment,
                validateOnly: validateOnly, then: completion)
        }
        if !validateOnly { try await awaitLeadersAndEffect(of: topic) }
        return TopicDescription(topic)
    }

    /// Adds partitions to a topic; returns once they can be written.
    ///
    /// Existing records stay in their partitions.
    ///
    /// - Parameters:
    ///   - count: The new total, up to 10,000.
    ///   - assignment: The servers of each new partition; the first should lead.
    ///   - validateOnly: Check everything and change nothing.
    public func createPartitions(
        _ name: String, count: Int, assignment: [[UInt32]]? = nil, validateOnly: Bool = false
    ) async throws(Fault) -> TopicDescription {
        let topic: AppliedTopic = try await control.request { node, completion throws(Fault) in
            try node.topics.grow(
                name, to: count, assignment: assignment, validateOnly: validateOnly,
                then: completion)
        }
        if !validateOnly { try await awaitLeadersAndEffect(of: topic) }
        return TopicDescription(topic)
    }

    /// Returns once the topic's partitions take records, as clients expect after a change.
    private func awaitLeadersAndEffect(of applied: AppliedTopic) async throws(Fault) {
        for partition in catalog[applied.topic.id]?.partitions ?? [] {
            do throws(Fault) {
                try await partition.waitForLeadership()
            } catch  where error.code == .notLeader {
                // The other partitions would take as long.
                break
            } catch {
                // The topic exists: calls to its partition tell what is wrong with it.
            }
        }
        await control.awaitEffect()
    }

    /// Changes settings of a topic.
    ///
    /// - Parameters:
    ///   - set: Settings and their new values.
    ///   - reset: Settings to put back to the defaults.
    ///   - replacesAll: Whether all other settings are reset as well.
    ///   - validateOnly: Check everything and change nothing.
    public func configureTopic(
        _ name: String, set: [String: String], reset: [String], replacesAll: Bool = false,
        validateOnly: Bool = false
    ) async throws(Fault) -> TopicDescription {
        let topic: AppliedTopic = try await control.request { node, completion throws(Fault) in
            try node.topics.configure(
                name, set: .init(set), reset: reset, replacesAll: replacesAll,
                validateOnly: validateOnly, then: completion)
        }
        if !validateOnly { await control.awaitEffect() }
        return TopicDescription(topic)
    }

    /// Deletes a topic with its records.
    ///
    /// Its readers and writers fail with ``Faults/ErrorCode/topicNotFound``.
    ///
    /// - Parameter id: The id that the topic must have; `nil` for any.
    public func deleteTopic(_ name: String, id: TopicID? = nil) async throws(Fault) {
        try await control.request { $0.topics.delete(name, id: id, then: $1) }
        await control.awaitEffect()
    }
}

extension ControlPlane {
    /// Returns once the changes until now act on the replicas here, and on those of servers that follow.
    func awaitEffect() async {
        // The change is committed, even if the server stops or the caller has gone.
        try? await request { $0.proposals.awaitEffect(then: $1) }
    }
}

extension [TopicOverride] {
    /// Settings as a request names them, sorted by name.
    init(_ settings: [String: String]) {
        self = settings.map { TopicOverride(name: $0.key, value: $0.value) }.sorted {
            $0.name < $1.name
        }
    }
}
