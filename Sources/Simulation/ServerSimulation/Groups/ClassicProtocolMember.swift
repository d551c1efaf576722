// SPDX-License-Identifier: Apache-2.0

internal import ClusterCore
internal import GroupCore

/// An eager member that uses the classic protocol, and assigns round robin if it is the leader.
final class ClassicProtocolMember {
    private let session: MemberSession
    private var generation: Int32 = -1
    /// The partitions at the member's last join or assignment; a change makes it join again.
    private var known: [GroupPartition] = []

    init(_ session: MemberSession) { self.session = session }

    private var state: ClusterState { session.world.history.state }

    func join() {
        session.release()
        known = state.groupPartitions(of: session.topics)
        let request = JoinGroup(
            groupID: MemberSession.group, memberID: session.id, clientID: "classic", clientHost: "",
            sessionTimeout: MemberSession.sessionTimeout,
            rebalanceTimeout: MemberSession.rebalanceTimeout, protocolType: "consumer",
            protocols: [.init(name: "roundrobin", metadata: encodeTopics { _ in [] })],
            requiresKnownMemberID: true, supportsSkippingAssignment: false)
        // The protocol cannot tell a late copy from a new join, which releases all partitions.
        session.send(.joinGroup(request), mayBeLate: false) { [self] response in
            guard case .joinGroup(let answer) = response else { return }
            if answer.error == .memberIDRequired { session.id = answer.memberID }
            if let error = answer.error { return recover(from: error, retry: join) }
            if answer.leaderID.isEmpty { session.world.timeline.mark(.mixedGroup) }
            generation = answer.generation
            sync(assigningTo: answer.members.map(\.memberID))
        }
    }

    private func sync(assigningTo members: [String]) {
        if !members.isEmpty { known = state.groupPartitions(of: session.topics) }
        let assignments = members.enumerated().map { index, member in
            let bytes = encodeTopics { name in
                let count = state.topic(name)?.partitionCount ?? 0
                let numbers = Array(stride(from: index, to: count, by: members.count))
                return ([numbers.count] + numbers).flatMap { Self.encode($0, size: 4) }
            }
            return SyncGroup.Assignment(memberID: member, assignment: bytes)
        }
        let request = SyncGroup(
            groupID: MemberSession.group, generation: generation, memberID: session.id,
            assignments: assignments)
        session.send(.syncGroup(request), mayBeLate: false) { [self] response in
            guard case .syncGroup(let answer) = response else { return }
            if let error = answer.error { return recover(from: error, retry: join) }
            adopt(ConsumerAssignment(answer.assignment)?.partitions ?? [])
            session.after(MemberSession.heartbeatInterval, heartbeat)
        }
    }

    private func adopt(_ assignment: [TopicPartition]) {
        for named in assignment {
            guard let topic = state.topic(named.topic) else { continue }
            // The assignment has no topic ids, so it may mean a deleted topic with this name.
            let isAmbiguous = session.world.history.deletedTopics.contains { $0.name == topic.name }
            session.acquire(
                [GroupPartition(topicID: topic.id.number, partition: named.partition)],
                epoch: generation, isChecked: !isAmbiguous)
        }
    }

    private func heartbeat() {
        guard !session.isLeaving else { return leave() }
        guard known == state.groupPartitions(of: session.topics) else { return join() }
        let request = Heartbeat(
            groupID: MemberSession.group, generation: generation, memberID: session.id)
        session.send(.heartbeat(request)) { [self] response in
            if case .heartbeat(let error?) = response {
                return recover(from: error, retry: heartbeat)
            }
            session.after(MemberSession.heartbeatInterval, heartbeat)
        }
    }

    private func recover(from error: GroupError, retry: @escaping () -> Void) {
        switch error {
        case .memberIDRequired, .rebalanceInProgress, .illegalGeneration: session.after(20, join)
        case .unknownMemberID: session.end()
        case .coordinatorLoadInProgress, .coordinatorNotAvailable, .notCoordinator:
            session.after(MemberSession.heartbeatInterval, retry)
        default: session.world.timeline.fail("a classic member is refused: \(error)")
        }
    }

    private func leave() {
        session.release()
        let request = LeaveGroup(
            groupID: MemberSession.group, members: [.init(memberID: session.id)])
        session.send(.leaveGroup(request)) { [session] _ in session.end() }
    }

    /// Encodes a subscription or assignment of version 0, without user data.
    private func encodeTopics(_ suffix: (String) -> [UInt8]) -> [UInt8] {
        var bytes = Self.encode(0, size: 2) + Self.encode(session.topics.count, size: 4)
        for name in session.topics {
            bytes += Self.encode(name.utf8.count, size: 2) + Array(name.utf8) + suffix(name)
        }
        return bytes + Self.encode(-1, size: 4)
    }

    private static func encode(_ number: Int, size: Int) -> [UInt8] {
        (0..<size).reversed().map { UInt8(truncatingIfNeeded: number >> (8 * $0)) }
    }
}
