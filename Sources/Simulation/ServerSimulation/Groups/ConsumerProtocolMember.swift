// SPDX-License-Identifier: Apache-2.0

internal import GroupCore
internal import SimulationCore

/// A member that uses the consumer protocol (KIP-848).
final class ConsumerProtocolMember {
    private let session: MemberSession
    private var request: ConsumerHeartbeat
    private var assignment: [GroupPartition] = []
    /// The time at which the pending revocation is complete.
    private var releaseTime: Int64?

    init(_ session: MemberSession, id: String, instanceID: String?) {
        self.session = session
        session.id = id
        request = ConsumerHeartbeat(
            groupID: MemberSession.group, memberID: id, memberEpoch: ConsumerHeartbeat.joinEpoch,
            instanceID: instanceID, rebalanceTimeout: MemberSession.rebalanceTimeout,
            assignor: session.random.pick([nil, "uniform", "range"]))
        if session.random.happens(percent: 30) {
            request.pattern = GroupPort.pattern
        } else {
            if session.random.happens(percent: 30) { session.topics.removeFirst() }
            request.topics = session.topics
        }
    }

    func heartbeat() {
        guard !session.isLeaving else { return leave() }
        if let time = releaseTime, time <= session.world.timeline.now {
            session.release(keeping: assignment)
            session.world.timeline.mark(.partitionRevoked)
            releaseTime = nil
        }
        request.owned = session.owned
        session.send(.consumerHeartbeat(request)) { [self] response in
            guard case .consumerHeartbeat(let answer) = response else { return }
            switch answer.error {
            case nil: adopt(answer)
            case .unknownMemberID, .fencedMemberEpoch, .fencedInstanceID: session.end()
            case .coordinatorLoadInProgress, .coordinatorNotAvailable, .notCoordinator,
                .unreleasedInstanceID:
                session.after(MemberSession.heartbeatInterval, heartbeat)
            default: session.world.timeline.fail("a heartbeat is refused: \(answer)")
            }
        }
    }

    private func adopt(_ answer: ConsumerHeartbeat.Answer) {
        request.memberEpoch = answer.memberEpoch
        assignment = answer.assignment?.groupPartitions ?? assignment
        session.acquire(assignment, epoch: answer.memberEpoch)
        if releaseTime == nil, session.owned.count > assignment.count {
            let isStuck = !session.world.isCalm && session.random.happens(percent: 10)
            let delay = isStuck ? 2 * MemberSession.rebalanceTimeout : session.random.time(0...600)
            releaseTime = session.world.timeline.now + delay
        }
        session.after(answer.heartbeatInterval, heartbeat)
    }

    private func leave() {
        session.release()
        request.owned = nil
        request.memberEpoch =
            request.instanceID == nil
            ? ConsumerHeartbeat.leaveEpoch : ConsumerHeartbeat.staticLeaveEpoch
        session.send(.consumerHeartbeat(request)) { [session] _ in session.end() }
    }
}
