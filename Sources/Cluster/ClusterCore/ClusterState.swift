// SPDX-License-Identifier: Apache-2.0

internal import Bytes
internal import Faults

/// The result of all events of the metadata log: servers, topics and access to them.
///
/// Every server applies the same events in the same order and reaches the same state. Before the
/// cluster was founded it has one server, number 1, of which the state knows nothing else.
public struct ClusterState: Sendable, Equatable {
    /// The id of the store that founded the cluster; `nil` before.
    public internal(set) var clusterID: StoreID?
    /// The servers, ascending by number.
    public internal(set) var servers: [Server] = []
    /// The highest server number ever given.
    public internal(set) var lastServer: UInt32 = 0
    /// The feature level that every server knows.
    public internal(set) var featureLevel: UInt16 = 0
    /// The topics, sorted by name.
    public internal(set) var topics: [Topic] = []
    /// The cluster's ``TopicDefaults/entries``; empty until they are recorded.
    public internal(set) var topicDefaults: [TopicOverride] = []
    /// The throttles that are set, sorted by server and kind.
    public internal(set) var throttles: [Throttle] = []
    /// Deleted topics of which servers may still have files, ascending by id.
    public internal(set) var deletions: [Deletion] = []
    /// The ``Topic/initialTerm`` of new topics, which is above the terms of deleted ones.
    public internal(set) var termFloor: UInt64 = 0
    /// Access rules, users and refused keys.
    public internal(set) var access = AccessState()
    /// The settings of consumer groups.
    package internal(set) var groupConfigs = GroupConfigs()
    /// The schemas of records.
    package internal(set) var registry = RegistryState()
    /// The restore points in the cluster's bucket.
    package internal(set) var remote = RemoteState()
    /// The mirrors, sorted by name.
    package internal(set) var mirrors: [Mirror] = []
    /// The deleted topics of mirrors in which groups keep their positions, oldest first.
    package internal(set) var deletedCopies: [DeletedCopy] = []
    /// The first producer id that may still be given; earlier ones may be those of a mirror's source.
    package internal(set) var producerIDsStart: Int64 = 0
    /// The first producer id that is not reserved.
    public internal(set) var producerIDsEnd: Int64 = 0
    /// The answers to the latest requests, oldest first.
    var answers: [Answer] = []
    /// The number of events that have changed the state; a snapshot fits one revision.
    public internal(set) var revision: UInt64 = 0

    /// The number of the server that founds a cluster.
    public static let founder: UInt32 = 1

    /// A state without servers and topics.
    public init() {}

    /// The topic with a name.
    public func topic(_ name: String) -> Topic? {
        let index = position(of: name)
        return index < topics.count && topics[index].name == name ? topics[index] : nil
    }

    /// The topic with an id; takes time in proportion to the number of topics.
    public func topic(id: TopicID) -> Topic? { topics.first { $0.id == id } }

    /// The server with a number.
    public func server(_ number: UInt32) -> Server? {
        let index = servers.partitionPoint { $0.number < number }
        return index < servers.count && servers[index].number == number ? servers[index] : nil
    }

    /// The ids of deleted topics, ascending.
    public var deleted: [TopicID] { deletions.map(\.id) }

    /// Whether a topic was deleted, so that files that are left of it may be removed.
    public func isDeleted(_ id: TopicID) -> Bool {
        let index = deletions.partitionPoint { $0.id < id }
        return index < deletions.count && deletions[index].id == id
    }

    /// The index of a name, or the index at which to insert it.
    func position(of name: String) -> Int {
        topics.partitionPoint { $0.name < name }
    }

    /// Whether replicas can be on a server.
    func isMember(_ number: UInt32) -> Bool {
        clusterID == nil ? number == Self.founder : server(number) != nil
    }

    /// The numbers of all servers, ascending.
    var members: [UInt32] { clusterID == nil ? [Self.founder] : servers.map(\.number) }
}

// MARK: Applying events

