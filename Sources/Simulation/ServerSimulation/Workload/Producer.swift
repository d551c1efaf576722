// SPDX-License-Identifier: Apache-2.0

internal import Bytes
internal import ClusterCore
internal import ControlCore
internal import Faults
internal import HostCore
internal import Records
internal import Replication
internal import SimulationCore

/// An idempotent producer: sends one record at a time, and repeats it until it is acknowledged.
final class Producer {
    private struct Batch {
        var group: RaftGroupID
        var serial: UInt64
        var time: Int64
        var sequence: Int32
        /// The key in a run with compaction, and whether the record is a tombstone.
        var key: UInt8?
        var deletes = false
    }

    private unowned let world: World
    private let number: UInt8
    private var random: SplitMix64
    private var id: Int64?
    private var sequences: [RaftGroupID: Int32] = [:]
    private var pending: Batch?
    private var batchCount: UInt64 = 0
    /// Counts the attempts, so that a late reply does not begin a second loop.
    private var attempt = 0

    /// Milliseconds after which a request is repeated.
    private static let timeout: Int64 = 700

    init(_ number: Int, in world: World) {
        self.world = world
        self.number = UInt8(number)
        random = world.random.fork()
        resume(after: random.time(0...500))
    }

    private func resume(after delay: Int64) {
        attempt += 1
        let attempt = attempt
        world.timeline.after(world.plan.delay(delay, from: world.timeline.now)) { [self] in
            if attempt == self.attempt, !world.isCalm { step() }
        }
    }

    private func step() {
        resume(after: Self.timeout)
        let running = world.running
        guard !running.isEmpty else { return }
        let asked = random.pick(running)
        // Only a deletion ends the retries.
        if let topic = pending?.group.topic, world.history.state.topic(id: topic) == nil {
            (id, pending) = (nil, nil)
        }
        guard let id else { return askForID(at: asked) }
        guard let view = asked.control.node?.view, let batch = pending ?? makeBatch(view.state)
        else {
            return resume(after: 100)
        }
        pending = batch
        // Clients with old metadata ask any server.
        let leader =
            random.happens(percent: 10) ? asked.number : view.leader(of: batch.group)?.server
        guard let process = leader.flatMap(world.process) else { return resume(after: 100) }
        send(batch, as: id, to: process)
    }

    private func askForID(at process: ServerProcess) {
        process.control.request("allocate") { node, done in
            node.producerIDs.allocate(then: done)
        } reply: { [self] (result: Result<Int64, Fault>) in
            guard case .success(let new) = result else { return }
            world.records.noteProducerID(new)
            guard id == nil else { return }
            (id, sequences) = (new, [:])
            resume(after: 0)
        }
    }

    private func makeBatch(_ state: ClusterState) -> Batch? {
        let topics = state.topics.filter { TopicOperator.names.contains($0.name) }
        guard !topics.isEmpty else { return nil }
        let topic = random.pick(topics)
        let group = RaftGroupID(
            topic: topic.id, partition: random.pick(0...(topic.partitionCount - 1)))
        batchCount += 1
        var batch = Batch(
            group: group, serial: UInt64(number) << 32 | batchCount, time: world.timeline.now,
            sequence: sequences[group] ?? 0)
        if let plan = world.plan.compaction {
            batch.key = UInt8(random.pick(1...plan.keyCount))
            batch.deletes = random.happens(percent: plan.tombstonePercent)
        }
        return batch
    }

    private func send(_ batch: Batch, as id: Int64, to process: ServerProcess) {
        let buffer = Record(
            producer: id, serial: batch.serial, time: batch.time, key: batch.key,
            deletes: batch.deletes
        )
        .batch(of: ProducerIdentity(id: id, epoch: 0), sequence: batch.sequence)
        process.shards.thread(of: batch.group).append(buffer, to: batch.group) { [self] result in
            if let plan = world.plan.remote,
                world.timeline.now - batch.time >= plan.retryTime - world.plan.housekeeping - 2
                    * world.plan.skewMax || world.hasClockJumped
            {
                world.records.lateSerials.insert(batch.serial)
            }
            if case .success(let appended) = result {
                process.trace(
                    "acknowledges offset \(appended.offsets.lowerBound) of \(batch.group)")
                if appended.isDuplicate { world.timeline.mark(.duplicateBatch) }
                world.records.noteAcknowledgement(
                    of: batch.serial, sentAt: batch.time, appended, in: batch.group,
                    at: process.machine)
            }
            // The reply may be lost on its way.
            if pending?.serial == batch.serial, !random.happens(percent: 3) {
                finish(batch, result)
            }
        }
    }

    private func finish(_ batch: Batch, _ result: Result<ReplicaCallers.Appended, Fault>) {
        switch result {
        case .success:
            sequences[batch.group] = batch.sequence + 1
            pending = nil
            if random.happens(percent: 5) { id = nil }
            resume(after: random.exponential(mean: world.plan.clientPause))
        case .failure(let fault) where fault.code == .outOfOrderSequence:
            if !world.records.mayHaveLostRecords(batch.group),
                !world.records.lateSerials.contains(batch.serial)
            {
                world.timeline.fail("a producer's batch is refused: \(fault)")
            }
            (id, pending) = (nil, nil)
        case .failure: resume(after: 100)
        }
    }
}

extension Record {
    /// A record that names its origin.
    ///
    /// - Parameters:
    ///   - key: The key in a run with compaction.
    ///   - deletes: Whether the record is a tombstone.
    init(producer: Int64, serial: UInt64, time: Int64, key: UInt8?, deletes: Bool) {
        var (id, value): ([UInt8], [UInt8]) = ([], [])
        id.appendBigEndian(producer)
        value.appendBigEndian(serial)
        self.init(
            key: key.map { [$0] } ?? id, value: deletes ? nil : value,
            headers: key == nil ? [] : [.init("producer", id), .init("serial", value)],
            timestamp: Timestamp(milliseconds: World.epoch + time))
    }

    /// A batch of this record alone.
    func batch(of producer: ProducerIdentity, sequence: Int32) -> BatchBuffer {
        var builder = BatchBuilder(capacity: 128)
        builder.append(self)
        let buffer = builder.finish(nextCapacity: 0)
        BatchHeader.number(
            buffer.mutableBytes, producerID: producer.id, epoch: producer.epoch,
            baseSequence: sequence)
        return buffer
    }

    /// The id of the ``Producer`` that has sent the record, and the record's serial number.
    var origin: (producer: [UInt8], serial: UInt64) {
        let (producer, serial) =
            headers.isEmpty ? (key, value) : (headers[0].value, headers[1].value)
        return (producer ?? [], (serial ?? []).reduce(0) { $0 << 8 | UInt64($1) })
    }
}
