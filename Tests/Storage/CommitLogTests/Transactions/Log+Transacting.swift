// SPDX-License-Identifier: Apache-2.0

import Disk
import Records
import SimulatedDisk
import Testing

@testable import CommitLog

extension TransactionIdentity {
    /// A transaction of the producer whose transactional id is `p` and its number.
    init(_ producer: Int64, epoch: Int16 = 0, ticket: UInt64 = 1, id: String? = nil) {
        self.init(
            id: TransactionalID(id ?? "p\(producer)") ?? .unknown,
            producer: ProducerIdentity(id: producer, epoch: epoch),
            ticket: TransactionTicket(ticket))
    }
}

/// Writes and reads transactions; a record is a text `key=value`, or a value alone.
extension Log {
    static func batch(
        _ texts: [String], of producer: ProducerIdentity?, sequence: Int32 = 0,
        isTransactional: Bool = true
    ) -> BatchBuffer {
        var builder = BatchBuilder()
        for text in texts {
            let parts = text.split(separator: "=").map { Array($0.utf8) }
            builder.append(
                key: parts.count > 1 ? parts[0] : nil, value: parts.last,
                timestamp: ReplicaHarness.now)
        }
        let batch = builder.finish()
        guard let producer else { return batch }
        BatchHeader.number(
            batch.mutableBytes, producerID: producer.id, epoch: producer.epoch,
            baseSequence: sequence)
        BatchHeader.seal(
            batch.mutableBytes,
            attributes: BatchAttributes(codec: .none).with(isTransactional: isTransactional),
            maxTimestamp: ReplicaHarness.now)
        return batch
    }

    @discardableResult
    func put(_ batch: BatchBuffer, as role: TransactionRole? = nil) -> AppendOutcome? {
        defer { checkInvariants() }
        return append([batch], as: [role], now: ReplicaHarness.now).outcomes.first
    }

    func put(_ texts: String...) { put(Self.batch(texts, of: nil)) }

    /// Appends the producer's next batch, with a grant.
    @discardableResult
    func put(_ texts: String..., in transaction: TransactionIdentity) -> AppendOutcome? {
        let window = producers.window(of: transaction.producer.id)
        let last = window.flatMap {
            $0.epoch == transaction.producer.epoch ? $0.batch($0.count - 1) : nil
        }
        return put(
            Self.batch(texts, of: transaction.producer, sequence: (last?.lastSequence ?? -1) + 1),
            as: .member(transaction.id, grant: TransactionGrant(ticket: transaction.ticket)))
    }

    @discardableResult
    func end(_ transaction: TransactionIdentity, _ outcome: TransactionOutcome) -> AppendOutcome? {
        put(
            outcome.marker(of: transaction.producer, at: ReplicaHarness.now),
            as: .end(transaction.ticket))
    }

    func commitAll() { commit(upTo: lastIndex) }

    /// All entries from the first index on.
    func allEntries() throws -> [LogEntry] {
        let reader = entryReader()
        var (entries, next) = ([LogEntry](), reader.firstIndex)
        while next <= reader.lastIndex {
            let more = try reader.read(from: next, through: reader.lastIndex, bytesMax: 1 << 20)
            try #require(!more.isEmpty)
            entries += more
            next = next.advanced(by: more.reduce(0) { $0 + $1.span })
        }
        return entries
    }

    /// A new replica that has copied and committed all entries.
    func follower() throws -> Log {
        let log = try ReplicaHarness { $0.segmentSizeMax = 1024 }.log
        if startOffset > .zero {
            try log.reset(
                after: firstIndex.previous, term: Term(1), offset: startOffset, configuration: [1],
                now: ReplicaHarness.now)
        }
        for entry in try allEntries() {
            try entry.check()
            try log.append(replicated: [entry], now: ReplicaHarness.now)
            log.commitAll()
        }
        return log
    }

    /// The records that a reader gets; checks that a Kafka client would keep the same ones.
    func visible(_ isolation: Isolation = .committed, from start: Int64? = nil) throws -> [String] {
        let snapshot = snapshot.limited(to: isolation)
        var texts: [String] = []
        var offset = start.map { Offset($0) } ?? logStartOffset
        while offset < snapshot.highWatermark {
            let batches = try snapshot.read(from: offset, bytesMax: 600, verifying: true).batches
            try #require(!batches.isEmpty)
            var kept: [String] = []
            try batches.filtered(for: isolation).forEachBatch {
                kept += try Self.texts(in: $0, from: offset)
            }
            if isolation == .committed {
                #expect(try Self.keptByClient(batches, from: offset) == kept)
            }
            (texts, offset) = (texts + kept, batches.nextOffset)
        }
        return texts
    }

    private static func keptByClient(_ batches: FetchedBatches, from offset: Offset) throws
        -> [String]
    {
        var (listed, dropped, kept) = (batches.abortedTransactions[...], Set<Int64>(), [String]())
        try batches.forEachBatch { bytes in
            let header = BatchHeader(reading: bytes)
            while let first = listed.first, first.firstOffset < header.endOffset {
                dropped.insert(listed.removeFirst().producerID)
            }
            if header.attributes.isControl {
                if TransactionOutcome(marker: bytes) == .abort { dropped.remove(header.producerID) }
            } else if !header.attributes.isTransactional || !dropped.contains(header.producerID) {
                kept += try texts(in: bytes, from: offset)
            }
        }
        return kept
    }

    private static func texts(in batch: UnsafeRawBufferPointer, from offset: Offset) throws
        -> [String]
    {
        try RecordBatch.decode(RecordBatch.records(of: batch), of: BatchHeader(reading: batch))
            .filter { $0.offset >= offset }.map { record in
                [record.key, record.value].compactMap(\.self).map {
                    String(decoding: $0, as: UTF8.self)
                }
                .joined(separator: "=")
            }
    }
}

extension ReplicaHarness {
    /// The log of a leader in term 1.
    static func leading(_ change: (inout LogSettings) -> Void = { _ in }) throws -> ReplicaHarness {
        let harness = try ReplicaHarness(disk: .init(), seed: 1, committedHint: .zero, change)
        try harness.disk.syncDirectory("/")
        try harness.lead(1, 0..<0)
        return harness
    }
}
