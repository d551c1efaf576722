// SPDX-License-Identifier: Apache-2.0

internal import Bytes
internal import Records

/// The offsets of a log's aborted transactions, in the order of their markers; 24 bytes each.
///
/// Snapshots share the value with the log, so the ranges lie in chunks: an addition copies only the last.
struct AbortedRanges: Sendable, Equatable {
    /// The batches of a producer from `first` up to but excluding `end`.
    struct Range: Sendable, Equatable {
        var producerID: Int64
        var first: Offset
        var end: Offset
    }

    private struct Chunk: Sendable, Equatable {
        var ranges: [Range]
        /// The lowest first offset and the highest end of the ranges.
        var first: Offset
        var end: Offset
    }

    private static let chunkCountMax = 256
    private var chunks: [Chunk] = []

    var isEmpty: Bool { chunks.isEmpty }
    var count: Int { chunks.reduce(0) { $0 + $1.ranges.count } }
    var all: some Sequence<Range> { chunks.lazy.flatMap(\.ranges) }
    /// The end of the last range; 0 without any.
    var end: Offset { chunks.last?.end ?? .zero }

    mutating func append(_ range: Range) {
        precondition(range.end >= end, "a marker at \(range.end) follows one at \(end)")
        guard let last = chunks.indices.last, chunks[last].ranges.count < Self.chunkCountMax else {
            return chunks.append(Chunk(ranges: [range], first: range.first, end: range.end))
        }
        chunks[last].ranges.append(range)
        (chunks[last].first, chunks[last].end) = (min(chunks[last].first, range.first), range.end)
    }

    /// Adds ranges in any order; of two for one transaction, the one that begins earlier counts.
    mutating func merge(_ others: [Range]) {
        guard !others.isEmpty else { return }
        let sorted = (Array(all) + others).sorted {
            ($0.end, $0.producerID, $0.first) < ($1.end, $1.producerID, $1.first)
        }
        chunks = []
        var last: Range?
        for range in sorted where range.end != last?.end || range.producerID != last?.producerID {
            append(range)
            last = range
        }
    }

    /// Removes the ranges that end at or before an offset.
    mutating func removeAll(before offset: Offset) {
        guard let first = chunks.first?.ranges.first, first.end <= offset else { return }
        chunks.removeFirst(chunks.partitionPoint { $0.end <= offset })
        if !chunks.isEmpty { chunks[0].ranges.removeAll { $0.end <= offset } }
    }

    func contains(_ offset: Offset, of producerID: Int64) -> Bool {
        lookup(from: offset, to: offset.advanced(by: 1)).ranges[producerID] != nil
    }

    /// The ranges that overlap some offsets.
    func lookup(from start: Offset, to end: Offset) -> Lookup {
        var lookup = Lookup()
        for chunk in chunks[chunks.partitionPoint { $0.end <= start }...] where chunk.first < end {
            for range in chunk.ranges where range.first < end && range.end > start {
                lookup.ranges[range.producerID, default: []].append(range)
            }
        }
        return lookup
    }

    /// Ranges by producer.
    struct Lookup {
        /// Never iterated, since its order is not deterministic.
        fileprivate var ranges: [Int64: [Range]] = [:]

        /// Whether a batch has records of an aborted transaction.
        func contains(_ header: BatchHeader) -> Bool {
            guard header.attributes.isTransactional, !header.attributes.isControl,
                let ranges = ranges[header.producerID]
            else { return false }
            // The transactions of one producer do not overlap.
            let index = ranges.partitionPoint { $0.end <= header.baseOffset }
            return index < ranges.count && ranges[index].first <= header.baseOffset
        }
    }
}
