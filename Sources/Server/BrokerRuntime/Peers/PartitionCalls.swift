// SPDX-License-Identifier: Apache-2.0

package import Bytes
internal import Completions
internal import ControlCore
package import Coordinators
package import PartitionRuntime
internal import Records
internal import Replication

// Calls about partitions that another server leads. A group is a topic id and an i64 partition; all
// other fields are i64 unless stated. People wait for the responses, so the timeouts are short.

/// Asks for the descriptions of partitions: their groups.
struct DescribeCall: PeerCall {
    /// For each partition 0 if it has no replica there, or 1 and: number, log start offset, high
    /// watermark, size, segments, state, the number of damaged ranges, and their bounds.
    ///
    /// With 2 in place of the 1 a clean offset follows; a partition has one only once all servers know that.
    /// With 3 the local start, tiered end, uploaded end and remote bytes follow the clean offset; the
    /// same holds for an archive.
    struct Response: ByteCodable, Equatable {
        var partitions: [PartitionDescription?]
    }

    static let kind = PeerCallKind.describe
    static let timeout = Duration.seconds(2)

    var groups: [RaftGroupID]
}

extension DescribeCall {
    init(_ reader: inout ByteReader) throws(ByteReader.Malformed) {
        groups = try reader.listToEnd { reader throws(ByteReader.Malformed) in
            try reader.readWideGroup()
        }
    }

    func append(to bytes: inout [UInt8]) {
        for group in groups { bytes.write(wideGroup: group) }
    }
}

extension DescribeCall.Response {
    /// The fields that follow; each form adds fields to the form before it.
    private enum Form: Int64, ByteCodable {
        case absent = 0
        case plain = 1
        case compacted = 2
        case tiered = 3
    }

    init(_ reader: inout ByteReader) throws(ByteReader.Malformed) {
        partitions = try reader.listToEnd(of: Self.readPartition)
    }

    func append(to bytes: inout [UInt8]) {
        for partition in partitions { Self.write(partition, to: &bytes) }
    }

    private static func readPartition(_ reader: inout ByteReader) throws(ByteReader.Malformed)
        -> PartitionDescription?
    {
        let form = Form(rawValue: try reader.read()) ?? .absent
        guard form != .absent else { return nil }
        var partition = PartitionDescription(
            number: Int(try reader.readNonNegative(Int64.self)),
            logStartOffset: try reader.read(),
            highWatermark: try reader.read(),
            sizeBytes: UInt64(try reader.readNonNegative(Int64.self)),
            segmentCount: Int(try reader.readNonNegative(Int64.self)),
            state: try readState(&reader).rawValue,
            damaged: try reader.read(countedBy: Int64.self))
        if form != .plain { partition.cleanOffset = try reader.read() }
        if form == .tiered { partition.tiers = try reader.read(PartitionDescription.Tiers.self) }
        return partition
    }

    private static func write(_ partition: PartitionDescription?, to bytes: inout [UInt8]) {
        guard let partition else { return bytes.write(Form.absent) }
        let form: Form =
            partition.tiers != nil ? .tiered : partition.cleanOffset > .zero ? .compacted : .plain
        let state = PartitionState.allCases.firstIndex { $0.rawValue == partition.state } ?? 0

        bytes.write(form)
        bytes.write(Int64(partition.number))
        bytes.write(partition.logStartOffset)
        bytes.write(partition.highWatermark)
        bytes.write(Int64(clamping: partition.sizeBytes))
        bytes.write(Int64(partition.segmentCount))
        bytes.write(Int64(state))
        bytes.write(partition.damaged, countedBy: Int64.self)
        if form != .plain { bytes.write(partition.cleanOffset) }
        if let tiers = partition.tiers { bytes.write(tiers) }
    }

    /// Reads an i64 index into all states.
    private static func readState(_ reader: inout ByteReader) throws(ByteReader.Malformed)
        -> PartitionState
    {
        let index = try reader.readNonNegative(Int64.self)
        guard index < PartitionState.allCases.count else { throw ByteReader.Malformed() }
        return PartitionState.allCases[Int(index)]
    }
}

extension PartitionDescription.Tiers: ByteCodable {
    package init(_ reader: inout ByteReader) throws(ByteReader.Malformed) {
        self.init(
            localStart: try reader.read(), tieredEnd: try reader.read(),
            uploadedEnd: try reader.read(),
            remoteBytes: UInt64(try reader.readNonNegative(Int64.self)))
    }

    package func append(to bytes: inout [UInt8]) {
        bytes.write(localStart)
        bytes.write(tieredEnd)
        bytes.write(uploadedEnd)
        bytes.write(Int64(clamping: remoteBytes))
    }
}

/// Asks for a position in a partition: its group, the query (0 earliest, 1 latest, 2 offset,
/// 3 timestamp, 4 last), and the query's value or 0.
struct FindCall: PeerCall, Equatable {
    /// The offset, the bounds, and the timestamp if there is one.
    struct Response: ByteCodable, Equatable {
        var found: FoundOffset
    }

    static let kind = PeerCallKind.find
    static let timeout = Duration.seconds(2)

    var group: RaftGroupID
    var query: OffsetQuery
}

extension FindCall {
    private enum QueryKind: Int64, ByteCodable {
        case earliest = 0
        case latest = 1
        case offset = 2
        case timestamp = 3
        case last = 4
    }

