// SPDX-License-Identifier: Apache-2.0

internal import Bytes
package import Faults

/// The topics and groups that a cluster copies from one source.
package struct Mirror: Sendable, Equatable {
    /// The most patterns of one kind, and the most bytes of a pattern or of a cluster id.
    package static let (patternsMax, textSizeMax) = (256, 1024)
    /// The most mirrors of a cluster.
    static let countMax = 64

    /// The name of the source in the servers' settings.
    package let name: String
    /// The source's cluster id.
    package let clusterID: String
    /// Names in which `*` stands for any characters.
    package var topics: [String]
    package var groups: [String]
    package internal(set) var isPaused = false

    package init(name: String, clusterID: String, topics: [String], groups: [String]) {
        (self.name, self.clusterID, self.topics, self.groups) = (name, clusterID, topics, groups)
    }

    /// Whether the mirror copies the topic with a name; never the internal ones of either cluster.
    package func covers(topic: String) -> Bool {
        !topic.hasPrefix("__") && Self.matches(topic, anyOf: topics)
    }

    /// Whether a pattern matches a whole name, byte by byte.
    package static func matches(_ name: String, anyOf patterns: [String]) -> Bool {
        let bytes = Array(name.utf8)
        return patterns.contains { pattern in
            var parts = Array(pattern.utf8).split(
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
    }

    /// Throws unless the patterns are within their limits, and can match topics.
    package func check() throws(Fault) {
        guard !topics.isEmpty else {
            throw Fault(.invalidArgument, "a mirror needs at least one pattern of topics")
        }
        try Self.check(patterns: topics)
        try Self.check(patterns: groups)
        for pattern in topics {
            guard (try? TopicName.check(String(pattern.map { $0 == "*" ? "a" : $0 }))) == nil
            else { continue }
            throw Fault(
                .invalidArgument, "no topic can match \(TopicName.quoted(pattern))",
                hint: "A pattern is a name in which * stands for any characters.")
        }
        guard max(name.utf8.count, clusterID.utf8.count) <= Self.textSizeMax else {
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
    }
}

extension Mirror {
    /// Reads a text name, a text cluster id, two lists of texts, and u8 1 if the mirror is paused.
    init(_ reader: inout ByteReader) throws(ByteReader.Malformed) {
        self.init(
            name: try reader.text(), clusterID: try reader.text(), topics: try reader.texts(),
            groups: try reader.texts())
        isPaused = try reader.flag()
    }

    func append(to bytes: inout [UInt8]) {
        bytes.appendText(name)
        bytes.appendText(clusterID)
        for patterns in [topics, groups] { bytes.appendList(patterns) { $1.appendText($0) } }
        bytes.append(isPaused ? 1 : 0)
    }
}
