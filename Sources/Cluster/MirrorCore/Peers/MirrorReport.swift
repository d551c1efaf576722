// SPDX-License-Identifier: Apache-2.0

internal import Bytes
internal import ClusterCore
internal import Completions
internal import HostCore
internal import Records
internal import Replication

/// Asks a server about the mirrored partitions that it leads.
///
/// Request: a list of topic ids; an empty list stands for all topics.
struct MirrorReportCall: PeerCall {
    typealias Response = MirrorReport

    static let kind = PeerCallKind.mirrorReport
    static let timeout = Duration.seconds(2)

    var topics: [TopicID]
}

extension MirrorReportCall {
    init(_ reader: inout ByteReader) throws(ByteReader.Malformed) { topics = try reader.topicIDs() }
    func append(to bytes: inout [UInt8]) { bytes.appendList(topics) { $1.appendID($0) } }
}

/// The positions of the mirrored partitions that a server leads, and the controller's findings.
///
/// ```
/// list of rows   topic id, u32 partition, u64 term, list of i64: log start, last stable offset, high
///                watermark, first and end of the missed offsets, and the source's end if it is known;
///                i64 lag (ms), u8 1 if sealed, text failure
/// list of notes  u8 kind, text mirror, text topic, text, i64 number
/// ```
struct MirrorReport: PeerPayload {
    struct Row: Sendable {
        var group: GroupID
        var term: Term
        var start, lastStableOffset, end: Int64
        var missed: Range<Int64>
        var sourceEnd: Int64?
        var lag: Int64
        var isSealed: Bool
        var failure: String
    }

    /// A finding of the controller about one mirror.
    struct Note: Sendable, Equatable {
        var mirror: String
        var finding: Finding
    }

    enum Finding: Sendable, Equatable {
        /// The controller cannot read the source's topics or committed offsets.
        case failure(reason: String)
        /// A topic of the source matches a pattern, but is not copied.
        case skipped(topic: String, reason: String)
        /// A setting of a copied topic does not carry over.
        case refusedSetting(topic: String, reason: String)
        /// A topic has grown at the source since its promotion.
        case surplus(topic: String, offsetCount: Int64)
        /// The time since the last complete import of offsets began.
        case importAge(milliseconds: Int64)
        /// The number of groups in the last complete import of offsets.
        case groupCount(Int)
    }

    var rows: [Row] = []
    var notes: [Note] = []
}

extension MirrorReport {
    init(_ reader: inout ByteReader) throws(ByteReader.Malformed) {
        rows = try reader.list { reader throws(ByteReader.Malformed) in
            let group = GroupID(
                topic: try reader.topicID(), partition: Int(try reader.integer(UInt32.self)))
            let (term, offsets) = (Term(try reader.integer(UInt64.self)), try reader.offsets())
            guard offsets.count >= 5, offsets[3] <= offsets[4] else { throw ByteReader.Malformed() }
            return Row(
                group: group, term: term, start: offsets[0], lastStableOffset: offsets[1],
                end: offsets[2],
                missed: offsets[3]..<offsets[4], sourceEnd: offsets.dropFirst(5).first,
                lag: try reader.integer(),
                isSealed: try reader.flag(), failure: try reader.text())
        }
        notes = try reader.list(of: EncodedNote.init).compactMap(\.note)
    }

    func append(to bytes: inout [UInt8]) {
        bytes.appendList(rows) { row, bytes in
            bytes.appendID(row.group.topic)
            bytes.appendBigEndian(row.group.partition)
            bytes.appendBigEndian(row.term.rawValue)
            let offsets = [
                row.start, row.lastStableOffset, row.end, row.missed.lowerBound,
                row.missed.upperBound,
            ]
            bytes.appendList(offsets + (row.sourceEnd.map { [$0] } ?? [])) {
                $1.appendBigEndian(min($0, MirroredTopic.offsetMax))
            }
            bytes.appendBigEndian(row.lag)
            bytes.append(row.isSealed ? 1 : 0)
            bytes.appendText(row.failure.shortened)
        }
        bytes.appendList(notes) { EncodedNote($0).append(to: &$1) }
    }
}
