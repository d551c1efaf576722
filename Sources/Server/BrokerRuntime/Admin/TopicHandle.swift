// SPDX-License-Identifier: Apache-2.0

public import ClusterCore
internal import ControlCore
public import Coordinators
public import Faults

/// The administration of one topic, for a request that has a right to that topic alone.
///
/// The methods are those of ``TopicAdmin``.
public struct TopicHandle: Sendable {
    let name: String
    let admin: TopicAdmin
    let queries: PartitionQueries

    /// The topic as it is now.
    public var description: TopicDescription {
        get throws(Fault) { try admin.catalog.entry(name).description }
    }

    /// Throws if the topic exists.
    public func checkIsNew() throws(Fault) { try admin.checkIsNew(name) }

    /// Creates the topic.
    public func create(
        partitionCount: Int?, settings: [String: String], replicas: ReplicaCount = .auto,
        assignment: [[UInt32]]? = nil, validateOnly: Bool = false
    ) async throws(Fault) -> TopicDescription {
        try await admin.createTopic(
            name, partitionCount: partitionCount, settings: settings, replicas: replicas,
            assignment: assignment,
            validateOnly: validateOnly)
    }

    /// Adds partitions, up to a new total.
    public func createPartitions(
        count: Int, assignment: [[UInt32]]? = nil, validateOnly: Bool = false
    ) async throws(Fault) -> TopicDescription {
        try await admin.createPartitions(
            name, count: count, assignment: assignment, validateOnly: validateOnly)
    }

    /// Changes settings.
    public func configure(
        set: [String: String], reset: [String], replacesAll: Bool = false,
        validateOnly: Bool = false
    ) async throws(Fault) -> TopicDescription {
        try await admin.configureTopic(
            name, set: set, reset: reset, replacesAll: replacesAll, validateOnly: validateOnly)
    }

    /// Says what a change of settings would delete, or fails as the change would.
    package func preview(set: [String: String], reset: [String]) async throws(Fault)
        -> SettingsPreview
    {
        let plan: SettingsPlan = try await admin.control.request {
            [name] node, completion throws(Fault) in
            try node.topics.plan(name, set: .init(set), reset: reset, then: completion)
        }
        return await queries.preview(of: plan)
    }

    /// Deletes the topic, if it has the id.
    public func delete(id: TopicID? = nil) async throws(Fault) {
        try await admin.deleteTopic(name, id: id)
    }

    /// Describes the partitions that this server leads.
    public func storage() async throws(Fault) -> [PartitionStorage] {
        try await queries.storage(ofTopic: name)
    }
}
