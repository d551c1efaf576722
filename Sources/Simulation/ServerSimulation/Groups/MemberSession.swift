// SPDX-License-Identifier: Apache-2.0

internal import ClusterCore
internal import GroupCore
internal import Participation
internal import Records
internal import SimulationCore

/// One membership of a consumer, in either protocol: its connection, partitions and commits.
final class MemberSession {
    unowned let world: World
    var random: SplitMix64
    var id = ""
    var topics = TopicOperator.names
    /// The member sends no heartbeat before this time, but still commits.
    var stalledUntil: Int64 = 0
    /// Whether the member leaves in place of its next heartbeat.
    var isLeaving = false
    private(set) var hasEnded = false
    private(set) var owned: [GroupPartition] = []

    private let client: RetryingClient
    private let committer: RetryingClient
    /// The last claim to each partition that the member owns or has owned.
    private var claims: [OwnershipLedger.Claim] = []

    static let group = "members"
    static let sessionTimeout: Int64 = 3000
    static let rebalanceTimeout: Int64 = 2000
    static let heartbeatInterval: Int64 = 300

    init(in world: World, random: SplitMix64) {
        var random = random
        self.world = world
        client = RetryingClient(in: world, random: random.fork(), isPersistent: true)
        committer = RetryingClient(in: world, random: random.fork())
        self.random = random
    }

    /// Runs an action later, unless the membership has ended by then.
    func after(_ delay: Int64, _ action: @escaping () -> Void) {
        world.timeline.after(max(delay, stalledUntil - world.timeline.now)) { [self] in
            if !hasEnded { action() }
        }
    }

    /// Repeats a request until a coordinator answers; with `mayBeLate`, copies may arrive afterwards.
    func send(
        _ request: GroupRequest, mayBeLate: Bool = true,
        then finish: @escaping (GroupResponse) -> Void
    ) {
        var isAnswered = false
        client.repeatRequest(to: .coordinator(of: Self.group)) { process, _, reply in
            if mayBeLate || !isAnswered { process.groups.handle(request, then: reply) }
        } then: { (response: GroupResponse) in
            isAnswered = true
            finish(response)
        }
    }

    /// Adds partitions; the ledger learns of them if `isChecked` is set.
    func acquire(_ partitions: [GroupPartition], epoch: Int32, isChecked: Bool = true) {
        owned += partitions.filter { !owned.contains($0) }
        for partition in partitions where isChecked {
            let claim = OwnershipLedger.Claim(member: id, epoch: epoch, partition: partition)
            claims = claims.filter { $0.partition != partition } + [claim]
            world.ownership.acquire(claim)
        }
    }

    func release(keeping kept: [GroupPartition] = []) {
        for partition in owned where !kept.contains(partition) {
            world.ownership.release(partition, of: id)
        }
        owned.removeAll { !kept.contains($0) }
    }

    /// Commits an offset of a present or former partition, with the last epoch that assigned it.
    func commit() {
        guard !claims.isEmpty else { return }
        let claim = random.pick(claims)
        guard let topic = world.history.state.topic(id: TopicID(number: claim.partition.topicID))
        else { return }
        let entry = OffsetCommit.Entry(
            topic: topic.name, topicID: topic.id.number, partition: claim.partition.partition,
            offset: .zero)
        let request = OffsetCommit(
            groupID: Self.group, generation: claim.epoch, memberID: id, entries: [entry])
        committer.repeatRequest(to: .coordinator(of: Self.group)) { [world] process, _, reply in
            guard process.control.catalog.contains(topic.id) else { return reply(nil) }
            let check = world.ownership.beginCommit(claim)
            process.groups.handle(.offsetCommit(request)) { response in
                if case .offsetCommit(let answer)? = response { check(answer.errors[0]) }
                reply(response)
            }
        } then: { (_: GroupResponse) in
        }
    }

    /// Ends the membership without notifying the coordinator.
    func end() {
        release()
        client.giveUp()
        hasEnded = true
    }
}
