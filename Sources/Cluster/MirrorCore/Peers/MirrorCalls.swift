// SPDX-License-Identifier: Apache-2.0

internal import Bytes
internal import ClusterCore
internal import Completions
internal import GroupCore
internal import Records

/// Asks a server to connect to a source and to return the source's cluster id.
///
/// Request: text source. Response: text cluster id.
struct ProbeCall: PeerCall {
    struct Response: PeerPayload { var clusterID: String }

    static let kind = PeerCallKind.mirrorProbe
    static let timeout = Duration.seconds(20)

    var source: String
}

extension ProbeCall {
    init(_ reader: inout ByteReader) throws(ByteReader.Malformed) { source = try reader.text() }
    func append(to bytes: inout [UInt8]) { bytes.appendText(source) }
}

extension ProbeCall.Response {
    init(_ reader: inout ByteReader) throws(ByteReader.Malformed) { clusterID = try reader.text() }
    func append(to bytes: inout [UInt8]) { bytes.appendText(clusterID.shortened) }
}

/// Asks the controller to read a source's topics or committed offsets now.
///
/// Request: text mirror, u8 1 to read topics and settings, a list of patterns of the groups to import,
/// and a list of topic ids. An empty list of ids imports the offsets of all topics.
struct RefreshCall: PeerCall {
    /// The offsets that were read, unless the call names topics: see ``GroupOffsets``.
    struct Response: PeerPayload { var groups: [GroupOffsets] }

    static let kind = PeerCallKind.mirrorRefresh
    static let timeout = Duration.seconds(45)

    var mirror: String
    var readsTopics: Bool
    var groups: [String] = []
    var topics: [TopicID] = []
}

extension RefreshCall {
    init(_ reader: inout ByteReader) throws(ByteReader.Malformed) {
        (mirror, readsTopics, groups) = (try reader.text(), try reader.flag(), try reader.texts())
        topics = try reader.topicIDs()
    }

    func append(to bytes: inout [UInt8]) {
        bytes.appendText(mirror)
        bytes.append(readsTopics ? 1 : 0)
        bytes.appendList(groups) { $1.appendText($0) }
        bytes.appendList(topics) { $1.appendID($0) }
    }
}

extension RefreshCall.Response {
    init(_ reader: inout ByteReader) throws(ByteReader.Malformed) {
        groups = try reader.list(of: GroupOffsets.init)
    }
    func append(to bytes: inout [UInt8]) { bytes.appendList(groups) { $0.append(to: &$1) } }
}

/// The committed offsets of one consumer group.
///
/// Bytes: text group id, and a list of topic id, i32 partition, i64 offset, text metadata, i16 error.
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

extension GroupOffsets {
    init(_ reader: inout ByteReader) throws(ByteReader.Malformed) {
        group = try reader.text()
        entries = try reader.list { reader throws(ByteReader.Malformed) in
            Entry(
                topic: try reader.topicID(), partition: try reader.integer(),
                offset: Offset(try reader.integer(Int64.self)), metadata: try reader.text(),
                error: GroupError(rawValue: try reader.integer()))
        }
    }

    func append(to bytes: inout [UInt8]) {
        bytes.appendText(group)
        bytes.appendList(entries) { entry, bytes in
            bytes.appendID(entry.topic)
            bytes.appendBigEndian(entry.partition)
            bytes.appendBigEndian(entry.offset.rawValue)
            bytes.appendText(entry.metadata)
            bytes.appendBigEndian(entry.error?.rawValue ?? 0)
        }
    }
}

/// Asks a group coordinator to store the offsets that were read from a source.
///
/// Request: u8 partition of the groups topic, u64 round, a list of ``GroupOffsets``. The response
/// repeats the offsets, each with its error.
struct ImportCall: PeerCall {
    typealias Response = RefreshCall.Response

    static let kind = PeerCallKind.importOffsets
    static let timeout = Duration.seconds(10)

    var part: Int
    var round: UInt64
    var groups: [GroupOffsets]
}

extension ImportCall {
    init(_ reader: inout ByteReader) throws(ByteReader.Malformed) {
        (part, round) = (Int(try reader.integer(UInt8.self)), try reader.integer())
        groups = try reader.list(of: GroupOffsets.init)
        guard round > 0 else { throw ByteReader.Malformed() }
    }

    func append(to bytes: inout [UInt8]) {
        bytes.append(UInt8(part))
        bytes.appendBigEndian(round)
        bytes.appendList(groups) { $0.append(to: &$1) }
    }
}

/// Asks a group coordinator to confirm that it imports no more offsets of a topic.
///
/// Request: u8 partition of the groups topic, topic id.
struct EndImportsCall: PeerCall {
    /// The highest offset of its groups in each partition, a list of i64.
    struct Response: PeerPayload { var offsets: [Int64] }

    static let kind = PeerCallKind.endImports
    static let timeout = Duration.seconds(10)

    var part: Int
    var topic: TopicID
}

extension EndImportsCall {
    init(_ reader: inout ByteReader) throws(ByteReader.Malformed) {
        (part, topic) = (Int(try reader.integer(UInt8.self)), try reader.topicID())
    }

    func append(to bytes: inout [UInt8]) {
        bytes.append(UInt8(part))
        bytes.appendID(topic)
    }
}

extension EndImportsCall.Response {
    init(_ reader: inout ByteReader) throws(ByteReader.Malformed) { offsets = try reader.offsets() }
    func append(to bytes: inout [UInt8]) { bytes.appendList(offsets) { $1.appendBigEndian($0) } }
}

extension ByteReader {
    mutating func topicIDs() throws(Malformed) -> [TopicID] {
        try list { reader throws(Malformed) in try reader.topicID() }
    }
}
