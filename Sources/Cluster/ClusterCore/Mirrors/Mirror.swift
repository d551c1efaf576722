// SPDX-License-Identifier: Apache-2.0

package import Bytes
package import Faults

/// The topics and groups that a cluster copies from one source.
package struct Mirror: Sendable, Equatable {
    /// The most patterns of topics, and the most patterns of groups.
    package static let patternsMax = 256
    /// The most bytes of a pattern, a name or a cluster id.
    package static let textSizeMax = 1024
    /// The most mirrors of a cluster.
    static let countMax = 64

    /// The name of the source in the servers' settings.
    package let name: String
    /// The source's cluster id.
    package let clusterID: String
    /// Names in which `*` stands for any characters; a leading `!` excludes the names that match.
    package var topics: [String]
    package var groups: [String]
    /// The time of the first records that a new partition copies, in milliseconds since 1970.
    ///
    /// It is `nil` to copy all records. Compacted topics ignore it.
    package var startTime: Int64?
    /// Whether a start time was replaced, so that some copies may still begin at it.
    var hadStartTime = false
    package internal(set) var isPaused = false

    package init(
        name: String, clusterID: String, topics: [String], groups: [String], startTime: Int64? = nil
    ) {
        self.name = name
        self.clusterID = clusterID
        self.topics = topics
        self.groups = groups
        self.startTime = startTime
    }

    /// Whether a start time, present or former, may have left out records.
    package var omitsOldRecords: Bool { startTime != nil || hadStartTime }

    /// Whether the mirror has an exclusion or a start time, which need feature level 15.
    package var isSelective: Bool {
        startTime != nil || (topics + groups).contains(where: Self.isExclusion)
    }

    /// Whether the mirror copies the topic with a name; internal topics are never copied.
    package func covers(topic: String) -> Bool {
        !topic.hasPrefix("__") && Self.matches(topic, anyOf: topics)
    }

    /// Whether some pattern selects a name, and none excludes it; their order does not matter.
    package static func matches(_ name: String, anyOf patterns: [String]) -> Bool {
        let matching = patterns.filter { matches(name, pattern: $0) }
        return !matching.isEmpty && !matching.contains(where: isExclusion)
    }

    /// Returns the patterns that select none of some names; exclusions are never among them.
    package static func unmatched(_ patterns: [String], among names: [String]) -> [String] {
        patterns.filter { pattern in
            !isExclusion(pattern) && !names.contains { matches($0, pattern: pattern) }
        }
    }

    private static func isExclusion(_ pattern: String) -> Bool {
        pattern.utf8.first == UInt8(ascii: "!")
    }

    /// A pattern without the `!` of an exclusion.
    private static func names(in pattern: String) -> String {
        isExclusion(pattern) ? String(decoding: pattern.utf8.dropFirst(), as: UTF8.self) : pattern
    }

    /// Whether a pattern or an exclusion matches a whole name, byte by byte.
    private static func matches(_ name: String, pattern: String) -> Bool {
        let bytes = Array(name.utf8)
        var parts = Array(names(in: pattern).utf8).split(
            separator: UInt8(ascii: "*"), omittingEmptySubsequences: false)[...]
        guard let first = parts.popFirst(), bytes.starts(with: first) else { return false }
        var rest = bytes.dropFirst(first.count)
        guard let last = parts.popLast() else { return rest.isEmpty }
        for part in parts where !part.isEmpty {
            guard let start = rest.indices.first(where: { rest[$0...].starts(with: part) })
            else { return false }
            rest = rest[(start + part.count)...]
        }
        return rest.suffix(last.count).elementsEqual(last)
    }

    /// Throws unless the texts are within their limits, and the patterns can match topics.
    package func check() throws(Fault) {
        try Self.check(name: name, topics: topics, groups: groups)
        try Self.checkSize(of: clusterID)
    }

    /// Checks the parts of a mirror that are known before its source has been asked for its id.
    package static func check(name: String, topics: [String], groups: [String]) throws(Fault) {
        guard !topics.isEmpty else {
            throw Fault(.invalidArgument, "a mirror needs at least one pattern of topics")
        }
        try Self.check(patterns: topics)
        try Self.check(patterns: groups)
        for pattern in topics {
            let example = String(names(in: pattern).map { $0 == "*" ? "a" : $0 })
            guard (try? TopicName.check(example)) == nil else { continue }
            throw Fault(
                .invalidArgument, "no topic can match \(TopicName.quoted(pattern))",
                hint: "A pattern is a name in which * stands for any characters.")
        }
        try checkSize(of: name)
    }

    private static func checkSize(of text: String) throws(Fault) {
        guard text.utf8.count <= textSizeMax else {
            throw Fault(.invalidArgument, "the name or the cluster id of the source is too long")
        }
    }

    package static func check(patterns: [String]) throws(Fault) {
        guard patterns.count <= patternsMax,
            patterns.allSatisfy({ (1...textSizeMax).contains($0.utf8.count) })
        else {
            throw Fault(
                .invalidArgument,
                "a mirror takes up to \(patternsMax) patterns of 1 to \(textSizeMax) bytes")
        }
        guard patterns.isEmpty || !patterns.allSatisfy(isExclusion) else {
            throw Fault(
                .invalidArgument, "nothing can match if all patterns exclude",
                hint: "Add the pattern * to select everything else.")
        }
    }
}

/// A text name, a text cluster id, two lists of texts, and u8 flags: 1 if the mirror is paused, 2 if
/// its i64 start time follows, 4 if it has had an earlier one.
extension Mirror: ByteCodable {
    private static let pausedFlag: UInt8 = 1
    private static let startFlag: UInt8 = 2
    private static let formerStartFlag: UInt8 = 4

    package init(_ reader: inout ByteReader) throws(ByteReader.Malformed) {
        name = try reader.read()
        clusterID = try reader.read()
        topics = try reader.read()
        groups = try reader.read()
        let flags: UInt8 = try reader.read()
        isPaused = flags & Self.pausedFlag != 0
        hadStartTime = flags & Self.formerStartFlag != 0
        guard flags & Self.startFlag != 0 else { return }
        let time: Int64 = try reader.read()
        guard time >= 0 else { throw ByteReader.Malformed() }
        startTime = time
    }

    package func append(to bytes: inout [UInt8]) {
        bytes.write(name)
        bytes.write(clusterID)
        bytes.write(topics)
        bytes.write(groups)
        var flags: UInt8 = isPaused ? Self.pausedFlag : 0
        if startTime != nil { flags |= Self.startFlag }
        if hadStartTime { flags |= Self.formerStartFlag }
        bytes.write(flags)
        if let startTime { bytes.write(startTime) }
    }
}
