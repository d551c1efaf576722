// SPDX-License-Identifier: Apache-2.0

package import Bytes

/// A request to change topics.
///
/// ```
/// kind content
///  32  create: topic id, text name, list of replica sets, settings
///  33  add partitions: topic id, u32 first new partition, list of replica sets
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
/// The proposer checks names and values of settings: releases differ in the settings that they know,
/// and all servers must decide alike.
public enum TopicChange: Sendable, Equatable {
    /// Creates a topic with a partition for each replica set.
    case create(
        id: TopicID, name: String, partitions: [ReplicaSet], settings: [TopicOverride])
    /// Adds partitions from number `first` on; partitions that already exist are unchanged.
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
    /// its partitions that the proposer knows; needs ``ClusterState/epochLevel``.
    case delete(id: TopicID, lastTerm: UInt64)
    /// Like ``place(id:partition:assignment:_:)``, and the partition keeps the new number of voters
    /// until the topic's setting `replicas` is changed; needs ``ClusterState/settingsLevel``.
    case reassign(id: TopicID, partition: UInt32, assignment: UInt32, ReplicaSet)
}

extension TopicChange: ByteCodable {
    enum Kind: UInt8, ByteCodable {
        case create = 32
        case addPartitions = 33
        case place = 34
        case settle = 35
        case configure = 36
        case setDefaults = 37
        case delete = 38
        case reassign = 39
    }

    package init(_ reader: inout ByteReader) throws(ByteReader.Malformed) {
        switch try reader.read(Kind.self) {
        case .create:
            self = .create(
                id: try reader.read(), name: try reader.read(), partitions: try reader.read(),
                settings: try reader.readSettings())
        case .addPartitions:
            self = .addPartitions(
                id: try reader.read(), first: try reader.read(), partitions: try reader.read())
        case .place:
            self = .place(
                id: try reader.read(), partition: try reader.read(), assignment: try reader.read(),
                try reader.read())
        case .settle:
            self = .settle(
                id: try reader.read(), partition: try reader.read(), assignment: try reader.read())
        case .configure:
            self = .configure(
                id: try reader.read(), set: try reader.readSettings(), reset: try reader.read())
        case .setDefaults:
            self = .setDefaults(try reader.readSettings())
        case .delete:
            self = .delete(id: try reader.read(), lastTerm: try reader.read())
        case .reassign:
            self = .reassign(
                id: try reader.read(), partition: try reader.read(), assignment: try reader.read(),
                try reader.read())
        }
    }

    package func append(to bytes: inout [UInt8]) {
        switch self {
        case .create(let id, let name, let partitions, let settings):
            bytes.write(Kind.create)
            bytes.write(id)
            bytes.write(name)
            bytes.write(partitions)
            bytes.write(settings: settings)
        case .addPartitions(let id, let first, let partitions):
            bytes.write(Kind.addPartitions)
            bytes.write(id)
            bytes.write(first)
            bytes.write(partitions)
        case .place(let id, let partition, let assignment, let replicas):
            bytes.write(Kind.place)
            bytes.write(id)
            bytes.write(partition)
            bytes.write(assignment)
            bytes.write(replicas)
        case .settle(let id, let partition, let assignment):
            bytes.write(Kind.settle)
            bytes.write(id)
            bytes.write(partition)
            bytes.write(assignment)
        case .configure(let id, let settings, let names):
            bytes.write(Kind.configure)
            bytes.write(id)
            bytes.write(settings: settings)
            bytes.write(names)
        case .setDefaults(let settings):
            bytes.write(Kind.setDefaults)
            bytes.write(settings: settings)
        case .delete(let id, let lastTerm):
            bytes.write(Kind.delete)
            bytes.write(id)
            bytes.write(lastTerm)
        case .reassign(let id, let partition, let assignment, let replicas):
            bytes.write(Kind.reassign)
            bytes.write(id)
            bytes.write(partition)
            bytes.write(assignment)
            bytes.write(replicas)
        }
    }
}
