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
    /// Names in which `*` stands for any characters.
    package var topics: [String]
    package var groups: [String]
    package internal(set) var isPaused = false

    package init(name: String, clusterID: String, topics: [String], groups: [String]) {
        self.name = name
        self.clusterID = clusterID
        self.topics = topics
        self.groups = groups
    }

    /// Whether the mirror copies the topic with a name; internal topics are never copied.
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
            guard (try? TopicName.check(String(pattern.map { $0 == "*" ? "a" : $0 }))) == nil
            else { continue }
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
    }
}

/// A text name, a text cluster id, two lists of texts, and u8 1 if the mirror is paused.
extension Mirror: ByteCodable {
    package init(_ reader: inout ByteReader) throws(ByteReader.Malformed) {
        name = try reader.read()
        clusterID = try reader.read()
        topics = try reader.read()
        groups = try reader.read()
        isPaused = try reader.read()
    }

    package func append(to bytes: inout [UInt8]) {
        bytes.write(name)
        bytes.write(clusterID)
        bytes.write(topics)
        bytes.write(groups)
        bytes.write(isPaused)
    }
}
