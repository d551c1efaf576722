// SPDX-License-Identifier: Apache-2.0

internal import ClusterCore
internal import CordwoodClient
internal import Faults
internal import LogAPI
internal import Records

/// Sends the dead letters of a share group back to their partitions, step by step.
///
/// A step reads some dead letters, sends their records, waits until these are durable, and then commits
/// its position. So an interruption repeats at most one step, and omits nothing. The ends of the
/// partitions are fixed at the beginning, so that a record that fails again is not sent in a loop.
struct Redrive {
    /// The most offsets that one read covers.
    private static let readOffsetsMax = 1000
    /// The size of dead letters at which a step ends, in bytes.
    private static let stepSizeMax = 8 << 20

    /// The dead letters to handle in one partition.
    private struct Span {
        var partition: Int
        var offsets: Range<Offset>
        /// The offset before which earlier runs have handled all dead letters.
        var position: Offset
    }

    /// A dead letter, and its place as text.
    private typealias Entry = (letter: DeadLetter, place: String)

    private let group: String
    private let topic: String
    private let countMax: Int
    private let client: CordwoodClient
    private var spans: [Span] = []

    /// The consumer group that stores the position.
    var positionGroup: String { "\(group).redrive" }

    /// Looks up the dead letters to handle.
    ///
    /// - Parameters:
    ///   - partitions: The partitions of the dead-letter topic; all if empty.
    ///   - start: The first dead letter; `nil` for the stored position.
    init(
        of group: String, in topic: String, partitions: [Int], from start: StartPosition?,
        countMax: Int, _ client: CordwoodClient
    ) async throws {
        self.group = group
        self.topic = topic
        self.countMax = countMax
        self.client = client
        let positions = try await storedPositions()
        let found = try await client.listOffsets(
            topic, partitions: partitions.isEmpty ? nil : Set(partitions).sorted(),
            at: start ?? .start)
        spans = found.map { found in
            let position = max(positions[found.partition] ?? .zero, found.logStartOffset)
            let first = start == nil ? position : found.offset
            return Span(
                partition: found.partition, offsets: first..<max(first, found.highWatermark),
                position: position)
        }
    }

    private func storedPositions() async throws(CordwoodError) -> [Int: Offset] {
        var positions: [Int: Offset] = [:]
        do throws(CordwoodError) {
            for row in try await client.describeGroup(positionGroup).offsets
            where row.topic == topic {
                positions[row.partition] = row.committedOffset
            }
        } catch {
            guard error.code == .groupNotFound else { throw error }
        }
        return positions
    }

    /// Handles the dead letters; without `isSending`, only counts what would be sent.
    func run(isSending: Bool, _ tally: inout RedriveTally) async throws {
        // A position that cannot be stored must fail the run before it has sent a record.
        if isSending, let span = spans.first {
            try await store(span.position, in: span.partition, dryRun: true)
        }
        var remaining = countMax
        for span in spans {
            var next = span.offsets.lowerBound
            while next < span.offsets.upperBound, remaining > 0 {
                let step = try await read(next..<span.offsets.upperBound, span.partition, remaining)
                let byTopic = Dictionary(grouping: step.entries, by: \.letter.topic)
                for (target, entries) in byTopic.sorted(by: { $0.key < $1.key }) {
                    do {
                        try await handle(entries, of: target, isSending: isSending, &tally)
                    } catch var error as CordwoodError {
                        error.message = "\(Self.text(of: entries)): \(error.message)"
                        throw error
                    }
                }
                remaining -= step.entries.count
                next = step.end
                // The position never moves back, nor past dead letters that were not handled.
                if isSending, span.offsets.lowerBound <= span.position, next > span.position {
                    try await store(next, in: span.partition, dryRun: false)
                }
            }
        }
    }

    /// Names the dead letters of one topic and one step, for an error.
    private static func text(of entries: [Entry]) -> String {
        guard let first = entries.first else { preconditionFailure("a topic has no dead letters") }
        let letters = HumanText.noun(entries.count, "dead letter")
        return "\(letters) for \(Listing.printable(first.letter.topic)) from \(first.place)"
    }

    private func store(_ position: Offset, in partition: Int, dryRun: Bool) async throws {
        try await client.resetOffsets(
            of: positionGroup, topics: [TopicPartitions(topic, partitions: [partition])],
            to: .position(.offset(position)), dryRun: dryRun)
    }

