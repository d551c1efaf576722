// SPDX-License-Identifier: Apache-2.0

internal import CordwoodClient
internal import LogAPI
internal import Records

/// Reads one partition from this cluster and from the source, and compares the records.
struct PartitionVerifier {
    /// The outcome for a partition.
    struct Report {
        var topic: String
        var partition: Int
        /// The offsets that were compared.
        var offsets: Range<Offset>
        /// The number of the source's offsets before this cluster's log start.
        var earlierCount: Int
        /// The number of the source's offsets that the mirror had yet to copy.
        var lag: Int
        var comparison: RecordComparison
    }

    /// The times that a comparison begins again because retention has deleted records under it.
    private static let restartsMax = 20
    /// The times that new records are searched for keys, since they may be compacted meanwhile too.
    private static let laterRoundsMax = 3
    /// The failed reads in a row after which the source counts as unavailable, and the pause after each.
    private static let readAttemptsMax = 30
    private static let readPause = Duration.milliseconds(500)

    let client: CordwoodClient
    let topic: Topic
    let source: Cordwood_V1_DescribeMirrorSourceResponse
    let partition: Int
    /// Gets the offset that the comparison has reached.
    let showProgress: (Offset) -> Void

    /// The offset from which this cluster may have records of its own; `nil` before the promotion.
    private var promotionEnd: Offset? {
        let ends = source.promotionEnds
        guard !ends.isEmpty else { return nil }
        return partition < ends.count ? Offset(ends[partition]) : .zero
    }

    func run() async throws -> Report {
        for _ in 0..<Self.restartsMax {
            do {
                return try await compare()
            } catch is SourceCursor.Overtaken {
                continue
            } catch let error as CordwoodError where error.code == .offsetOutOfRange {
                continue
            }
        }
        throw CordwoodError(
            .offsetOutOfRange,
            "\(topic.name)-\(partition): records are deleted faster than they can be compared",
            hint: "Repeat the command, or lengthen the topic's retention.")
    }

    private func compare() async throws -> Report {
        // This cluster's end is read first, so the source's cannot be lower unless it has lost records.
        let here = try await readBounds()
        var cursor = try await SourceCursor(from: here.lowerBound, readSource)
        let start = max(here.lowerBound, cursor.start)
        let sourceEnd = cursor.end
        let end = max(start, promotionEnd.map { max($0, sourceEnd) } ?? here.upperBound)
        let policy = topic.settings.first { $0.name == "cleanup.policy" }?.value ?? ""
        var comparison = RecordComparison(
            sourceCompacts: source.compacted, copyCompacts: policy.contains("compact"),
            promotionEnd: promotionEnd)
        let endHere = max(start, min(end, here.upperBound))
        try await forEachRecord(in: start..<endHere) { copy in
            while let earlier = try await cursor.next(before: copy.offset) {
                comparison.note(source: earlier, copy: nil)
            }
            let original = try await cursor.next(before: copy.offset.advanced(by: 1))
            comparison.note(source: original, copy: copy)
        }
        while let rest = try await cursor.next(before: end) {
            comparison.note(source: rest, copy: nil)
        }
        try await searchLaterRecords(from: endHere, &cursor, for: &comparison)
        comparison.finish()
        return Report(
            topic: topic.name, partition: partition, offsets: start..<end,
            earlierCount: max(0, min(start, sourceEnd).distance(from: cursor.start)),
            lag: max(0, sourceEnd.distance(from: end)), comparison: comparison)
    }

    /// Reads on to the present end of both sides, while the latest value of any key is in dispute.
    private func searchLaterRecords(
        from offset: Offset, _ cursor: inout SourceCursor, for comparison: inout RecordComparison
    ) async throws {
        var position = offset
        for _ in 0..<Self.laterRoundsMax {
            guard comparison.keepDisputedKeys() else { return }
            let end = max(position, try await readBounds().upperBound)
            try await forEachRecord(in: position..<end) { comparison.noteLater($0) }
            position = end
            try await cursor.readMore()
            let sourceEnd = cursor.end
            while let later = try await cursor.next(before: sourceEnd) {
                comparison.noteLater(later)
            }
        }
    }

    // MARK: This cluster

    /// The log start and the last stable offset; empty for a partition that only the source has.
    private func readBounds() async throws -> Range<Offset> {
        guard partition < topic.partitionCount,
            let found = try await client.listOffsets(
                topic.name, partitions: [partition], at: .start
            )
            .first
        else { return Offset.zero..<Offset.zero }
        return found.logStartOffset..<max(found.logStartOffset, found.highWatermark)
    }

    private func forEachRecord(in offsets: Range<Offset>, _ body: (Record) async throws -> Void)
        async throws
    {
        guard !offsets.isEmpty else { return }
        try await client.withConsumer(
            topic.name, partitions: [partition], from: .offset(offsets.lowerBound),
            before: .offset(offsets.upperBound), isolation: .committed
        ) { consumer in
            for try await batch in consumer.batches {
                for record in batch.records { try await body(record) }
                if let last = batch.records.last { showProgress(last.offset) }
            }
        }
    }

    // MARK: The source

    private func readSource(from offset: Offset) async throws -> SourceRecords {
        guard partition < source.partitions else {
            return SourceRecords(start: .zero, end: .zero, next: offset, records: [])
        }
        for _ in 1..<Self.readAttemptsMax {
            do throws(CordwoodError) {
                return try await client.readSource(
                    of: topic.name, partition: partition, from: offset)
            } catch {
                guard error.code == .unreachable || error.code == .overloaded else { throw error }
            }
            // The source tells nobody when its election has ended.
            try await Task.sleep(for: Self.readPause)
        }
        return try await client.readSource(of: topic.name, partition: partition, from: offset)
    }
}
