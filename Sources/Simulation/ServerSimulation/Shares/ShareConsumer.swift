// SPDX-License-Identifier: Apache-2.0

internal import ClusterCore
internal import CommitLog
internal import ControlCore
internal import GroupCore
internal import Participation
internal import Records
internal import ShareCore
internal import SimulationCore

/// A member of the share group, with a session at each server that claims to lead one of its partitions.
final class ShareConsumer {
    /// The acknowledgement of one offset.
    struct Outcome {
        var partition: GroupPartition
        var offset: Int64
        var kind: Acknowledgement.Kind
    }

    /// A connection with a share session.
    private final class Link {
        let (process, id): (ServerProcess, UInt64)
        var epoch = ShareRequest.openingEpoch
        var partitions: Set<GroupPartition> = []
        /// The acknowledgements for the next request.
        var outcomes: [Outcome] = []

        init(to process: ServerProcess, id: UInt64) { (self.process, self.id) = (process, id) }
    }

    /// Whether the member has stopped; its sessions stay until it disconnects.
    private(set) var hasLeft = false
    private unowned let world: World
    private var random: SplitMix64
    private let client: RetryingClient
    private var heartbeat: ConsumerHeartbeat
    private var assignment: [GroupPartition] = []
    private var links: [Link] = []

    init(_ id: String, in world: World, random: SplitMix64) {
        (self.world, self.random) = (world, random)
        client = RetryingClient(in: world, random: self.random.fork(), isPersistent: true)
        heartbeat = ConsumerHeartbeat(
            groupID: ShareWorkload.group, memberID: id, memberEpoch: 0, topics: TopicOperator.names)
        (heartbeat.isShare, heartbeat.sessionTimeout) = (true, MemberSession.sessionTimeout)
        beat()
    }

    func leave(isSilent: Bool = false) {
        guard !hasLeft else { return }
        (hasLeft, heartbeat.memberEpoch) = (true, ConsumerHeartbeat.leaveEpoch)
        if isSilent { client.giveUp() } else { beat() }
    }

    func disconnect() { for link in links { close(link) } }

    private func happens(percent: Int) -> Bool { !world.isCalm && random.happens(percent: percent) }

    private func after(_ delay: Int64, _ resume: @escaping () -> Void) {
        world.timeline.after(world.plan.delay(delay, from: world.timeline.now)) { [self] in
            if !hasLeft { resume() }
        }
    }

    private func beat() {
        client.repeatRequest(to: .coordinator(of: ShareWorkload.group)) {
            [heartbeat] process, _, reply in
            process.coordinators.request(.consumerHeartbeat(heartbeat), of: process.shareLog) {
                response, _ in reply(response)
            }
        } then: { [self] (response: GroupResponse) in
            guard case .consumerHeartbeat(let answer) = response, !hasLeft else { return }
            switch answer.error {
            case nil:
                (heartbeat.memberEpoch, assignment) = (
                    answer.memberEpoch, answer.assignment?.groupPartitions ?? []
                )
            case .unknownMemberID, .fencedMemberEpoch:
                heartbeat.memberEpoch = ConsumerHeartbeat.joinEpoch
            case .coordinatorLoadInProgress, .coordinatorNotAvailable, .notCoordinator: break
            default: world.timeline.fail("a share consumer's heartbeat is refused: \(answer)")
            }
            after(MemberSession.heartbeatInterval, beat)
        }
    }

    // MARK: Sessions

    /// Opens the sessions that are missing.
    func connect() {
        links.removeAll { !$0.process.isAlive }
        for process in world.running
        where !links.contains(where: { $0.process === process }) && !partitions(at: process).isEmpty
        {
            let link = Link(to: process, id: random.next())
            links.append(link)
            poll(link)
        }
    }

    private func partitions(at process: ServerProcess) -> Set<GroupPartition> {
        Set(
            assignment.filter {
                process.control.node?.view.leader(of: $0.log)?.server == process.number
            })
    }

    private func close(_ link: Link) {
        links.removeAll { $0 === link }
        // The server may notice it only after the member has opened its next session.
        link.process.after(happens(percent: 30) ? random.time(0...1500) : 0) {
            link.process.shares?.disconnect(link.id)
        }
    }

    private func poll(_ link: Link) {
        guard links.contains(where: { $0 === link }) else { return }
        let (wanted, isOpen) = (
            partitions(at: link.process), link.epoch != ShareRequest.openingEpoch
        )
        let closes = isOpen && (wanted.isEmpty || happens(percent: 3))
        var request = ShareRequest(
            group: ShareWorkload.group, member: heartbeat.memberID,
            epoch: closes ? ShareRequest.closingEpoch : link.epoch, connection: link.id)
        let outcomes = link.outcomes
        request.mayRenew = outcomes.contains { $0.kind == .renew }
        if !request.mayRenew, outcomes.isEmpty || random.happens(percent: 70) {
            var fetch = ShareRequest.FetchParameters(
                recordsMax: random.pick([1, 3, 100]), waitMax: random.pick([100, 500]))
            (fetch.isRecordLimitStrict, fetch.bytesMax) = (
                random.happens(percent: 50), random.pick([200, 1 << 20, 1 << 20])
            )
            fetch.forgottenPartitions = link.partitions.subtracting(wanted)
            for partition in wanted.subtracting(link.partitions) {
                request.partitions[partition] = []
            }
            (request.fetch, link.partitions) = (fetch, wanted)
        }
        for outcome in outcomes {
            request.partitions[outcome.partition, default: []].append(
                Acknowledgement(
                    first: outcome.offset, last: outcome.offset, kinds: [outcome.kind.rawValue]))
        }
        link.epoch += 1
        link.outcomes = outcomes.filter { $0.kind == .renew }.map {
            Outcome(partition: $0.partition, offset: $0.offset, kind: .accept)
        }
        link.process.shares?.receive(request, with: outcomes) { [self] response in
            guard response.error == nil, !closes, !happens(percent: 2) else { return close(link) }
            take(response, over: link)
            let stalls = !link.outcomes.isEmpty && happens(percent: request.mayRenew ? 60 : 12)
            after(random.time(stalls ? 300...1800 : 1...60)) { [self] in poll(link) }
        }
    }

    private func take(_ response: ShareResponse, over link: Link) {
        for (partition, row) in response.partitions.sorted(by: { $0.key < $1.key }) {
            let records = row.batches?.records.map(\.record) ?? []
            for offset in row.acquired.flatMap(\.offsets) {
                var kind =
                    happens(percent: 30)
                    ? random.pick([Acknowledgement.Kind.release, .reject, .renew]) : .accept
                if let record = records.first(where: { $0.offset.rawValue == offset }) {
                    // A poison record fails each time.
                    if record.origin.serial % 23 == 0 { kind = .release }
                } else {
                    world.timeline.mark(.gapAcknowledged)
                    kind = .gap
                }
                link.outcomes.append(Outcome(partition: partition, offset: offset, kind: kind))
            }
        }
    }
}
