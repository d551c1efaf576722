// SPDX-License-Identifier: Apache-2.0

internal import ClusterCore
internal import ControlCore
internal import Faults
internal import GroupCore
internal import HostCore
internal import Participation
internal import Records
internal import Replication
internal import SimulationCore
internal import TransactionCore

/// An instance of a transactional producer, of either protocol.
///
/// It writes records and an offset, and then commits, aborts or falls silent. At times it starts its
/// successor and goes on until it is fenced.
final class Transactor {
    private enum Write {
        case record(RaftGroupID)
        case offset(ClusterState.Topic)
    }

    private unowned let world: World
    private let id: TransactionalID
    private let client: RetryingClient
    private var random: SplitMix64
    /// Whether the epoch rises with each transaction, and writes add their participants (KIP-890).
    private let raisesEpochs: Bool
    private let timeout: Int32
    private var producer: ProducerIdentity?
    private var sequences: [RaftGroupID: Int32] = [:]
    private var hasSuccessor = false
    /// Whether a write may still arrive, which only a new epoch keeps out of the next transaction.
    private var hasStrayWrite = false

    init(_ name: String, in world: World) {
        self.world = world
        id = TransactionalID(name) ?? .unknown
        random = world.random.fork()
        client = RetryingClient(in: world, random: random.fork())
        (raisesEpochs, timeout) = (random.happens(percent: 50), random.pick([1500, 4000, 20_000]))
        client.pause(random.time(0...500)) { [self] in initialize() }
    }

    private var group: String { "of-\(id)" }

    /// Repeats a request at the coordinator until it has a definite reply.
    private func ask(
        _ request: @escaping (ClientConnection) -> TransactionRequest,
        then finish: @escaping (TransactionReply) -> Void
    ) {
        let name = id.text
        client.repeatRequest(to: .coordinator(of: name)) {
            [world] process, connection, reply in
            let request = request(connection)
            process.coordinators.request(
                request, of: CoordinatorHost.log(of: name, hasPeers: process.hasPeers)
            ) {
                process.trace("\(request): \($0)")
                if $0.error == .staleConnection { world.timeline.mark(.delayedEndRefused) }
                reply($0.error?.isRetriable == true || $0.error == .staleConnection ? nil : $0)
            }
        } then: {
            finish($0)
        }
    }

    private func initialize() {
        ask { [id, timeout, producer] _ in
            .initialize(id, timeout: timeout, stated: producer)
        } then: { [self] reply in
            guard case .producer(let next) = reply else {
                world.timeline.mark(.producerFenced)
                return startSuccessor()
            }
            (producer, sequences, hasStrayWrite) = (next, [:], false)
            rest()
        }
    }

    private func startSuccessor() {
        if !hasSuccessor { _ = Transactor(id.text, in: world) }
        hasSuccessor = true
    }

    private func rest() {
        client.pause(random.exponential(mean: world.plan.clientPause / 2)) { [self] in begin() }
    }

    // MARK: A transaction

    private func begin() {
        let topics = world.history.state.topics.filter { TopicOperator.names.contains($0.name) }
        guard let producer, !topics.isEmpty else { return client.pause(100) { [self] in begin() } }
        if random.happens(percent: 5) { startSuccessor() }
        var writes = (0..<random.pick(1...4)).map { _ in
            let topic = random.pick(topics)
            return Write.record(
                RaftGroupID(topic: topic.id, partition: random.pick(0...(topic.partitionCount - 1)))
            )
        }
        if random.happens(percent: 50) { writes.append(.offset(random.pick(topics))) }
        let entry = world.transactions.begin()
        guard !raisesEpochs else { return perform(writes[...], in: entry, as: producer) }
        let participants = writes.map { write in
            if case .record(let group) = write {
                group.participant
            } else {
                Participant.group(Array(group.utf8))
            }
        }
        ask { [id] in
            .add(id, producer, participants, over: $0)
        } then: { [self, writes] reply in
            if reply == .done {
                perform(writes[...], in: entry, as: producer)
            } else {
                initialize()
            }
        }
    }

