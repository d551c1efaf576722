// SPDX-License-Identifier: Apache-2.0

internal import GroupCore
internal import SimulationCore

/// One process of a consumer in a ``ConsumerHistory``; it has one membership request in flight.
struct HistoryConsumer {
    enum Kind: CaseIterable {
        case consumer, eager, cooperative
    }

    private enum ClassicStep {
        case join
        case sync([SyncGroup.Assignment])
        case heartbeat
    }

    static let sessionTimeout: Int64 = 2000
    static let rebalanceTimeout: Int64 = 1500

    /// Unique in the history.
    let name: String
    let kind: Kind
    var instanceID: String?
    var topics = [HistoryTopics.fixed.name]
    var pattern: String?
    var assignor: Assignor?
    /// The number of heartbeats that the consumer sends before it revokes.
    var revocationDelay = 0
    /// Whether the next heartbeat has all fields, as after an error.
    var sendsAll = true
    private(set) var memberID: String
    private(set) var epoch: Int32 = 0
    /// The partitions that the consumer reads, ascending.
    private(set) var owned: [GroupPartition] = []
    private var reported: [GroupPartition] = []
    private var assignment: [GroupPartition] = []
    private var delayedCount = 0
    private var joinCount = 0
    private var step = ClassicStep.join

    init(name: String, kind: Kind) {
        self.name = name
        self.kind = kind
        memberID = kind == .consumer ? name : ""
    }

    mutating func nextRequest() -> GroupRequest {
        guard kind == .consumer else { return nextClassicRequest() }
        var request = heartbeat(epoch: epoch)
        if sendsAll {
            request.rebalanceTimeout = Self.rebalanceTimeout
            (request.topics, request.pattern, request.assignor) = (
                topics, pattern, assignor?.rawValue
            )
        }
        if sendsAll || owned != reported { request.owned = owned }
        (reported, sendsAll) = (owned, true)
        return .consumerHeartbeat(request)
    }

    var leaveRequest: GroupRequest {
        kind == .consumer
            ? .consumerHeartbeat(heartbeat(epoch: instanceID == nil ? -1 : -2))
            : .leaveGroup(
                LeaveGroup(groupID: ConsumerHistory.group, members: [.init(memberID: memberID)]))
    }

    private func heartbeat(epoch: Int32) -> ConsumerHeartbeat {
        ConsumerHeartbeat(
            groupID: ConsumerHistory.group, memberID: memberID, memberEpoch: epoch,
            instanceID: instanceID)
    }

    /// Handles the answer to the last request; returns the milliseconds until the next one.
    mutating func receive(_ response: GroupResponse) -> Int64 {
        switch response {
        case .consumerHeartbeat(let answer):
            guard answer.error == nil else { return recover(from: answer.error) }
            (epoch, sendsAll) = (answer.memberEpoch, false)
            assignment = answer.assignment?.groupPartitions.sorted() ?? assignment
            if owned.allSatisfy(assignment.contains) || delayedCount >= revocationDelay {
                (owned, delayedCount) = (assignment, 0)
            } else {
                delayedCount += 1
            }
            return owned == reported ? answer.heartbeatInterval : 0
        case .joinGroup(let answer):
            if answer.error == .memberIDRequired { memberID = answer.memberID }
            guard answer.error == nil else { return recover(from: answer.error) }
            (epoch, step) = (answer.generation, .sync(Self.assign(to: answer.members)))
            return 0
        case .syncGroup(let answer):
            guard answer.error == nil else { return recover(from: answer.error) }
            assignment = (ConsumerAssignment(answer.assignment)?.partitions ?? []).map {
                GroupPartition(topicID: HistoryTopics.fixed.id, partition: $0.partition)
            }
            step = owned.allSatisfy(assignment.contains) ? .heartbeat : .join
            owned = assignment
            return 0
        case .heartbeat(let error): return error == nil ? 400 : recover(from: error)
        default: preconditionFailure("\(response) answers no membership request")
        }
    }

