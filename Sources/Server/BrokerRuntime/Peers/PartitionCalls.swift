// SPDX-License-Identifier: Apache-2.0

internal import Bytes
internal import Completions
internal import ControlCore
internal import Coordinators
internal import PartitionRuntime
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
    struct Response: PeerPayload, Equatable {
        var partitions: [PartitionDescription?]
    }

    static let kind = PeerCallKind.describe
    static let timeout = Duration.seconds(2)

    var groups: [GroupID]
}

extension DescribeCall {
    init(_ reader: inout ByteReader) throws(ByteReader.Malformed) {
        groups = try reader.listToEnd { reader throws(ByteReader.Malformed) in
            try reader.wideGroup()
        }
    }

    func append(to bytes: inout [UInt8]) { for group in groups { bytes.append(wide: group) } }
}

extension DescribeCall.Response {
    init(_ reader: inout ByteReader) throws(ByteReader.Malformed) {
        partitions = try reader.listToEnd { reader throws(ByteReader.Malformed) in
            let form = try reader.integer(Int64.self)
            guard 1...3 ~= form else { return nil }
            let (number, start, end) = (try reader.size(), try Offset(&reader), try Offset(&reader))
            let (size, segments, state) = (try reader.size(), try reader.size(), try reader.size())
            let damaged = try reader.list(Int64.self) { reader throws(ByteReader.Malformed) in
                let (first, end) = (try reader.integer(Int64.self), try reader.integer(Int64.self))
                return try required(first <= end ? first..<end : nil)
            }
            let states = PartitionState.allCases
            var description = PartitionDescription(
                number: Int(number), logStartOffset: start, highWatermark: end, sizeBytes: size,
                segmentCount: Int(segments),
                state: try required(state < states.count ? states[Int(state)].rawValue : nil),
                damaged: damaged, cleanOffset: form >= 2 ? try Offset(&reader) : .zero)
            guard form == 3 else { return description }
            description.tiers = PartitionDescription.Tiers(
                localStart: try Offset(&reader), tieredEnd: try Offset(&reader),
                uploadedEnd: try Offset(&reader), remoteBytes: try reader.size())
            return description
        }
    }

    func append(to bytes: inout [UInt8]) {
        for partition in partitions {
            let isCleaned = partition?.cleanOffset ?? .zero > .zero
            let form: Int64 = partition == nil ? 0 : partition?.tiers != nil ? 3 : isCleaned ? 2 : 1
            bytes.append(fields: [form])
            guard let partition else { continue }
            let state = PartitionState.allCases.firstIndex { $0.rawValue == partition.state } ?? 0
            bytes.append(fields: [
                Int64(partition.number), partition.logStartOffset.rawValue,
                partition.highWatermark.rawValue, Int64(clamping: partition.sizeBytes),
                Int64(partition.segmentCount), Int64(state), Int64(partition.damaged.count),
            ])
            bytes.append(fields: partition.damaged.flatMap { [$0.lowerBound, $0.upperBound] })
            if form >= 2 { bytes.append(fields: [partition.cleanOffset.rawValue]) }
            guard let tiers = partition.tiers else { continue }
            bytes.append(fields: [
                tiers.localStart.rawValue, tiers.tieredEnd.rawValue, tiers.uploadedEnd.rawValue,
                Int64(clamping: tiers.remoteBytes),
            ])
        }
    }
}

/// Asks for a position in a partition: its group, the query (0 earliest, 1 latest, 2 offset,
/// 3 timestamp, 4 last), and the query's value or 0.
struct FindCall: PeerCall, Equatable {
    /// The offset, the bounds, and the timestamp if there is one.
    struct Response: PeerPayload, Equatable {
        var found: FoundOffset
    }

    static let kind = PeerCallKind.find
    static let timeout = Duration.seconds(2)

    var group: GroupID
    var query: OffsetQuery
}

extension FindCall {
    init(_ reader: inout ByteReader) throws(ByteReader.Malformed) {
        group = try reader.wideGroup()
        let (kind, value) = (try reader.integer(Int64.self), try reader.integer(Int64.self))
        switch kind {
        case 0: query = .earliest
        case 1: query = .latest
        case 2 where value >= 0: query = .offset(Offset(value))
        case 3: query = .timestamp(Timestamp(milliseconds: value))
        case 4: query = .last(value)
        default: throw ByteReader.Malformed()
        }
    }

    func append(to bytes: inout [UInt8]) {
        bytes.append(wide: group)
        switch query {
        case .earliest: bytes.append(fields: [0, 0])
        case .latest: bytes.append(fields: [1, 0])
        case .offset(let offset): bytes.append(fields: [2, offset.rawValue])
        case .timestamp(let timestamp): bytes.append(fields: [3, timestamp.rawValue])
        case .last(let count): bytes.append(fields: [4, count])
        }
    }
}