    private func perform(
        _ writes: ArraySlice<Write>, in entry: TransactionLedger.Entry,
        as producer: ProducerIdentity
    ) {
        guard let write = writes.first else {
            if random.happens(percent: 4) {
                return client.pause(Int64(timeout)) { [self] in end(entry, .commit) }
            }
            return end(entry, random.happens(percent: 25) ? .abort : .commit)
        }
        var isOver = false
        let finish = { [self] (succeeded: Bool) in
            guard !isOver else { return }
            isOver = true
            if succeeded { return perform(writes.dropFirst(), in: entry, as: producer) }
            client.giveUp()
            hasStrayWrite = true
            end(entry, .abort)
        }
        // An abort may overtake the write.
        world.timeline.after(random.pick([5, 50, 3000, 3000, 3000, 3000, 3000, 3000])) {
            finish(false)
        }
        switch write {
        case .record(let group): produce(to: group, in: entry, as: producer, then: finish)
        case .offset(let topic): commitOffset(of: topic, in: entry, as: producer, then: finish)
        }
    }

    private func produce(
        to group: RaftGroupID, in entry: TransactionLedger.Entry, as producer: ProducerIdentity,
        then finish: @escaping (Bool) -> Void
    ) {
        let (serial, sequence) = (world.transactions.nextSerial(in: entry), sequences[group] ?? 0)
        let record = Record(
            producer: producer.id, serial: serial, time: world.timeline.now,
            key: world.plan.compaction.map { UInt8(random.pick(1...$0.keyCount)) },
            deletes: random.happens(percent: world.plan.compaction?.tombstonePercent ?? 0))
        let part = TransactionPart.records(id, adds: raisesEpochs)
        client.repeatRequest(to: .leader(topic: group.topic.number, Int32(group.partition))) {
            process, _, reply in
            let batch = record.batch(of: producer, sequence: sequence)
            BatchHeader.seal(
                batch.mutableBytes,
                attributes: BatchAttributes(codec: .none).with(isTransactional: true),
                maxTimestamp: record.timestamp)
            process.shards.thread(of: group).append(batch, to: group, as: part) { result in
                process.trace("batch \(sequence) of \(producer) for \(group): \(result)")
                if case .failure(let fault) = result, fault.code.isRetryable { return reply(nil) }
                reply(result)
            }
        } then: { [self] (result: Result<ReplicaCallers.Appended, Fault>) in
            guard case .success(let appended) = result else { return finish(false) }
            sequences[group] = sequence + 1
            entry.records.append((serial, group, appended.offsets.lowerBound))
            finish(true)
        }
    }

    private func commitOffset(
        of topic: ClusterState.Topic, in entry: TransactionLedger.Entry,
        as producer: ProducerIdentity,
        then finish: @escaping (Bool) -> Void
    ) {
        let (offset, group) = (Offset(Int64(world.transactions.nextSerial(in: entry))), group)
        var commit = OffsetCommit(
            groupID: group,
            entries: [
                .init(
                    topic: topic.name, topicID: topic.id.number, partition: 0, offset: offset,
                    metadata: world.store == nil ? "" : "\(offset)")
            ])
        commit.claim = Claim(
            id: id, producer: producer, participant: .group(Array(group.utf8)), adds: raisesEpochs)
        let attempts = client.attemptCount
        client.repeatRequest(to: .coordinator(of: group)) {
            process, _, reply in
            guard process.control.catalog.contains(topic.id) else { return reply(false) }
            let log = CoordinatorHost.log(of: group, hasPeers: process.hasPeers)
            process.coordinators.request(.offsetCommit(commit), of: log) { response, _ in
                process.trace(
                    "offset \(offset) of \(group) by \(producer): \(String(describing: response))")
                guard case .offsetCommit(let answer)? = response else { return reply(nil) }
                reply(
                    answer.errors == [nil]
                        ? true : answer.refusal?.isRetriable == false ? false : nil)
            }
        } then: { [self] (succeeded: Bool) in
            // Offsets have no sequence numbers by which a repeated request would be found out.
            if client.attemptCount > attempts + 2 { hasStrayWrite = true }
            if succeeded { entry.offset = (group, topic.id, offset) }
            finish(succeeded)
        }
    }

    private func end(_ entry: TransactionLedger.Entry, _ outcome: TransactionOutcome) {
        guard let producer else { return }
        entry.mayCommit = outcome == .commit
        ask { [id, raisesEpochs] in
            raisesEpochs ? .endEpoch(id, producer, outcome) : .end(id, producer, outcome, over: $0)
        } then: { [self] reply in
            guard reply.error == nil else { return initialize() }
            if outcome == .commit { world.transactions.noteCommit(of: entry) }
            if case .producer(let next) = reply {
                (self.producer, sequences, hasStrayWrite) = (next, [:], false)
            }
            if hasStrayWrite { initialize() } else { rest() }
        }
    }
}