    init(_ reader: inout ByteReader) throws(ByteReader.Malformed) {
        group = try reader.readWideGroup()
        let kind = try reader.read(QueryKind.self)
        let value = try reader.read(Int64.self)
        switch kind {
        case .earliest: query = .earliest
        case .latest: query = .latest
        case .offset:
            guard value >= 0 else { throw ByteReader.Malformed() }
            query = .offset(Offset(value))
        case .timestamp: query = .timestamp(Timestamp(milliseconds: value))
        case .last: query = .last(value)
        }
    }

    func append(to bytes: inout [UInt8]) {
        let (kind, value): (QueryKind, Int64) =
            switch query {
            case .earliest: (.earliest, 0)
            case .latest: (.latest, 0)
            case .offset(let offset): (.offset, offset.rawValue)
            case .timestamp(let timestamp): (.timestamp, timestamp.rawValue)
            case .last(let count): (.last, count)
            }
        bytes.write(wideGroup: group)
        bytes.write(kind)
        bytes.write(value)
    }
}

extension FindCall.Response {
    init(_ reader: inout ByteReader) throws(ByteReader.Malformed) {
        let offset = try reader.read(Offset.self)
        let logStartOffset = try reader.read(Offset.self)
        let highWatermark = try reader.read(Offset.self)
        let timestamp = try reader.readTrailing(Timestamp.self)
        found = FoundOffset(
            offset: offset, timestamp: timestamp, logStartOffset: logStartOffset,
            highWatermark: highWatermark)
    }

    func append(to bytes: inout [UInt8]) {
        bytes.write(found.offset)
        bytes.write(found.logStartOffset)
        bytes.write(found.highWatermark)
        bytes.write(trailing: found.timestamp)
    }
}

/// Asks for the records after a committed offset: the group, the offset, and the asker's time in
/// milliseconds, from which earlier releases count the lag.
struct BacklogCall: PeerCall, Equatable {
    /// The bounds, the number of records, and the age of the first one if it is known.
    struct Response: ByteCodable, Equatable {
        var backlog: Backlog
    }

    static let kind = PeerCallKind.backlog
    static let timeout = Duration.seconds(2)

    var group: RaftGroupID
    var committed: Offset
    var now: Timestamp
}

extension BacklogCall {
    init(_ reader: inout ByteReader) throws(ByteReader.Malformed) {
        group = try reader.readWideGroup()
        committed = try reader.read()
        now = try reader.read()
    }

    func append(to bytes: inout [UInt8]) {
        bytes.write(wideGroup: group)
        bytes.write(committed)
        bytes.write(now)
    }
}

extension BacklogCall.Response {
    init(_ reader: inout ByteReader) throws(ByteReader.Malformed) {
        backlog = Backlog(
            logStartOffset: try reader.read(), highWatermark: try reader.read(),
            records: try reader.readNonNegative(Int64.self),
            milliseconds: try reader.readTrailing(Int64.self))
    }

    func append(to bytes: inout [UInt8]) {
        bytes.write(backlog.logStartOffset)
        bytes.write(backlog.highWatermark)
        bytes.write(backlog.records)
        bytes.write(trailing: backlog.milliseconds)
    }
}

/// Asks a coordinator for the committed offsets in the partitions that a server leads: the partition
/// with the groups' facts, and that server.
struct PositionsCall: PeerCall {
    /// For each position: topic id, u32 partition, offset, the u16 size of the group's id and its UTF-8.
    ///
    /// With the partition's highest bit, the number of finished offsets follows as an i64. Only share
    /// groups have it, so earlier releases never get it.
    struct Response: ByteCodable, Equatable {
        var positions: [GroupPosition]
    }

    static let kind = PeerCallKind.positions
    static let timeout = Duration.seconds(2)

    var part: Int
    var leader: UInt32
}

extension PositionsCall {
    init(_ reader: inout ByteReader) throws(ByteReader.Malformed) {
        part = Int(try reader.readNonNegative(Int64.self))
        leader = try UInt32(exactly: reader.read(Int64.self)).orMalformed()
    }

    func append(to bytes: inout [UInt8]) {
        bytes.write(Int64(part))
        bytes.write(Int64(leader))
    }
}

extension PositionsCall.Response {
    init(_ reader: inout ByteReader) throws(ByteReader.Malformed) {
        positions = try reader.readToEnd()
    }

    func append(to bytes: inout [UInt8]) { bytes.write(toEnd: positions) }
}

extension GroupPosition: ByteCodable {
    private static let finishedFlag: UInt32 = 1 << 31

    package init(_ reader: inout ByteReader) throws(ByteReader.Malformed) {
        var partition = try reader.read(RaftGroupID.self)
        let hasFinished = partition.partition & Self.finishedFlag != 0
        partition.partition &= ~Self.finishedFlag
        let offset = Offset(try reader.read(Int64.self))
        let name: [UInt8] = try reader.read(countedBy: UInt16.self)
        let finishedCount = hasFinished ? try reader.read(Int64.self) : 0
        guard !hasFinished || finishedCount > 0 else { throw ByteReader.Malformed() }
        self.init(
            group: String(decoding: name, as: UTF8.self), partition: partition, offset: offset,
            finishedCount: finishedCount)
    }

    package func append(to bytes: inout [UInt8]) {
        let hasFinished = finishedCount > 0
        var flagged = partition
        if hasFinished { flagged.partition |= Self.finishedFlag }
        // Kafka's protocol and gRPC allow no longer ids.
        let name = [UInt8](group.utf8.prefix(Int(UInt16.max)))

        bytes.write(flagged)
        bytes.write(offset)
        bytes.write(name, countedBy: UInt16.self)
        if hasFinished { bytes.write(finishedCount) }
    }
}
