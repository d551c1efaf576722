// SPDX-License-Identifier: Apache-2.0

internal import Bytes
internal import ClusterCore
internal import Completions
internal import GroupCore
internal import Records

/// Asks a group coordinator for the positions that groups have in mirrored topics.
///
/// The request's fields are, in order:
/// - the coordinator's partition of the internal topic for consumer groups (u8)
/// - the groups' ids (list of strings)
/// - the topics (list of topic ids)
/// - optionally a u8 1, which asks for the use of each position. Earlier builds refuse it.
struct MirrorPositionsCall: PeerCall {
    /// The groups in the request's order, as a list.
    ///
    /// If the request asks for it, the use of each position follows in the same order: a u8 (1 if
    /// members read the topic) and the i64 time of the commit.
    struct Response: ByteCodable {
        var groups: [StoredGroup]
        var statesUse: Bool
    }

    static let kind = PeerCallKind.mirrorPositions
    static let timeout = Duration.seconds(10)

    var groupsPartition: Int
    var groups: [String]
    var topics: [TopicID]
    var asksForUse = true
}

extension MirrorPositionsCall {
    init(_ reader: inout ByteReader) throws(ByteReader.Malformed) {
        groupsPartition = Int(try reader.read(UInt8.self))
        groups = try reader.read()
        topics = try reader.read()
        asksForUse = reader.isAtEnd ? false : try reader.read(Bool.self)
    }

    func append(to bytes: inout [UInt8]) {
        bytes.write(UInt8(groupsPartition))
        bytes.write(groups)
        bytes.write(topics)
        if asksForUse { bytes.write(true) }
    }
}

extension MirrorPositionsCall.Response {
    init(_ reader: inout ByteReader) throws(ByteReader.Malformed) {
        groups = try reader.read()
        statesUse = !reader.isAtEnd
        guard statesUse else { return }
        for group in groups.indices {
            for index in groups[group].positions.indices {
                groups[group].positions[index].hasMembers = try reader.read()
                groups[group].positions[index].commitTime = Timestamp(rawValue: try reader.read())
            }
        }
    }

    func append(to bytes: inout [UInt8]) {
        bytes.write(groups)
        guard statesUse else { return }
        for position in groups.flatMap(\.positions) {
            bytes.write(position.hasMembers)
            bytes.write((position.commitTime ?? Timestamp.none).rawValue)
        }
    }
}

/// A group in this cluster, encoded as an optional u8 (1 for a share group) and a list of positions.
struct StoredGroup: Sendable, Equatable {
    /// `nil` if the group does not exist.
    var isShare: Bool?
    var positions: [StoredPosition] = []
}

extension StoredGroup: ByteCodable {
    init(_ reader: inout ByteReader) throws(ByteReader.Malformed) {
        isShare = try reader.read()
        positions = try reader.read()
    }

    func append(to bytes: inout [UInt8]) {
        bytes.write(isShare)
        bytes.write(positions)
    }
}

/// A committed offset or a share group's start offset in this cluster.
///
/// It is encoded as a topic id, an i32 partition, an i64 offset, a u8 (1 if it is held) and an
/// optional origin. ``MirrorPositionsCall/Response`` encodes the other fields.
struct StoredPosition: Sendable, Equatable {
    var topic: TopicID
    var partition: Int32
    var offset: Offset
    /// Whether imports leave the offset alone: a client has stored it, or members read the topic.
    var isHeld: Bool
    var origin: MirrorOrigin?
    /// Whether members of the group are known to read the topic in this cluster.
    var hasMembers = false
    /// When the offset was stored, which never changes in a share group; `nil` from an earlier build.
    var commitTime: Timestamp?
}

extension StoredPosition: ByteCodable {
    init(_ reader: inout ByteReader) throws(ByteReader.Malformed) {
        topic = try reader.read()
        partition = try reader.read()
        // A client may have committed a negative offset.
        offset = Offset(try reader.read(Int64.self))
        isHeld = try reader.read()
        origin = try reader.read()
    }

    func append(to bytes: inout [UInt8]) {
        bytes.write(topic)
        bytes.write(partition)
        bytes.write(offset)
        bytes.write(isHeld)
        bytes.write(origin)
    }
}

/// Asks a group coordinator to pass all positions in a deleted copy of a topic to the new copy.
///
/// The request's fields are, in order:
/// - the coordinator's partition of the internal topic for consumer groups (u8)
/// - the id of the deleted topic
struct InheritPositionsCall: PeerCall {
    static let kind = PeerCallKind.inheritPositions
    static let timeout = Duration.seconds(10)

    var groupsPartition: Int
    var deleted: TopicID
}

extension InheritPositionsCall {
    init(_ reader: inout ByteReader) throws(ByteReader.Malformed) {
        groupsPartition = Int(try reader.read(UInt8.self))
        deleted = try reader.read()
    }

    func append(to bytes: inout [UInt8]) {
        bytes.write(UInt8(groupsPartition))
        bytes.write(deleted)
    }
}