    private mutating func recover(from error: GroupError?) -> Int64 {
        switch error {
        case .rebalanceInProgress: step = .join
        case .unknownMemberID, .illegalGeneration, .fencedMemberEpoch, .fencedInstanceID:
            joinCount += 1
            memberID = kind == .consumer ? "\(name).\(joinCount)" : ""
            (epoch, owned, assignment, step, revocationDelay) = (0, [], [], .join, 0)
        default: break
        }
        return 100
    }

    // MARK: The classic protocol

    private mutating func nextClassicRequest() -> GroupRequest {
        let group = ConsumerHistory.group
        switch step {
        case .heartbeat:
            return .heartbeat(Heartbeat(groupID: group, generation: epoch, memberID: memberID))
        case .sync(let assignments):
            return .syncGroup(
                SyncGroup(
                    groupID: group, generation: epoch, memberID: memberID, assignments: assignments)
            )
        case .join:
            if kind == .eager { owned = [] }
            // Version 1: one topic, no user data, and the owned partitions as in an assignment.
            var metadata: [UInt8] = [0, 1, 0, 0, 0, 1, 0, 1]
            metadata += Array(HistoryTopics.fixed.name.utf8) + [0, 0, 0, 0]
            metadata += Self.encode(owned.map(\.partition)).dropFirst(2).dropLast(4)
            return .joinGroup(
                JoinGroup(
                    groupID: group, memberID: memberID, clientID: name, clientHost: "",
                    sessionTimeout: Self.sessionTimeout, rebalanceTimeout: Self.rebalanceTimeout,
                    protocolType: "consumer", protocols: [.init(name: "round", metadata: metadata)],
                    requiresKnownMemberID: true, supportsSkippingAssignment: true))
        }
    }

    /// The leader's assignment: round robin, without partitions that another member still owns.
    private static func assign(to members: [JoinGroup.Joined]) -> [SyncGroup.Assignment] {
        let owned = members.map {
            (ConsumerSubscription($0.metadata)?.owned ?? []).map(\.partition)
        }
        return members.indices.map { rank in
            let share = stride(
                from: Int32(rank), to: Int32(HistoryTopics.fixed.partitionCount), by: members.count)
            let free = share.filter { number in
                owned.indices.allSatisfy { $0 == rank || !owned[$0].contains(number) }
            }
            return SyncGroup.Assignment(memberID: members[rank].memberID, assignment: encode(free))
        }
    }

    private static func encode(_ numbers: [Int32]) -> [UInt8] {
        let topic = HistoryTopics.fixed
        return ConsumerAssignment.encode([
            TopicAssignment(topicID: topic.id, name: topic.name, partitions: numbers)
        ])
    }
}

/// One version of the topics and access rules in a ``ConsumerHistory``.
struct HistoryTopics {
    /// The topic that all consumers read; it never changes.
    static let fixed = GroupTopic(id: 1, name: "t", partitionCount: 6)
    /// The names that the consumers' pattern matches.
    static let matching = ["p1", "p2"]

    var version: UInt64 = 0
    var topics: [GroupTopic] = []
    /// The topic that consumers with a pattern may not describe.
    var forbidden: String?

    var matches: [String] {
        topics.map(\.name).filter { Self.matching.contains($0) && $0 != forbidden }
    }

    /// Creates, recreates, extends, deletes or forbids a topic.
    func changed(_ generator: inout SplitMix64) -> HistoryTopics {
        var next = self
        next.version += 1
        let name = generator.pick(Self.matching)
        switch (generator.pick(0...4), topics.firstIndex { $0.name == name }) {
        case (0, _): next.forbidden = forbidden == name ? nil : name
        case (1, let index?): next.topics.remove(at: index)
        case (2, let index?): next.topics[index].id = UInt128(next.version)
        case (_, let index?): next.topics[index].partitionCount += 1
        case (_, nil):
            next.topics.append(GroupTopic(id: UInt128(next.version), name: name, partitionCount: 2))
        }
        return next
    }

    func partitions(subscribedBy consumer: HistoryConsumer) -> [GroupPartition] {
        let names = consumer.topics + (consumer.pattern == nil ? [] : matches)
        return topics.filter { names.contains($0.name) }.flatMap { topic in
            (0..<Int32(topic.partitionCount)).map {
                GroupPartition(topicID: topic.id, partition: $0)
            }
        }
    }
}
