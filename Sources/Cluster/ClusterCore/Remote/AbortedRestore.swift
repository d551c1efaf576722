// SPDX-License-Identifier: Apache-2.0

package import Bytes

/// The leftovers of aborted restores: folders of topics that do not exist in the cluster.
package struct AbortedRestore: Sendable, Equatable {
    /// Ascending.
    private(set) var topics: [TopicID] = []
    /// The highest assignment of the aborted seeds; later restores use higher assignments.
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
}

/// A u32 assignment and a list of topic ids.
extension AbortedRestore: ByteCodable {
    package init(_ reader: inout ByteReader) throws(ByteReader.Malformed) {
        assignment = try reader.read()
        topics = try reader.read()
    }

    package func append(to bytes: inout [UInt8]) {
        bytes.write(assignment)
        bytes.write(topics)
    }
}
