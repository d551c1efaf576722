// SPDX-License-Identifier: Apache-2.0

internal import Bytes
internal import Disk
internal import HostCore
internal import Records
internal import Replication

/// The file `arrivals`, with the ``ArrivalTimes`` of all partitions.
///
/// ```
///  0   4  magic "CWAT"
///  4   4  version = 1
///  8   …  partitions: topic id (16), number (4), then variable-length integers: the number of spans, and
///         for each its records, the milliseconds since the end of the one before, and its duration
///  …   4  CRC32C of all before
/// ```
///
/// Times are those of the wall clock. The file only serves figures: it is not synced, and a file that
/// is missing or damaged is no error.
enum ArrivalFile {
    static let name = DataDirectory.arrivalsName
    private static let newName = "arrivals.new"
    private static let magicValue: UInt32 = 0x4357_4154
    private static let versionValue: UInt32 = 1
    private static let headSize = 8
    private static let partitionSize = 20

    /// Replaces the file.
    static func write(_ bytes: [UInt8], in directory: DataDirectory) throws(FileError) {
        let path = directory.path + "/" + newName
        let fileSystem = directory.fileSystem
        if try fileSystem.status(of: path) != nil { try fileSystem.remove(path) }
        try fileSystem.open(path, .create).write(bytes, at: 0)
        try fileSystem.rename(path, to: directory.path + "/" + name)
    }

    /// Reads the file; empty if there is none.
    static func read(in directory: DataDirectory) throws(FileError) -> [UInt8] {
        let path = directory.path + "/" + name
        guard let status = try directory.fileSystem.status(of: path) else { return [] }
        return try directory.fileSystem.open(path, .read).bytes(at: 0, count: Int(status.size))
    }

    /// Encodes the times.
    ///
    /// - Parameter now: The present time by both clocks.
    static func encode(_ times: [(RaftGroupID, ArrivalTimes)], at now: NodeTime) -> [UInt8] {
        var bytes: [UInt8] = []
        bytes.appendBigEndian(magicValue)
        bytes.appendBigEndian(versionValue)
        let lead = now.wall.rawValue &- now.milliseconds
        for (partition, times) in times where !times.spans.isEmpty {
            bytes.appendBigEndian(partition.high)
            bytes.appendBigEndian(partition.low)
            bytes.appendBigEndian(partition.partition)
            var numbers = [Int64(times.spans.count)]
            var (end, last) = (Offset.zero, Int64(0))
            for span in times.spans {
                let first = span.first == ArrivalTimes.unknown ? span.first : span.first &+ lead
                numbers += [
                    span.end.rawValue &- end.rawValue, first &- last, span.last &+ lead &- first,
                ]
                (end, last) = (span.end, span.last &+ lead)
            }
            bytes += [UInt8](
                unsafeUninitializedCapacity: numbers.count * Varint.maxLength64
            ) { buffer, count in
                for number in numbers {
                    Varint.writeZigZag(
                        number, to: UnsafeMutableRawBufferPointer(buffer), at: &count)
                }
            }
        }
        bytes.appendBigEndian(CRC32C.checksum(bytes))
        return bytes
    }

    /// Decodes the times; `nil` if the bytes are damaged or of another version.
    ///
    /// - Parameter now: The present time by both clocks.
    static func decode(_ bytes: [UInt8], at now: NodeTime) -> [RaftGroupID: ArrivalTimes]? {
        let size = bytes.count - 4
        guard size >= headSize,
            CRC32C.checksum(Array(bytes.prefix(size)))
                == bytes.suffix(4).reduce(0, { $0 << 8 | UInt32($1) })
        else { return nil }
        return bytes.withUnsafeBytes { all -> [RaftGroupID: ArrivalTimes]? in
            guard all.bigEndian(at: 0) as UInt32 == magicValue,
                all.bigEndian(at: 4) as UInt32 == versionValue
            else { return nil }
            let bytes = UnsafeRawBufferPointer(rebasing: all[..<size])
            var times: [RaftGroupID: ArrivalTimes] = [:]
            var position = headSize
            while position < size {
                guard size - position > partitionSize else { return nil }
                let partition = RaftGroupID(
                    high: bytes.bigEndian(at: position), low: bytes.bigEndian(at: position + 8),
                    partition: bytes.bigEndian(at: position + 16))
                position += partitionSize
                guard let spans = spans(bytes, at: &position, now) else { return nil }
                times[partition] = ArrivalTimes(spans)
            }
            return times
        }
    }

    /// The wall time of the last arrival; `nil` if the bytes have none or cannot be decoded.
    static func latestTime(in bytes: [UInt8]) -> Timestamp? {
        // With two equal clocks, no time is converted, and none lies in the future.
        let end = NodeTime(wall: Timestamp(milliseconds: .max), milliseconds: .max)
        let latest = decode(bytes, at: end)?.values.compactMap { $0.spans.last?.last }.max()
        return latest.map { Timestamp(milliseconds: $0) }
    }

    private static func spans(
        _ bytes: UnsafeRawBufferPointer, at position: inout Int, _ now: NodeTime
    ) -> [ArrivalTimes.Span]? {
        let lead = now.wall.rawValue &- now.milliseconds
        guard let count = Varint.readZigZag64(bytes, at: &position),
            (0...Int64(ArrivalTimes.spansMax)).contains(count)
        else { return nil }
        var spans: [ArrivalTimes.Span] = []
        var (end, last) = (Int64(0), Int64(0))
        for _ in 0..<count {
            guard let records = Varint.readZigZag64(bytes, at: &position), records > 0,
                let pause = Varint.readZigZag64(bytes, at: &position),
                let duration = Varint.readZigZag64(bytes, at: &position), duration >= 0
            else { return nil }
            let first = last &+ pause
            end &+= records
            last = first &+ duration
            // The wall clock may have been set back since then.
            spans.append(
                ArrivalTimes.Span(
                    end: Offset(end),
                    first: first == ArrivalTimes.unknown
                        ? first : min(first &- lead, now.milliseconds),
                    last: min(last &- lead, now.milliseconds)))
        }
        return spans
    }
}
