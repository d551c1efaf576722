// SPDX-License-Identifier: Apache-2.0

package import Bytes

/// A mirrored topic that was deleted, and that its mirror is going to copy again.
///
/// Coordinators keep the positions of groups in such a topic until the new copy has inherited them.
/// Otherwise a group that has moved here would go back to its old position at the source.
package struct DeletedCopy: Sendable, Equatable {
    /// The most deleted copies of a cluster; a further one replaces the oldest.
    static let countMax = 4096

    package let id: TopicID
    package let name: String
    /// The name of the ``Mirror``.
    package let source: String
    /// The topic's id at the source; `nil` before Kafka 2.8.
    let sourceID: UInt128?
    /// The partitions with records that the source has lost.
    package let divergedPartitions: [UInt32]

    /// Whether a topic copies the same topic of the source, and has not been promoted.
    func hasSameOriginal(as topic: ClusterState.Topic) -> Bool {
        topic.isMirror && topic.mirror?.source == source && topic.mirror?.sourceID == sourceID
    }
}

/// A topic id, a text name, a text source, an optional u128 id and a list of u32 partitions.
extension DeletedCopy: ByteCodable {
    package init(_ reader: inout ByteReader) throws(ByteReader.Malformed) {
        id = try reader.read()
        name = try reader.read()
        source = try reader.read()
        sourceID = try reader.read()
        divergedPartitions = try reader.read()
    }

    package func append(to bytes: inout [UInt8]) {
        bytes.write(id)
        bytes.write(name)
        bytes.write(source)
        bytes.write(sourceID)
        bytes.write(divergedPartitions)
    }
}

extension ClusterState {
    /// Returns what to keep of a topic that is deleted; `nil` if no new copy can continue it.
    package func deletedCopy(of topic: Topic) -> DeletedCopy? {
        guard let mirrored = topic.mirror, mirrored.phase == .copying,
            // A stop of all partitions means that the source has recreated the topic.
            mirrored.stops.allSatisfy({ $0.partition != nil })
        else { return nil }
        let copy = DeletedCopy(
            id: topic.id, name: topic.name, source: mirrored.source, sourceID: mirrored.sourceID,
            divergedPartitions: mirrored.stops.filter { $0.kind == .diverged }
                .compactMap(\.partition))
        return canBeInherited(copy) ? copy : nil
    }

    /// The oldest deleted copy whose positions a topic has yet to inherit, if any.
    package func predecessor(of topic: Topic) -> DeletedCopy? {
        deletedCopies.first { $0.name == topic.name && $0.id != topic.id }
    }

    mutating func retainPositions(in id: TopicID) {
        guard let copy = topic(id: id).flatMap(deletedCopy) else { return }
        deletedCopies.removeAll { $0.id == id }
        deletedCopies = Array(deletedCopies.suffix(DeletedCopy.countMax - 1)) + [copy]
    }

    /// Drops the deleted copies whose mirror has given them up, or whose name another topic has.
    mutating func dropObsoleteCopies() {
        guard !deletedCopies.isEmpty else { return }
        deletedCopies = deletedCopies.filter(canBeInherited)
    }

    private func canBeInherited(_ copy: DeletedCopy) -> Bool {
        if let topic = topic(copy.name) { return copy.hasSameOriginal(as: topic) }
        return mirrors.contains { $0.name == copy.source && $0.covers(topic: copy.name) }
    }
}
