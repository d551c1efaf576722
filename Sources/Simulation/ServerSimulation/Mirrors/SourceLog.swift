// SPDX-License-Identifier: Apache-2.0

internal import Bytes
internal import Records
internal import SimulatedDisk
internal import SimulationCore

/// A partition of the simulated source, with the history from which checks derive what a mirror must have.
final class SourceLog {
    struct Entry: Equatable {
        var offset: Int64
        var key: UInt8
        /// Unique in the run; `nil` for a tombstone.
        var serial: UInt32?
    }

    struct Batch {
        var offsets: Range<Int64>
        var epoch: Int32
        var entries: [Entry]
        var producer: Int64
        var isTransactional = false
        var marker: TransactionOutcome?
        /// When compaction has first passed over the batch.
        var cleanTime: Int64?
    }

    /// All batches of the present history, as they were written.
    private(set) var history: [Batch] = []
    /// The batches that are left.
    private(set) var stored: [Batch] = []
    private(set) var (start, end): (Int64, Int64)
    private(set) var epoch: Int32
    var leader: Int32
    private var epochStarts: [(epoch: Int32, offset: Int64)]
    /// For each record that an unclean election has taken, the first serial after that election.
    private(set) var lost: [UInt32: UInt32] = [:]
    private(set) var isForked = false
    /// The end at the last compaction, which has relied on the markers before it.
    private var cleanedEnd: Int64 = 0

    init(at offset: Int64, epoch: Int32, leader: Int32) {
        start = offset
        end = offset
        self.epoch = epoch
        self.leader = leader
        epochStarts = [(epoch, offset)]
    }

    // MARK: Writing

    func append(
        _ records: [(key: UInt8, serial: UInt32?)], of producer: Int64, isTransactional: Bool
    ) {
        let entries = records.enumerated().map {
            Entry(offset: end + Int64($0), key: $1.key, serial: $1.serial)
        }
        add(
            Batch(
                offsets: end..<(end + Int64(entries.count)), epoch: epoch, entries: entries,
                producer: producer,
                isTransactional: isTransactional))
    }

    func end(_ producer: Int64, _ outcome: TransactionOutcome) {
        add(
            Batch(
                offsets: end..<(end + 1), epoch: epoch, entries: [], producer: producer,
                isTransactional: true, marker: outcome))
    }

    private func add(_ batch: Batch) {
        history.append(batch)
        stored.append(batch)
        end = batch.offsets.upperBound
    }

    /// Begins an epoch; an unclean election first loses the last batches.
    func elect(_ broker: Int32, losing count: Int, nextSerial: UInt32) {
        for _ in 0..<count {
            guard let last = stored.last, last.offsets.lowerBound >= max(start, cleanedEnd)
            else { break }
            stored.removeLast()
            for case let serial? in history.removeLast().entries.map(\.serial) {
                lost[serial] = nextSerial
            }
            end = last.offsets.lowerBound
            isForked = true
        }
        epochStarts.removeAll { $0.offset >= end }
        epoch = epoch + 1
        leader = broker
        epochStarts.append((epoch, end))
    }

    /// Deletes the records before an offset, which may lie inside of a batch.
    func trim(to offset: Int64) {
        start = max(start, offset)
        stored.removeAll { $0.offsets.upperBound <= start }
        while epochStarts.count > 1, epochStarts[1].offset <= start { epochStarts.removeFirst() }
        epochStarts[0].offset = max(start, epochStarts[0].offset)
    }

    /// Removes superseded and aborted records, and the tombstones and markers that have had their time.
    func compact(at now: Int64, retention: Int64, _ random: inout SplitMix64) {
        // Some brokers also remove the last batch, so that the last offsets have none.
        let kept = random.happens(percent: 30) ? nil : stored.last
        let limit = min(open.first?.offset ?? end, kept?.offsets.lowerBound ?? end)
        cleanedEnd = end
        var latest: [UInt8: Int64] = [:]
        for entry in committed where entry.offset < limit { latest[entry.key] = entry.offset }
        stored = stored.compactMap { batch in
            guard batch.offsets.upperBound <= limit else { return batch }
            var batch = batch
            let isDue = batch.cleanTime.map { now - $0 > retention } ?? false
            batch.cleanTime = batch.cleanTime ?? now
            batch.entries.removeAll { latest[$0.key] != $0.offset || $0.serial == nil && isDue }
            guard batch.marker == nil else { return isDue ? nil : batch }
            // Kafka keeps some empty batches with their producers; committed records need no marker.
            if !batch.entries.isEmpty { batch.isTransactional = false }
            return batch.entries.isEmpty && random.happens(percent: 60) ? nil : batch
        }
    }

