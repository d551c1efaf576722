// SPDX-License-Identifier: Apache-2.0

internal import AccessCore
internal import BrokerRuntime
internal import ClusterCore
internal import Faults
internal import KafkaProtocol
internal import Logging

/// Metadata: lists the topics and the addresses of their leaders.
extension RequestHandlers {
    func metadata(_ request: MetadataRequest, _ context: RequestContext) async -> MetadataResponse {
        // Version 0 cannot encode null; an empty list means all topics.
        let asked =
            context.apiVersion == 0 && request.topics?.isEmpty == true ? nil : request.topics
        await broker.awaitElections { topic in
            asked?.contains {
                $0.isNamedByID ? TopicID($0.topicId) == topic.topicID : $0.name == topic.name
            } ?? true
        }
        var response = MetadataResponse()
        let endpoints = endpoints(advertised: context.advertised)
        // librdkafka forgets a partition's new leader if the broker of the former one is gone from the
        // same answer, and asks again only a second later.
        response.brokers = self.endpoints(advertised: context.advertised, withLost: true)
            .map { MetadataResponse.MetadataResponseBroker($0) }
        response.clusterId = settings.clusterID
        // Any server takes changes of topics, and passes them on.
        response.controllerId = brokerID
        response.clusterAuthorizedOperations =
            request.includeClusterAuthorizedOperations
            ? context.scope.clusterOperations : AuthorizedOperations.notAsked
        let view = TopicView(
            scope: context.scope, endpoints: endpoints,
            hasOperations: request.includeTopicAuthorizedOperations)
        guard let asked else {
            response.topics = context.scope.topics.map { row($0, view) }
            return response
        }
        let mayCreate =
            settings.autoCreateTopics
            && (context.apiVersion < 4 || request.allowAutoTopicCreation)
        // Deduplicate topics, as Kafka does: repeats would inflate the response.
        var names: Set<ExactName> = []
        var ids: Set<KafkaUUID> = []
        for topic in asked {
            let isNew =
                topic.isNamedByID
                ? ids.insert(topic.topicId).inserted
                : names.insert(ExactName(topic.name ?? "")).inserted
            guard isNew else { continue }
            var row = await row(topic, mayCreate: mayCreate, view)
            // For a topic requested by id the name is unknown or secret, and early versions cannot
            // encode null.
            if topic.isNamedByID, row.errorCode != .none {
                row.name = context.apiVersion >= 12 ? nil : ""
            }
            response.topics.append(row)
        }
        return response
    }

    /// The topics as one request gets them.
    private struct TopicView {
        var scope: RequestScope
        var endpoints: [Endpoint]
        /// Whether the client asks for its operations on each topic.
        var hasOperations: Bool
    }

    private func row(
        _ asked: MetadataRequest.MetadataRequestTopic, mayCreate: Bool, _ view: TopicView
    ) async -> MetadataResponse.MetadataResponseTopic {
        var row = MetadataResponse.MetadataResponseTopic()
        row.name = asked.name
        row.topicId = asked.topicId
        row.topicAuthorizedOperations = AuthorizedOperations.notAsked
        row.isInternal = asked.name.map(Self.kafkaInternalTopics.contains) ?? false
        do throws(Fault) {
            guard !asked.isNamedByID, let name = asked.name else {
                return self.row(
                    try view.scope.topic(id: TopicID(asked.topicId), for: .describe), view)
            }
            do throws(Fault) {
                return self.row(try view.scope.topic(name, for: .describe), view)
            } catch  where KafkaErrorCode(error) == .unknownTopicOrPartition {
                guard mayCreate, !row.isInternal else { throw error }
                return self.row(try await create(name, in: view.scope), view)
            }
        } catch {
            let isUnknownID = asked.isNamedByID && error.code == .topicNotFound
            row.errorCode = isUnknownID ? .unknownTopicId : KafkaErrorCode(error)
            return row
        }
    }

    /// Kafka's internal topics: tools request them, which must not create ordinary topics.
    private static let kafkaInternalTopics: Set = [
        "__consumer_offsets", "__transaction_state", "__share_group_state",
    ]

    private func create(
        _ name: String, in scope: RequestScope
    ) async throws(Fault) -> TopicDescription {
        let admin = try scope.recording(.createTopic()).admin(ofTopic: name, for: .create)
        try broker.checkIsNotMirrored(name)
        do throws(Fault) {
            let topic = try await admin.create(partitionCount: nil, settings: [:])
            logger.info(
                "auto-created a topic for a Kafka client", metadata: ["topic": "\(name)"])
            return topic
        } catch  where error.code == .topicExists {
            // Another client has created the topic meanwhile.
            return try admin.description
        } catch  where error.code == .invalidPartitionCount {
            // The response has no field for the reason.
            logger.warning(
                "cannot auto-create a topic for a Kafka client",
                metadata: ["topic": "\(name)", "error": "\(error.message)"])
            throw error
        } catch  where KafkaErrorCode(error) == .notLeaderOrFollower {
            // Without a controller; clients expect this code only of a partition.
            throw Fault(.topicNotFound, "topic \(name) cannot be created now: \(error.message)")
        }
    }

    private func row(
        _ topic: TopicDescription, _ view: TopicView
    ) -> MetadataResponse.MetadataResponseTopic {
        var row = MetadataResponse.MetadataResponseTopic()
        row.name = topic.name
        row.topicId = KafkaUUID(topic.topicID)
        row.isInternal = topic.isInternal
        row.topicAuthorizedOperations =
            view.hasOperations
            ? view.scope.operations(onTopic: topic.name) : AuthorizedOperations.notAsked
        row.partitions = (0..<topic.partitionCount).map { number in
            let brokers = brokers(of: topic, number, among: view.endpoints)
            var partition = MetadataResponse.MetadataResponsePartition()
            partition.errorCode = brokers.errorCode
            partition.partitionIndex = Int32(number)
            partition.leaderId = brokers.leader
            partition.leaderEpoch = brokers.leaderEpoch
            partition.replicaNodes = brokers.replicas
            partition.isrNodes = brokers.inSync
            partition.offlineReplicas = brokers.offline
            return partition
        }
        return row
    }
}

extension MetadataResponse {
    /// Whether the client has asked for topics, and no partition of them has a leader.
    var lacksLeaders: Bool {
        !topics.isEmpty && topics.allSatisfy { $0.partitions.allSatisfy { $0.leaderId < 0 } }
    }
}

extension MetadataRequest.MetadataRequestTopic {
    /// Whether the id counts: beside an id, Java's clients send an empty name, others null.
    fileprivate var isNamedByID: Bool { name == nil || topicId != .zero }
}

extension TopicID {
    init(_ id: KafkaUUID) { self.init(high: id.high, low: id.low) }
}

extension KafkaUUID {
    init(_ id: TopicID) { self.init(high: id.high, low: id.low) }
}
