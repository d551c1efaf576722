// SPDX-License-Identifier: Apache-2.0

internal import LogAPI
internal import Records

/// The next offset and the end offset of each partition that a consumer reads.
///
/// A pure state machine, driven by the server's messages.
struct ReadPositions {
    private struct Bounds {
        let partition: Int
        var next: Offset
        var end: Offset
    }

    /// Where the reading of a partition ends.
    enum End: Equatable {
        /// At the end that it had at the beginning.
        case initial
        /// At the end that it has when the reader gets there.
        case current
        case never
        /// Before these offsets, by partition, or at the end that it had at the beginning.
        case before([Int: Offset])
    }

    private let end: End

    /// In the order of the request.
    private var bounds: [Bounds]

    /// Creates positions at the offsets that were looked up.
    init(_ found: [FoundOffset], to end: End) {
        self.end = end
        bounds = found.map { found in
            let last =
                switch end {
                case .initial, .current: found.highWatermark
                case .never: Offset(Int64.max)
                case .before(let offsets):
                    min(found.highWatermark, offsets[found.partition] ?? .zero)
                }
            return Bounds(partition: found.partition, next: found.offset, end: last)
        }
    }

    /// The offsets still to read, by partition.
    var wanted: [(partition: Int, offsets: Range<Offset>)] {
        bounds.filter { $0.next < $0.end }.map { ($0.partition, $0.next..<$0.end) }
    }

    /// Joins the positions of different partitions.
    init(joining parts: [ReadPositions]) {
        bounds = parts.flatMap(\.bounds)
        end = parts.first?.end ?? .initial
    }

    /// The positions of some of the partitions.
    func of(_ partitions: [Int]) -> ReadPositions {
        let wanted = Set(partitions)
        var selected = self
        selected.bounds.removeAll { !wanted.contains($0.partition) }
        return selected
    }

    /// Whether every partition was read to its end.
    var isAtEnd: Bool { bounds.allSatisfy { $0.next >= $0.end } }

    /// Returns the requested records of a message, and advances past them.
    mutating func receive(
        _ message: Cordwood_V1_ConsumeResponse, topic: String
    ) throws(CordwoodError) -> [ConsumedBatch] {
        let partition = Int(message.partition.partition)
        guard let index = bounds.firstIndex(where: { $0.partition == partition }) else {
            throw CordwoodError(
                .unexpectedAnswer, "the server sent partition \(partition), which was not requested"
            )
        }
        let next = bounds[index].next
        if end == .current, next < bounds[index].end {
            bounds[index].end = max(bounds[index].end, Offset(message.highWatermark))
        }
        // The server may go on reading a partition that has reached its end: ignore those records.
        let wanted = next..<max(next, bounds[index].end)
        let batches = try message.withEncodedBatches { bytes in
            Result { () throws(CordwoodError) in
                try BatchDecoder.batches(in: bytes, wanted: wanted)
            }
        }.get()
        var consumed: [ConsumedBatch] = []
        var reached = next
        for batch in batches where !batch.records.isEmpty {
            let nextOffset = min(batch.endOffset, wanted.upperBound)
            reached = max(reached, nextOffset)
            consumed.append(
                ConsumedBatch(
                    topic: topic, partition: partition, records: batch.records,
                    nextOffset: nextOffset, highWatermark: Offset(message.highWatermark),
                    sizeBytes: batch.size))
        }
        // The message's `nextOffset` also skips trailing offsets whose records are gone.
        bounds[index].next = max(reached, Offset(message.nextOffset))
        return consumed
    }
}