    // MARK: Reading

    /// The producers with an open transaction, the earliest first.
    var open: [(producer: Int64, offset: Int64)] {
        var open: [(producer: Int64, offset: Int64)] = []
        for batch in history where batch.isTransactional {
            if batch.marker != nil {
                open.removeAll { $0.producer == batch.producer }
            } else if !open.contains(where: { $0.producer == batch.producer }) {
                open.append((batch.producer, batch.offsets.lowerBound))
            }
        }
        return open
    }

    /// The aborted transactions whose marker is still stored, at or after an offset.
    func aborted(from offset: Int64) -> [(producer: Int64, offset: Int64)] {
        let markers = Set(stored.filter { $0.marker == .abort }.map(\.offsets.lowerBound))
        var starts: [Int64: Int64] = [:]
        var found: [(producer: Int64, offset: Int64)] = []
        for batch in history where batch.isTransactional {
            let base = batch.offsets.lowerBound
            let start = starts[batch.producer] ?? base
            starts[batch.producer] = batch.marker == nil ? start : nil
            if base >= offset, markers.contains(base) { found.append((batch.producer, start)) }
        }
        return found
    }

    /// The records of the history that are neither aborted nor undecided, ascending.
    var committed: [Entry] {
        var outcomes: [Int64: TransactionOutcome] = [:]
        var found: [Entry] = []
        for batch in history.reversed() {
            if let marker = batch.marker { outcomes[batch.producer] = marker }
            if !batch.isTransactional || outcomes[batch.producer] == .commit {
                found += batch.entries.reversed()
            }
        }
        return found.reversed()
    }

    /// The answer to OffsetForLeaderEpoch, as Kafka gives it.
    func end(of asked: Int32) -> (epoch: Int32, offset: Int64) {
        guard asked != epoch else { return (asked, end) }
        guard let higher = epochStarts.first(where: { $0.epoch > asked }) else { return (-1, -1) }
        return (epochStarts.last { $0.epoch <= asked }?.epoch ?? asked, higher.offset)
    }
}

extension SourceLog.Batch {
    /// The batch in Kafka's format; each producer's sequence numbers begin at 0 again, as after a restart.
    func encoded(at time: Timestamp) -> [UInt8] {
        let identity = ProducerIdentity(id: producer, epoch: 0)
        var bytes =
            marker.map { Array($0.marker(of: identity, at: time).bytes) } ?? records(at: time)
        bytes.withUnsafeMutableBytes {
            BatchHeader.stamp($0, baseOffset: Offset(offsets.lowerBound), leaderEpoch: epoch)
        }
        return bytes
    }

    private func records(at time: Timestamp) -> [UInt8] {
        var bytes = [UInt8](repeating: 0, count: BatchHeader.size)
        for entry in entries {
            // All numbers are so small that they are twice their value as varints; 1 is null.
            var record: [UInt8] = [
                0, 0, UInt8(2 * (entry.offset - offsets.lowerBound)), 2, entry.key,
            ]
            record.append(entry.serial == nil ? 1 : 8)
            if let serial = entry.serial { record.appendBigEndian(serial) }
            bytes += [UInt8(2 * (record.count + 1))] + record + [0]
        }
        bytes.withUnsafeMutableBytes { batch in
            BatchHeader.write(
                to: batch, codec: .none, recordCount: Int32(offsets.count), baseTimestamp: time,
                maxTimestamp: time)
            BatchHeader.setRecordCount(batch, to: Int32(entries.count))
            if producer >= 0 {
                BatchHeader.number(batch, producerID: producer, epoch: 0, baseSequence: 0)
            }
            BatchHeader.seal(
                batch,
                attributes: BatchAttributes(codec: .none).with(isTransactional: isTransactional),
                maxTimestamp: time)
        }
        return bytes
    }
}
