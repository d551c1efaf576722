// SPDX-License-Identifier: Apache-2.0

internal import Bytes

/// A request to change topics.
///
/// ```
/// kind content
///  32  create: topic id, text name, list of replica sets, settings
///  33  add partitions: topic id, u32 number of the first, list of replica sets
///  34  place: topic id, u32 partition, u32 present assignment number, replica set
///  35  settle: topic id, u32 partition, u32 assignment number
///  36  configure: topic id, settings to set, u32 count and as many names to reset
///  37  set the defaults: settings
///  38  delete: topic id, u64 highest term of its partitions
///  39  reassign: as 34
///
/// replica set: list of u32 voters, list of u32 learners
/// ```
///
/// The asker checks names and values of settings: releases differ in the settings that they know,
/// and all servers must decide alike.
public enum TopicChange: Sendable, Equatable {
    /// Creates a topic with a partition for each replica set.
    case create(
        id: TopicID, name: String, partitions: [ReplicaSet], settings: [TopicOverride])
    /// Adds partitions from number `first` on; those that exist meanwhile stay as they are.
    case addPartitions(id: TopicID, first: UInt32, partitions: [ReplicaSet])
    /// Changes where a partition belongs, if its assignment number is still `assignment`.
    case place(id: TopicID, partition: UInt32, assignment: UInt32, ReplicaSet)
    /// Records that the partition's group has committed the members of this assignment, so that
    /// other servers may remove their replicas.
    case settle(id: TopicID, partition: UInt32, assignment: UInt32)
    /// Sets and resets some settings of a topic and keeps the others.
    case configure(id: TopicID, set: [TopicOverride], reset: [String])
    /// Replaces the defaults of all topics.
    case setDefaults([TopicOverride])
    /// Deletes a topic and raises ``ClusterState/termFloor`` above `lastTerm`, the highest term of
    /// its partitions that the asker knows; needs ``ClusterState/epochLevel``.
    case delete(id: TopicID, lastTerm: UInt64)
    /// Like ``place(id:partition:assignment:_:)``, and the partition keeps the new number of voters
    /// until the topic's setting `replicas` is changed; needs ``ClusterState/settingsLevel``.
    case reassign(id: TopicID, partition: UInt32, assignment: UInt32, ReplicaSet)

    static let kinds: ClosedRange<UInt8> = 32...39

    func append(to bytes: inout [UInt8]) {
        switch self {
        case .create(let id, let name, let partitions, let settings):
            bytes.append(32)
            bytes.appendID(id)
            bytes.appendText(name)
            bytes.appendList(partitions) { $0.append(to: &$1) }
            bytes.appendSettings(settings)
        case .addPartitions(let id, let first, let partitions):
            bytes.append(33)
            bytes.appendID(id)
            bytes.appendBigEndian(first)
            bytes.appendList(partitions) { $0.append(to: &$1) }
        case .place(let id, let partition, let assignment, let replicas),
            .reassign(let id, let partition, let assignment, let replicas):
            if case .place = self { bytes.append(34) } else { bytes.append(39) }
            bytes.appendID(id)
            bytes.appendBigEndian(partition)
            bytes.appendBigEndian(assignment)
            replicas.append(to: &bytes)
        case .settle(let id, let partition, let assignment):
            bytes.append(35)
            bytes.appendID(id)
            bytes.appendBigEndian(partition)
            bytes.appendBigEndian(assignment)
        case .configure(let id, let changes, let names):
            bytes.append(36)
            bytes.appendID(id)
            bytes.appendSettings(changes)
            bytes.appendList(names) { $1.appendText($0) }
        case .setDefaults(let settings):
            bytes.append(37)
            bytes.appendSettings(settings)
        case .delete(let id, let lastTerm):
            bytes.append(38)
            bytes.appendID(id)
            bytes.appendBigEndian(lastTerm)
        }
    }

    init(kind: UInt8, _ reader: inout ByteReader) throws(ByteReader.Malformed) {
        switch kind {
        case 32:
            self = .create(
                id: try reader.topicID(), name: try reader.text(),
                partitions: try reader.replicaSets(), settings: try reader.settings())
        case 33:
            self = .addPartitions(
                id: try reader.topicID(), first: try reader.integer(),
                partitions: try reader.replicaSets())
        case 34:
            self = .place(
                id: try reader.topicID(), partition: try reader.integer(),
                assignment: try reader.integer(), try ReplicaSet(&reader))
        case 35:
            self = .settle(
                id: try reader.topicID(), partition: try reader.integer(),
                assignment: try reader.integer())
        case 36:
            self = .configure(
                id: try reader.topicID(), set: try reader.settings(),
                reset: try reader.list { reader throws(ByteReader.Malformed) in
                    try reader.text()
                })
        case 37: self = .setDefaults(try reader.settings())
        case 38: self = .delete(id: try reader.topicID(), lastTerm: try reader.integer())
        case 39:
            self = .reassign(
                id: try reader.topicID(), partition: try reader.integer(),
                assignment: try reader.integer(), try ReplicaSet(&reader))
        default: throw ByteReader.Malformed()
        }
    }
}

extension ReplicaSet {
    func append(to bytes: inout [UInt8]) {
        bytes.appendList(voters) { $1.appendBigEndian($0) }
        bytes.appendList(learners) { $1.appendBigEndian($0) }
    }

    init(_ reader: inout ByteReader) throws(ByteReader.Malformed) {
        self.init(voters: try reader.servers(), learners: try reader.servers())
    }
}

extension ByteReader {
    fileprivate mutating func replicaSets() throws(Malformed) -> [ReplicaSet] {
        try list { reader throws(Malformed) in try ReplicaSet(&reader) }
    }
}
