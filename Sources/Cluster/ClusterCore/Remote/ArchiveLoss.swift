// SPDX-License-Identifier: Apache-2.0

internal import Bytes

/// The objects of one log that a check has found missing or damaged, and the copies of their records.
package struct ArchiveLoss: Sendable, Equatable {
    /// An object that exists, and has a block with a wrong checksum.
    package struct DamagedObject: Sendable, Hashable {
        /// The random number in its key.
        package var random: UInt64
        package var block: UInt32

        package init(random: UInt64, block: UInt32) { (self.random, self.block) = (random, block) }
    }

    /// A server whose disk has lost records, and uploads them again.
    package struct Keeper: Sendable, Equatable {
        package var server: UInt32
        /// The first of the ranges of lost offsets that it has.
        package var offsets: Range<Int64>

        package init(server: UInt32, offsets: Range<Int64>) {
            (self.server, self.offsets) = (server, offsets)
        }
    }

    /// The most damaged objects of a log that are remembered.
    package static let damagedMax = 1024

    package var log: LogID
    /// The first finding, which names the object.
    package var reason: String
    /// The leader if it has lost records, and else any other replica that has some.
    package var keeper: Keeper?
    /// The offsets from the first to the last lost record that no responding replica has.
    package var unreadable: Range<Int64>?
    /// The servers with a replica that have not responded, and may have those records; ascending.
    package var silentServers: [UInt32] = []
    /// A listing does not show these objects as lost.
    package var damaged: [DamagedObject] = []

    package init(log: LogID, reason: String) { (self.log, self.reason) = (log, reason) }

    /// Reads: topic id, u32 partition, text reason, u32 keeper or 0, its offsets, the unreadable offsets,
    /// list of u32 silent servers, list of damaged objects: u64 random, u32 block.
    ///
    /// Offsets are an i64 for the first and one for the end, both 0 for none.
    init(_ reader: inout ByteReader) throws(ByteReader.Malformed) {
        (log, reason) = (try LogID(&reader), try reader.text())
        let server = try reader.integer(UInt32.self)
        keeper = try Self.offsets(&reader).map { Keeper(server: server, offsets: $0) }
        unreadable = try Self.offsets(&reader)
        silentServers = try reader.servers()
        damaged = try reader.list { reader throws(ByteReader.Malformed) in
            DamagedObject(random: try reader.integer(), block: try reader.integer())
        }
    }

    private static func offsets(_ reader: inout ByteReader) throws(ByteReader.Malformed) -> Range<
        Int64
    >? {
        let (first, end) = (try reader.integer(Int64.self), try reader.integer(Int64.self))
        guard 0 <= first, first <= end else { throw ByteReader.Malformed() }
        return first < end ? first..<end : nil
    }

    func append(to bytes: inout [UInt8]) {
        log.append(to: &bytes)
        bytes.appendText(reason)
        bytes.appendBigEndian(keeper?.server ?? 0)
        for offsets in [keeper?.offsets, unreadable] {
            bytes.appendBigEndian(offsets?.lowerBound ?? 0)
            bytes.appendBigEndian(offsets?.upperBound ?? 0)
        }
        bytes.appendList(silentServers) { $1.appendBigEndian($0) }
        bytes.appendList(damaged) { object, bytes in
            bytes.appendBigEndian(object.random)
            bytes.appendBigEndian(object.block)
        }
    }
}

extension RemoteState {
    /// The most logs whose losses are recorded.
    static let lossesMax = 100_000

    package func loss(of log: LogID) -> ArchiveLoss? {
        let index = losses.partitionPoint { $0.log < log }
        return index < losses.count && losses[index].log == log ? losses[index] : nil
    }

    /// Takes the findings of a check, which replace the earlier ones of the same logs.
    mutating func note(_ found: [ArchiveLoss], intact: [LogID]) {
        var byLog = Dictionary((losses + found).map { ($0.log, $0) }) { _, later in later }
        for log in intact { byLog[log] = nil }
        losses = Array(byLog.values.sorted { $0.log < $1.log }.prefix(Self.lossesMax))
    }
}
