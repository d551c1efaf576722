// SPDX-License-Identifier: Apache-2.0

internal import Bytes
internal import ClusterCore
internal import Completions
internal import GroupCore
internal import Records

/// Asks a server to connect to a source cluster and to return that cluster's id.
///
/// The request is the source's name, as a string. The response is the cluster id, as a string.
struct ProbeSourceCall: PeerCall {
    struct Response: ByteCodable { var clusterID: String }

    static let kind = PeerCallKind.mirrorProbe
    static let timeout = Duration.seconds(20)

    var source: String
}

extension ProbeSourceCall {
    init(_ reader: inout ByteReader) throws(ByteReader.Malformed) {
        source = try reader.read()
    }

    func append(to bytes: inout [UInt8]) { bytes.write(source) }
}

extension ProbeSourceCall.Response {
    init(_ reader: inout ByteReader) throws(ByteReader.Malformed) {
        clusterID = try reader.read()
    }

    func append(to bytes: inout [UInt8]) { bytes.write(clusterID.shortened) }
}

/// Asks the controller to read a source's topics or committed offsets now.
///
/// The request's fields are, in order:
/// - the mirror's name (string)
/// - whether to read the topics and their settings (u8, 1 for yes)
/// - the patterns of the consumer groups whose offsets are imported (list of strings)
/// - the topics whose offsets are imported (list of topic ids; empty for all topics)
/// - the ``ConflictPolicy`` (u8), unless it is `report`
struct RefreshMirrorCall: PeerCall {
    /// The committed offsets that were read from the source.
    ///
    /// The list is empty if the request was limited to certain topics.
    struct Response: ByteCodable { var groups: [GroupOffsets] }

    static let kind = PeerCallKind.mirrorRefresh
    static let timeout = Duration.seconds(45)

    var mirror: String
    var readsTopics: Bool
    /// The patterns of the consumer groups whose offsets are imported.
    var groups: [String] = []
    /// The topics whose offsets are imported; all topics if empty.
    var topics: [TopicID] = []
    var policy = ConflictPolicy.report
}

extension RefreshMirrorCall {
    init(_ reader: inout ByteReader) throws(ByteReader.Malformed) {
        mirror = try reader.read()
        readsTopics = try reader.read()
        groups = try reader.read()
        topics = try reader.read()
        if !reader.isAtEnd { policy = try reader.read() }
    }

    func append(to bytes: inout [UInt8]) {
        bytes.write(mirror)
        bytes.write(readsTopics)
        bytes.write(groups)
        bytes.write(topics)
        if policy != .report { bytes.write(policy) }
    }
}

extension RefreshMirrorCall.Response {
    init(_ reader: inout ByteReader) throws(ByteReader.Malformed) {
        groups = try reader.read()
    }

    func append(to bytes: inout [UInt8]) { bytes.write(groups) }
}

/// The committed offsets of one consumer group.
///
/// It is encoded as the group id (string) and a list of entries. An entry's fields are, in order:
/// - the topic id
/// - the partition (i32)
/// - the committed offset (i64)
/// - the offset's metadata (string)
/// - the error code (i16; 0 for no error)
struct GroupOffsets: Sendable {
    struct Entry: Sendable, Equatable {
        var topic: TopicID
        var partition: Int32
        var offset: Offset
        var metadata: String
        /// In a response, the reason why the coordinator has not stored the offset.
        var error: GroupError?
    }

    var group: String
    var entries: [Entry]
}

extension GroupOffsets: ByteCodable {
    init(_ reader: inout ByteReader) throws(ByteReader.Malformed) {
        group = try reader.read()
        entries = try reader.read()
    }

    func append(to bytes: inout [UInt8]) {
        bytes.write(group)
        bytes.write(entries)
    }
}

extension GroupOffsets.Entry: ByteCodable {
    init(_ reader: inout ByteReader) throws(ByteReader.Malformed) {
        topic = try reader.read()
        partition = try reader.read()
        // A source may have committed a negative offset.
        offset = Offset(try reader.read(Int64.self))
        metadata = try reader.read()
        error = GroupError(rawValue: try reader.read())
    }

    func append(to bytes: inout [UInt8]) {
        bytes.write(topic)
        bytes.write(partition)
        bytes.write(offset)
        bytes.write(metadata)
        bytes.write(error?.rawValue ?? 0)
    }
}

/// Asks a group coordinator to store the committed offsets that were read from a source.
///
/// The request's fields are, in order:
/// - the coordinator's partition of the internal topic for consumer groups (u8)
/// - the import's sequence number (u64)
/// - the offsets (list of ``GroupOffsets``)
/// - from feature level 15 on: whether the groups are share groups (u8, 1 for yes), the
///   ``ConflictPolicy`` (u8), and the topics that it applies to (list of topic ids)
///
/// The response repeats the offsets, each with its error code.
struct ImportOffsetsCall: PeerCall {
    typealias Response = RefreshMirrorCall.Response

    /// The part of the request that needs feature level 15; with it, imports record origins.
    struct Options: Sendable {
        var isShare: Bool
        var policy: ConflictPolicy
        /// The topics in which the policy also applies to the offsets that the source lacks.
        var topics: [TopicID]
    }

    static let kind = PeerCallKind.importOffsets
    static let timeout = Duration.seconds(10)

    /// The partition of the internal groups topic whose coordinator gets the call.
    var groupsPartition: Int
    /// The import's sequence number, by which a coordinator rejects an outdated import.
    var round: UInt64
    var groups: [GroupOffsets]
    var options: Options?
}

extension ImportOffsetsCall {
    init(_ reader: inout ByteReader) throws(ByteReader.Malformed) {
        groupsPartition = Int(try reader.read(UInt8.self))
        round = try reader.read()
        groups = try reader.read()
        guard round > 0 else { throw ByteReader.Malformed() }
        guard !reader.isAtEnd else { return }
        options = Options(
            isShare: try reader.read(), policy: try reader.read(), topics: try reader.read())
    }

    func append(to bytes: inout [UInt8]) {
        bytes.write(UInt8(groupsPartition))
        bytes.write(round)
        bytes.write(groups)
        guard let options else { return }
        bytes.write(options.isShare)
        bytes.write(options.policy)
        bytes.write(options.topics)
    }
}

/// Asks a group coordinator to confirm that it imports no more committed offsets of a topic.
///
/// The request's fields are, in order:
/// - the coordinator's partition of the internal topic for consumer groups (u8)
/// - the topic id
struct EndImportsCall: PeerCall {
    /// For each partition, the highest offset that was imported for any of the coordinator's
    /// groups.
    ///
    /// It is encoded as a list of i64.
    struct Response: ByteCodable { var offsets: [Int64] }

    static let kind = PeerCallKind.endImports
    static let timeout = Duration.seconds(10)

    /// The partition of the internal groups topic whose coordinator gets the call.
    var groupsPartition: Int
    var topic: TopicID
}

extension EndImportsCall {
    init(_ reader: inout ByteReader) throws(ByteReader.Malformed) {
        groupsPartition = Int(try reader.read(UInt8.self))
        topic = try reader.read()
    }

    func append(to bytes: inout [UInt8]) {
        bytes.write(UInt8(groupsPartition))
        bytes.write(topic)
    }
}

extension EndImportsCall.Response {
    init(_ reader: inout ByteReader) throws(ByteReader.Malformed) {
        offsets = try reader.readMirrorOffsets()
    }

    func append(to bytes: inout [UInt8]) { bytes.write(offsets) }
}
