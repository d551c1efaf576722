// SPDX-License-Identifier: Apache-2.0

internal import Bytes

/// The leftovers of aborted restores: folders of topics that the cluster has not got.
package struct AbortedRestore: Sendable, Equatable {
    /// Ascending.
    private(set) var topics: [TopicID] = []
    /// The highest assignment of their seeds; later restores have higher ones.
    private(set) var assignment: UInt32 = 0

    init() {}

    /// Whether an aborted restore has built the folder of a topic and an assignment.
    package func hasBuilt(_ topic: TopicID, assignment: UInt32) -> Bool {
        assignment <= self.assignment && topics.contains(topic)
    }

    mutating func add(_ seeds: [Restoration.Seed]) {
        topics = Set(topics + seeds.map(\.log.topic)).sorted()
        assignment = seeds.map(\.assignment).reduce(assignment, max)
    }

    /// Reads: u32 assignment, list of topic ids.
    init(_ reader: inout ByteReader) throws(ByteReader.Malformed) {
        assignment = try reader.integer()
        topics = try reader.list { reader throws(ByteReader.Malformed) in try reader.topicID() }
    }

    func append(to bytes: inout [UInt8]) {
        bytes.appendBigEndian(assignment)
        bytes.appendList(topics) { $1.appendID($0) }
    }
}
