// SPDX-License-Identifier: Apache-2.0

internal import ClusterCore
internal import Coordination
internal import GroupCore
internal import SimulationCore

/// The consumers of one group: they commit, stall, crash and leave, and return with either protocol.
final class GroupWorkload {
    private unowned let world: World
    private var random: SplitMix64
    private var sessions: [MemberSession?]
    private let classicPercent: Int
    /// Whether the members only commit; otherwise their rebalances could hide a missing one.
    private let isSteady: Bool
    private var hasEnded = false

    init(in world: World) {
        self.world = world
        random = world.random.fork()
        sessions = Array(repeating: nil, count: random.pick(2...5))
        classicPercent = random.pick([0, 0, 40, 80])
        isSteady = random.happens(percent: 25)
        for slot in sessions.indices {
            world.timeline.after(random.time(0...3000)) { [self] in step(slot) }
        }
    }

    private func step(_ slot: Int) {
        guard !hasEnded else { return }
        let pause = world.plan.delay(random.time(100...500), from: world.timeline.now)
        world.timeline.after(pause) { [self] in step(slot) }
        guard let session = sessions[slot], !session.hasEnded else { return start(slot) }
        guard !world.isCalm else { return }
        switch random.pick(isSteady ? 6...99 : 0...99) {
        case 0: session.end()
        case 1: session.stalledUntil = world.timeline.now + random.time(1000...7000)
        case 2...5: session.isLeaving = true
        case 6...50: session.commit()
        default: break
        }
    }

    private func start(_ slot: Int) {
        let session = MemberSession(in: world, random: random.fork())
        sessions[slot] = session
        let hasLevel =
            world.plan.featureLevelMax == .max
            || world.history.state.featureLevel >= ClusterState.consumerGroupsLevel
        guard hasLevel, !random.happens(percent: classicPercent) else {
            return ClassicProtocolMember(session).join()
        }
        ConsumerProtocolMember(
            session, id: "m\(slot)-\(world.timeline.now)", instanceID: slot == 0 ? "static" : nil
        ).heartbeat()
    }

    /// Throws until the group is stable and each subscribed partition has one subscriber as owner.
    func checkConvergence() throws(Convergence.Difference) {
        let (state, members) = (world.history.state, sessions.compactMap(\.self))
        let log = CoordinatorHost.log(of: MemberSession.group, hasPeers: state.clusterID != nil)
        let overview = world.running.compactMap { $0.coordinators.core(of: log) }.first?.groups
            .overview(of: MemberSession.group)
        guard let overview, overview.state == .stable,
            overview.members.map(\.memberID).sorted() == members.map(\.id).sorted()
        else { throw Convergence.Difference(text: "the group is not stable with its members") }
        let subscribed = state.groupPartitions(of: members.flatMap(\.topics))
        guard members.flatMap(\.owned).sorted() == subscribed.sorted(),
            members.allSatisfy({ Set($0.owned).isSubset(of: state.groupPartitions(of: $0.topics)) })
        else { throw Convergence.Difference(text: "a partition lacks a single subscribed owner") }
    }

    func end() {
        hasEnded = true
        for session in sessions { session?.end() }
    }
}

extension ClusterState {
    /// The partitions of the topics with these names.
    func groupPartitions(of names: [String]) -> [GroupPartition] {
        topics.filter { names.contains($0.name) }.flatMap { topic in
            (0..<Int32(topic.partitionCount)).map {
                GroupPartition(topicID: topic.id.number, partition: $0)
            }
        }
    }
}
