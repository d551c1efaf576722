// SPDX-License-Identifier: Apache-2.0

internal import LogAPI

/// The matches of one search request, and the decision when to stop.
struct SearchProgress: Sendable {
    /// The bytes of records after which a request ends.
    static let scannedSizeMax = 64 << 20

    /// A record with the result of its test.
    struct Candidate: Sendable {
        /// The size of the record and of its decoded forms, in bytes.
        var size: Int
        var isMatch: Bool
        /// Whether the record names a schema, and was searched as bytes.
        var isUndecoded: Bool
    }

    private let limit: Int
    private let matchedSizeMax: Int
    /// The place of the next record; `nil` after the last partition.
    private(set) var cursor: SearchRequest.Cursor?
    /// The matches, in one page for each partition that has any.
    private(set) var pages: [Cordwood_V1_ConsumeResponse] = []
    private(set) var matchedSize = 0
    private(set) var scannedCount = 0
    private(set) var undecodedCount = 0
    private var matchCount = 0
    private var scannedSize = 0

    /// - Parameter matchedSizeMax: The bytes of matches after which the request ends.
    init(from cursor: SearchRequest.Cursor, limit: Int, matchedSizeMax: Int) {
        self.cursor = cursor
        self.limit = limit
        self.matchedSizeMax = matchedSizeMax
    }

    /// Whether the request has reached one of its bounds.
    var isFull: Bool {
        matchCount >= limit || matchedSize >= matchedSizeMax || scannedSize >= Self.scannedSizeMax
    }

    /// Takes the records of a message, each with its candidate, until a bound is reached.
    mutating func take(_ message: Cordwood_V1_ConsumeResponse, _ candidates: [Candidate]) {
        precondition(candidates.count == message.records.count, "each record has a candidate")
        for (record, candidate) in zip(message.records, candidates) {
            guard !isFull else {
                cursor?.offset = record.offset
                return
            }
            scannedCount += 1
            scannedSize += candidate.size
            if candidate.isUndecoded { undecodedCount += 1 }
            if candidate.isMatch { add(record, size: candidate.size, of: message) }
        }
        cursor?.offset = message.nextOffset
    }

    /// Moves to the next partition, unless the current one is the last.
    mutating func endPartition(last: Int32) {
        cursor = cursor.flatMap { $0.partition < last ? .init(partition: $0.partition + 1) : nil }
    }

    private mutating func add(
        _ record: Cordwood_V1_Record, size: Int, of message: Cordwood_V1_ConsumeResponse
    ) {
        if pages.last?.partition.partition != message.partition.partition {
            var page = message
            page.records = []
            pages.append(page)
        }
        pages[pages.count - 1].records.append(record)
        pages[pages.count - 1].nextOffset = record.offset + 1
        matchCount += 1
        matchedSize += size
    }
}
