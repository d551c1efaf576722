// SPDX-License-Identifier: Apache-2.0

extension ClusterEvent {
    /// Whether the event may change the replicas of any topic.
    public var movesServers: Bool {
        switch self {
        case .server(.giveUp), .server(.admit(_, _, silent: .some)): true
        case .remote(let change):
            switch change.action {
            case .begin, .finish, .abort: true
            default: false
            }
        case .mirror(let change):
            switch change.action {
            case .remove, .abandon: true
            default: false
            }
        default: false
        }
    }

    /// The topics that the event may create, change or delete; those that a snapshot has.
    public var topics: [TopicID] {
        switch self {
        case .topicCreated(let id, _, _, _), .topicConfigured(let id, _), .topicDeleted(let id),
            .partitionsAdded(let id, _):
            [id]
        case .topic(let change): change.topic.map { [$0] } ?? []
        case .mirror(let change): change.topic.map { [$0] } ?? []
        case .state(let state): state.topics.map(\.id)
        case .producerIDsReserved, .server, .access, .group, .schema, .remote: []
        }
    }
}

extension TopicChange {
    /// The topic that the change is about; `nil` for the defaults of all.
    fileprivate var topic: TopicID? {
        switch self {
        case .create(let id, _, _, _), .addPartitions(let id, _, _), .place(let id, _, _, _),
            .settle(let id, _, _), .configure(let id, _, _), .delete(let id, _),
            .reassign(let id, _, _, _):
            id
        case .setDefaults: nil
        }
    }
}
