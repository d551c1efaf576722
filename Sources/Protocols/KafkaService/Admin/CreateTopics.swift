// SPDX-License-Identifier: Apache-2.0

internal import AccessCore
internal import BrokerRuntime
internal import ClusterCore
internal import Faults
internal import KafkaProtocol
internal import Logging

/// CreateTopics: creates topics, or only validates the request.
extension RequestHandlers {
    func createTopics(
        _ request: CreateTopicsRequest, _ context: RequestContext
    ) async -> CreateTopicsResponse {
        let repeated = request.topics.map(\.name).repeated
        let deadline = RequestDeadline(milliseconds: request.timeoutMs)
        var response = CreateTopicsResponse()
        for asked in request.topics {
            var row = CreateTopicsResponse.CreatableTopicResult()
            row.name = asked.name
            row.numPartitions = -1
            row.replicationFactor = -1
            row.errorMessage = nil
            do throws(Refusal) {
                if repeated.contains(asked.name) { throw .twice("topic", asked.name) }
                try deadline.check()
                let topic = try await create(
                    asked, validateOnly: request.validateOnly, in: context.scope)
                // A topic that was only validated does not exist, so it has no id to look up.
                if !request.validateOnly { row.topicId = KafkaUUID(topic.topicID) }
                describe(topic, in: context.scope, &row)
            } catch {
                row.errorCode = error.code
                row.errorMessage = error.message
                note(error, of: asked.name, context)
            }
            response.topics.append(row)
        }
        return response
    }

    /// Adds the settings of a new topic to its row, if the client may see them.
    private func describe(
        _ topic: TopicDescription, in scope: RequestScope,
        _ row: inout CreateTopicsResponse.CreatableTopicResult
    ) {
        let resource = Resource(.topic, topic.name)
        guard scope.allows(.describeConfigs, on: resource, isSilent: true) else {
            row.topicConfigErrorCode = KafkaErrorCode.topicAuthorizationFailed.rawValue
            row.configs = nil
            return
        }
        row.numPartitions = Int32(clamping: topic.partitionCount)
        row.replicationFactor = Int16(clamping: topic.replicaCount)
        row.configs = entries(of: topic).map(Self.row)
    }

    private func create(
        _ asked: CreateTopicsRequest.CreatableTopic, validateOnly: Bool, in scope: RequestScope
    ) async throws(Refusal) -> TopicDescription {
        let partitions = max(Int(asked.numPartitions), asked.assignments.count)
        let change = AuditChange.createTopic(
            partitions: partitions > 0 ? partitions : nil,
            replicas: asked.replicationFactor > 0 ? Int(asked.replicationFactor) : nil,
            settings: Dictionary(asked.configs.map { ($0.name, $0.value ?? "") }) { $1 }
        ).dryRun(validateOnly)
        let admin = try await Refusal.of { () throws(Fault) in
            let admin = try scope.recording(change).admin(ofTopic: asked.name, for: .create)
            try admin.checkIsNew()
            return admin
        }
        let assignment = try Self.assignment(of: asked)
        let count = try partitionCount(of: asked)
        let overrides = try Self.overrides(asked.configs)
        let topic = try await Refusal.ofAssignment { () throws(Fault) in
            try await admin.create(
                partitionCount: count, settings: overrides,
                replicas: asked.replicationFactor > 0
                    ? .fixed(Int(asked.replicationFactor)) : .auto,
                assignment: assignment, validateOnly: validateOnly)
        }
        if !validateOnly {
            logger.info(
                "created a topic",
                metadata: ["topic": "\(topic.name)", "partitions": "\(topic.partitionCount)"])
        }
        return topic
    }

    /// The requested number of partitions; `nil` for the server's default.
    private func partitionCount(
        of asked: CreateTopicsRequest.CreatableTopic
    ) throws(Refusal) -> Int? {
        // A server that joins does not know the others yet: the change itself waits for that.
        let isJoining = broker.servers.isEmpty && broker.serverNumber != ClusterState.founder
        let most =
            isJoining ? ReplicaSet.countMax : min(max(1, broker.servers.count), ReplicaSet.countMax)
        guard asked.replicationFactor == -1 || (1...most).contains(Int(asked.replicationFactor))
        else {
            throw Refusal(
                .invalidReplicationFactor,
                most == 1
                    ? "the replication factor must be 1 or -1 with a single server, not "
                        + "\(asked.replicationFactor)"
                    : "the replication factor must be 1 to \(most), or -1 for the default, not "
                        + "\(asked.replicationFactor)")
        }
        return asked.numPartitions == -1 ? nil : Int(asked.numPartitions)
    }

    /// The number of replicas that the cluster gives to new partitions.
    ///
    /// A second server has a copy as well, but acknowledgements do not wait for it.
    var replicationFactor: Int16 { broker.servers.count < 3 ? 1 : 3 }

    /// The servers of each partition; `nil` if the cluster is to choose them.
    private static func assignment(
        of asked: CreateTopicsRequest.CreatableTopic
    ) throws(Refusal) -> [[UInt32]]? {
        guard !asked.assignments.isEmpty else { return nil }
        guard asked.numPartitions == -1, asked.replicationFactor == -1 else {
            throw Refusal(
                .invalidRequest,
                "specify either replica assignments, or a partition count and replication "
                    + "factor, but not both")
        }
        let rows = asked.assignments.sorted { $0.partitionIndex < $1.partitionIndex }
        guard zip(rows, 0...).allSatisfy({ Int($0.partitionIndex) == $1 }) else {
            throw Refusal(
                .invalidReplicaAssignment,
                "partitions must be numbered consecutively from 0, without duplicates")
        }
        return try rows.map { row throws(Refusal) in try row.brokerIds.servers() }
    }

    private static func overrides(
        _ configs: [CreateTopicsRequest.CreatableTopicConfig]
    ) throws(Refusal) -> [String: String] {
        var overrides: [String: String] = [:]
        for config in configs {
            guard let value = config.value else {
                throw Refusal(.invalidConfig, "\(config.name) has no value")
            }
            guard overrides.updateValue(value, forKey: config.name) == nil else {
                throw .twice("setting", config.name)
            }
        }
        return overrides
    }

    private static func row(_ entry: ConfigEntry) -> CreateTopicsResponse.CreatableTopicConfigs {
        var row = CreateTopicsResponse.CreatableTopicConfigs()
        row.name = entry.name
        row.value = entry.value
        row.readOnly = entry.isReadOnly
        row.configSource = entry.source.rawValue
        row.isSensitive = false
        return row
    }
}