    /// Reads the group's dead letters of one step, and returns the offset at which the next one begins.
    private func read(
        _ offsets: Range<Offset>, _ partition: Int, _ countMax: Int
    ) async throws -> (entries: [Entry], end: Offset) {
        var end = min(offsets.upperBound, offsets.lowerBound.advanced(by: Self.readOffsetsMax))
        var entries: [Entry] = []
        var size = 0
        try await client.withConsumer(
            topic, partitions: [partition], from: .offset(offsets.lowerBound), before: .offset(end),
            isolation: .committed
        ) { consumer in
            for try await consumed in consumer {
                guard let letter = DeadLetter(consumed.record),
                    letter.group.utf8.elementsEqual(group.utf8)
                else { continue }
                entries.append((letter, "\(topic)-\(partition) offset \(consumed.offset)"))
                size += (consumed.key?.count ?? 0) + (consumed.value?.count ?? 0)
                guard entries.count < countMax, size < Self.stepSizeMax else {
                    end = consumed.offset.advanced(by: 1)
                    return
                }
            }
        }
        return (entries, end)
    }

    // MARK: The original records

    /// Sends the records of the dead letters of one topic, and returns once they are durable.
    private func handle(
        _ entries: [Entry], of target: String, isSending: Bool, _ tally: inout RedriveTally
    ) async throws {
        guard !TopicName.isInternal(target) else {
            for entry in entries {
                tally.addSkipped(entry.place, of: target, reason: "\(target) is an internal topic")
            }
            return
        }
        let byPartition = Dictionary(grouping: entries, by: \.letter.partition)
        let partitions = try await findBounds(of: Array(byPartition.keys), in: target)
        let existing = Set(partitions.map(\.partition))
        var skipped = entries.filter { !existing.contains($0.letter.partition) }
            .map { (place: $0.place, reason: "\(target)-\($0.letter.partition) does not exist") }
        func send(with producer: Producer?) async throws {
            for bounds in partitions {
                let retained =
                    bounds.logStartOffset..<max(bounds.logStartOffset, bounds.uncommittedEnd)
                try await forEachOriginal(of: byPartition[bounds.partition] ?? [], bounds) {
                    entry, original in
                    do {
                        let record = try entry.letter.record(original: original, retained: retained)
                        try await producer?.send(record, to: bounds.partition)
                    } catch let obstacle as DeadLetter.Obstacle {
                        skipped.append((entry.place, obstacle.description))
                    }
                }
            }
        }
        if isSending, !partitions.isEmpty {
            try await client.withProducer(target) { try await send(with: $0) }
        } else {
            try await send(with: nil)
        }
        tally.addSent(entries.count - skipped.count, to: target)
        for (place, reason) in skipped { tally.addSkipped(place, of: target, reason: reason) }
    }

    /// The bounds of those of the partitions that exist.
    private func findBounds(
        of partitions: [Int], in target: String
    ) async throws(CordwoodError) -> [FoundOffset] {
        do throws(CordwoodError) {
            let count = try await client.describeTopic(target).topic.partitionCount
            return try await client.listOffsets(
                target, partitions: partitions.filter { $0 < count }.sorted(), at: .start)
        } catch {
            guard [.topicNotFound, .invalidTopicName].contains(error.code) else { throw error }
            return []
        }
    }

    /// Calls `body` with the dead letters of one partition and their originals, in the order of these.
    private func forEachOriginal(
        of entries: [Entry], _ bounds: FoundOffset, _ body: (Entry, Record?) async throws -> Void
    ) async throws {
        var pending = entries.sorted { $0.letter.offset < $1.letter.offset }[...]
        while let first = pending.first?.letter {
            let windowEnd = min(
                bounds.highWatermark, first.offset.advanced(by: Self.readOffsetsMax))
            var near = pending.prefix { $0.letter.offset < windowEnd }
            guard first.offset >= bounds.logStartOffset, let last = near.last?.letter else {
                try Self.checkIsDecided(first, bounds)
                try await body(pending.removeFirst(), nil)
                continue
            }
            pending = pending.dropFirst(near.count)
            try await client.withConsumer(
                first.topic, partitions: [first.partition], from: .offset(first.offset),
                before: .offset(last.offset.advanced(by: 1)), isolation: .committed
            ) { consumer in
                for try await consumed in consumer {
                    while let entry = near.first, entry.letter.offset <= consumed.offset {
                        near.removeFirst()
                        let isOriginal = entry.letter.offset == consumed.offset
                        try await body(entry, isOriginal ? consumed.record : nil)
                    }
                }
            }
            for entry in near { try await body(entry, nil) }
        }
    }

    /// Throws while an open transaction hides the original of a dead letter.
    private static func checkIsDecided(_ letter: DeadLetter, _ bounds: FoundOffset) throws(Fault) {
        guard letter.offset >= bounds.highWatermark, letter.offset < bounds.uncommittedEnd else {
            return
        }
        throw Fault(
            .invalidTransactionState,
            "offset \(letter.offset) of \(letter.topic)-\(letter.partition) is in or after an open "
                + "transaction",
            hint: "Repeat the command when the transaction has ended: cordwood transaction list")
    }
}