extension FindCall.Response {
    init(_ reader: inout ByteReader) throws(ByteReader.Malformed) {
        let (offset, start, end) = (try Offset(&reader), try Offset(&reader), try Offset(&reader))
        found = FoundOffset(
            offset: offset,
            timestamp: reader.isAtEnd ? nil : Timestamp(milliseconds: try reader.integer()),
            logStartOffset: start, highWatermark: end)
    }

    func append(to bytes: inout [UInt8]) {
        bytes.append(
            fields: [found.offset, found.logStartOffset, found.highWatermark].map(\.rawValue))
        if let timestamp = found.timestamp { bytes.append(fields: [timestamp.rawValue]) }
    }
}

/// Asks for the records after a committed offset: the group, the offset, and the asker's time in
/// milliseconds, from which earlier releases count the lag.
struct BacklogCall: PeerCall, Equatable {
    /// The bounds, the number of records, and the age of the first one if it is known.
    struct Response: PeerPayload, Equatable {
        var backlog: Backlog
    }

    static let kind = PeerCallKind.backlog
    static let timeout = Duration.seconds(2)

    var group: GroupID
    var committed: Offset
    var now: Timestamp
}

extension BacklogCall {
    init(_ reader: inout ByteReader) throws(ByteReader.Malformed) {
        self.init(
            group: try reader.wideGroup(), committed: try Offset(&reader),
            now: Timestamp(milliseconds: try reader.integer()))
    }

    func append(to bytes: inout [UInt8]) {
        bytes.append(wide: group)
        bytes.append(fields: [committed.rawValue, now.rawValue])
    }
}

extension BacklogCall.Response {
    init(_ reader: inout ByteReader) throws(ByteReader.Malformed) {
        backlog = Backlog(
            logStartOffset: try Offset(&reader), highWatermark: try Offset(&reader),
            records: Int64(try reader.size()),
            milliseconds: reader.isAtEnd ? nil : try reader.integer(Int64.self))
    }

    func append(to bytes: inout [UInt8]) {
        bytes.append(fields: [
            backlog.logStartOffset.rawValue, backlog.highWatermark.rawValue, backlog.records,
        ])
        if let milliseconds = backlog.milliseconds { bytes.append(fields: [milliseconds]) }
    }
}

/// Asks a coordinator for the committed offsets in the partitions that a server leads: the partition
/// with the groups' facts, and that server.
struct PositionsCall: PeerCall {
    /// For each position: topic id, u32 partition, offset, the u16 size of the group's id and its UTF-8.
    ///
    /// With the partition's highest bit, the number of finished offsets follows as an i64. Only share
    /// groups have it, so earlier releases never get it.
    struct Response: PeerPayload, Equatable {
        private static let finishedFlag: UInt32 = 1 << 31

        var positions: [GroupPosition]
    }

    static let kind = PeerCallKind.positions
    static let timeout = Duration.seconds(2)

    var part: Int
    var leader: UInt32
}

extension PositionsCall {
    init(_ reader: inout ByteReader) throws(ByteReader.Malformed) {
        self.init(
            part: Int(try reader.size()), leader: try required(UInt32(exactly: reader.size())))
    }

    func append(to bytes: inout [UInt8]) { bytes.append(fields: [Int64(part), Int64(leader)]) }
}

extension PositionsCall.Response {
    init(_ reader: inout ByteReader) throws(ByteReader.Malformed) {
        positions = try reader.listToEnd { reader throws(ByteReader.Malformed) in
            let (index, offset) = (try reader.group(), Offset(try reader.integer(Int64.self)))
            let name = try reader.fixed(Int(reader.integer(UInt16.self)))
            let number = index.partition & ~Self.finishedFlag
            let finishedCount: Int64 = number == index.partition ? 0 : try reader.integer()
            guard number == index.partition || finishedCount > 0 else {
                throw ByteReader.Malformed()
            }
            return GroupPosition(
                group: String(decoding: name, as: UTF8.self),
                partition: GroupID(high: index.high, low: index.low, partition: number),
                offset: offset, finishedCount: finishedCount)
        }
    }

    func append(to bytes: inout [UInt8]) {
        for position in positions {
            // Kafka's protocol and gRPC allow no longer ids.
            let name = position.group.utf8.prefix(Int(UInt16.max))
            let (index, hasFinished) = (position.partition, position.finishedCount > 0)
            let number = index.partition | (hasFinished ? Self.finishedFlag : 0)
            bytes.append(GroupID(high: index.high, low: index.low, partition: number))
            bytes.appendBigEndian(position.offset.rawValue)
            bytes.appendBigEndian(UInt16(name.count))
            bytes += name
            if hasFinished { bytes.appendBigEndian(position.finishedCount) }
        }
    }
}

extension [UInt8] {
    fileprivate mutating func append(fields: [Int64]) {
        for field in fields { appendBigEndian(field) }
    }
}
