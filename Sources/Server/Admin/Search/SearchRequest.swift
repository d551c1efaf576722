// SPDX-License-Identifier: Apache-2.0

internal import Faults
internal import LogAPI

/// The parameters of a search.
struct SearchRequest: Sendable {
    /// The place at which a search continues, written as `3=1200`.
    struct Cursor: Sendable, Equatable, CustomStringConvertible {
        var partition: Int32
        /// `nil` if the search has not read the partition yet.
        var offset: Int64?

        var description: String { offset.map { "\(partition)=\($0)" } ?? "\(partition)" }
    }

    static let parameters = [
        "text", "by", "name", "match", "partition", "offset", "timestamp_ms", "limit", "from",
    ]
    private static let textSizeMax = 1024
    private static let limitMax: Int64 = 1000
    private static let limitDefault: Int64 = 100

    let topic: String
    let filter: RecordFilter
    /// The only partition to search; `nil` for all.
    let partition: Int32?
    /// The start in each partition.
    let start: Cordwood_V1_StartPosition.OneOf_Start
    /// The maximum number of matches.
    let limit: Int
    let cursor: Cursor

    init(topic: String, _ query: Query) throws(Fault) {
        self.topic = topic
        filter = try Self.filter(in: query)
        let partition = try query.number("partition").map { Int32(clamping: $0) }
        self.partition = partition
        if let offset = try query.number("offset") {
            start = .offset(offset)
        } else if let time = try query.number("timestamp_ms") {
            start = .timestampMs(time)
        } else {
            start = .earliest(.init())
        }
        let limit = try query.number("limit") ?? Self.limitDefault
        guard (1...Self.limitMax).contains(limit) else {
            throw Fault(
                .invalidArgument, "limit must be between 1 and \(Self.limitMax), not \(limit)")
        }
        self.limit = Int(limit)
        cursor = try query.text("from").map(Self.cursor) ?? Cursor(partition: partition ?? 0)
        guard cursor.partition == partition ?? cursor.partition else {
            throw Fault(.invalidArgument, "from and partition name different partitions")
        }
    }

    private static func filter(in query: Query) throws(Fault) -> RecordFilter {
        let text = query.text("text") ?? ""
        let name = query.text("name") ?? ""
        guard max(text.utf8.count, name.utf8.count) <= textSizeMax else {
            throw Fault(.invalidArgument, "text and name are limited to \(textSizeMax) bytes each")
        }
        guard let scope = RecordFilter.Scope(rawValue: query.text("by") ?? "all") else {
            throw Fault(.invalidArgument, "by must be all, key, header or json")
        }
        guard name.isEmpty || scope == .header || scope == .json else {
            throw Fault(.invalidArgument, "name requires by=header or by=json")
        }
        guard let comparison = TextPattern.Comparison(rawValue: query.text("match") ?? "contains")
        else { throw Fault(.invalidArgument, "match must be contains or equals") }
        return RecordFilter(scope: scope, name: name, pattern: TextPattern(text, comparison))
    }

    private static func cursor(_ text: String) throws(Fault) -> Cursor {
        let fields = text.split(separator: "=", maxSplits: 1, omittingEmptySubsequences: false)
        let offset = fields.dropFirst().first.flatMap { Int64($0) }
        guard let partition = Int32(fields[0]), fields.count == 1 || offset != nil else {
            throw Fault(.invalidArgument, "from must be the member 'next' of an earlier response")
        }
        return Cursor(partition: partition, offset: offset)
    }
}