extension ClusterState {
    /// An answer that a repeated request gets again.
    ///
    /// The hint of a refusal is not replicated: a server has it if it has applied the event, and
    /// a snapshot lacks it. Answers that differ only in their hints are therefore equal.
    struct Answer: Sendable, Equatable {
        var request: ClusterEvent.RequestID
        var outcome: ClusterOutcome

        static func == (left: Self, right: Self) -> Bool {
            left.request == right.request && left.outcome.withoutHint == right.outcome.withoutHint
        }
    }

    /// The number of requests whose answers are kept.
    ///
    /// A repetition comes within the time that a client allows a request; later ones are decided
    /// anew.
    package static let answersMax = 1000

    /// Applies an event and ignores it if it does not fit the state.
    ///
    /// Of two creations with one name, the first in the log counts.
    public mutating func apply(_ event: ClusterEvent) {
        _ = apply(event, request: nil)
    }

    /// Applies an event and returns the answer to its request.
    ///
    /// - Parameter request: The key of the event's record; a repeated one gets the first answer and
    ///   changes nothing.
    public mutating func apply(
        _ event: ClusterEvent, request: ClusterEvent.RequestID?
    ) -> ClusterOutcome {
        if let request, let outcome = outcome(of: request) { return outcome }
        let outcome: ClusterOutcome
        do throws(Fault) {
            outcome = try decide(event)
            dropObsoleteCopies()
        } catch {
            outcome = .refused(error)
        }
        if let request {
            if answers.count == Self.answersMax { answers.removeFirst() }
            answers.append(Answer(request: request, outcome: outcome))
        }
        if request != nil || !outcome.isRefused { revision &+= 1 }
        checkInvariants()
        return outcome
    }

    /// The answer to one of the latest requests; `nil` if it is not known.
    public func outcome(of request: ClusterEvent.RequestID) -> ClusterOutcome? {
        answers.last { $0.request == request }?.outcome
    }

    /// Changes the state completely, or throws and leaves it as it was.
    private mutating func decide(_ event: ClusterEvent) throws(Fault) -> ClusterOutcome {
        switch event {
        case .topicCreated(let id, let name, let partitionCount, let settings):
            return try decide(
                .create(
                    id: id, name: name, partitions: try onFounder(partitionCount),
                    settings: settings))
        case .topicConfigured(let id, let settings): try replaceSettings(of: id, with: settings)
        case .topicDeleted(let id): try deleteTopic(id)
        case .partitionsAdded(let id, let partitionCount):
            return try decide(
                .addPartitions(id: id, first: 0, partitions: try onFounder(partitionCount)))
        case .producerIDsReserved(let end):
            producerIDsEnd = max(producerIDsEnd, end)
        case .server(let change): return try decide(change)
        case .topic(let change): return try decide(change)
        case .access where isImporting, .group where isImporting, .schema where isImporting:
            // The import would undo the change.
            throw Self.importing
        case .remote(let change): try decide(change)
        case .mirror(let change): try decide(change)
        case .access(let change): try decide(change)
        case .group(let change): try groupConfigs.apply(change)
        case .schema(let change): try registry.apply(change)
        case .state(let state): try replace(with: state)
        }
        return .done
    }

    /// The replica sets of partitions in a cluster of one server.
    private func onFounder(_ partitionCount: Int) throws(Fault) -> [ReplicaSet] {
        try Topic.check(partitionCount: partitionCount)
        return Array(repeating: ReplicaSet(voters: [Self.founder]), count: partitionCount)
    }

    /// Replaces the state by a snapshot of it.
    ///
    /// A server whose log begins with the snapshot has an empty state, which takes any. Otherwise
    /// the snapshot must be of the present revision: changes in between would be lost.
    private mutating func replace(with state: ClusterState) throws(Fault) {
        guard revision == 0 || revision == state.revision else {
            throw Fault(
                .invalidArgument,
                "the snapshot is at revision \(state.revision), but the state is at \(revision)")
        }
        self = state
    }
}
