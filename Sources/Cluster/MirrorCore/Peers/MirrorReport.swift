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
    init(_ reader: inout ByteReader) throws(ByteReader.Malformed) {
        topics = try reader.read()
    }

    func append(to bytes: inout [UInt8]) { bytes.write(topics) }
}

/// The positions of the mirrored partitions that a server leads, and the controller's findings.
///
/// ```
/// list of rows   topic id, u32 partition, u64 term, list of i64: log start, last stable offset, high
///                watermark, first and end of the missed offsets, and the source's end if it is known;
///                i64 lag (ms), u8 1 if sealed, text failure
/// list of notes  u8 kind, text mirror, text topic, text, i64 number
/// ```
struct MirrorReport: ByteCodable {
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
        rows = try reader.read()
        notes = try reader.read([EncodedNote].self).compactMap(\.note)
    }

    func append(to bytes: inout [UInt8]) {
        bytes.write(rows)
        bytes.write(notes.map { EncodedNote($0) })
    }
}

extension MirrorReport.Row: ByteCodable {
    init(_ reader: inout ByteReader) throws(ByteReader.Malformed) {
        group = try reader.read()
        term = try reader.read()
        let offsets = try reader.readMirrorOffsets()
        guard offsets.count >= 5, offsets[3] <= offsets[4] else { throw ByteReader.Malformed() }
        start = offsets[0]
        lastStableOffset = offsets[1]
        end = offsets[2]
        missed = offsets[3]..<offsets[4]
        sourceEnd = offsets.dropFirst(5).first
        lag = try reader.read()
        isSealed = try reader.read()
        failure = try reader.read()
    }

    func append(to bytes: inout [UInt8]) {
        var offsets = [start, lastStableOffset, end, missed.lowerBound, missed.upperBound]
        if let sourceEnd { offsets.append(sourceEnd) }

        bytes.write(group)
        bytes.write(term)
        bytes.write(offsets.map { min($0, MirroredTopic.offsetMax) })
        bytes.write(lag)
        bytes.write(isSealed)
        bytes.write(failure.shortened)
    }
}
