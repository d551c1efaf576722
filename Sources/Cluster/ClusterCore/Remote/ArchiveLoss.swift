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

    /// The most damaged objects of a log that are remembered.
    package static let damagedMax = 1024

    package var log: LogID
    /// The first finding, which names the object.
    package var reason: String
    /// The server whose disk has most of the lost records; it leads until it has uploaded them again.
    package var keeper: UInt32?
    /// The offsets from the first to the last lost record that no responding replica has.
    package var unreadable: Range<Int64>?
    /// The servers with a replica that have not responded, and may have those records; ascending.
    package var silentServers: [UInt32] = []
    /// A listing does not show these objects as lost.
    package var damaged: [DamagedObject] = []

    package init(log: LogID, reason: String) { (self.log, self.reason) = (log, reason) }

    /// Reads: topic id, u32 partition, text reason, u32 keeper or 0, i64 first and end of the unreadable
    /// offsets, list of u32 silent servers, list of damaged objects: u64 random, u32 block.
    init(_ reader: inout ByteReader) throws(ByteReader.Malformed) {
        (log, reason) = (try LogID(&reader), try reader.text())
        let server = try reader.integer(UInt32.self)
        let (first, end) = (try reader.integer(Int64.self), try reader.integer(Int64.self))
        (keeper, unreadable) = (server == 0 ? nil : server, first < end ? first..<end : nil)
        silentServers = try reader.servers()
        damaged = try reader.list { reader throws(ByteReader.Malformed) in
            DamagedObject(random: try reader.integer(), block: try reader.integer())
        }
        guard first >= 0 else { throw ByteReader.Malformed() }
    }

    func append(to bytes: inout [UInt8]) {
        log.append(to: &bytes)
        bytes.appendText(reason)
        bytes.appendBigEndian(keeper ?? 0)
        bytes.appendBigEndian(unreadable?.lowerBound ?? 0)
        bytes.appendBigEndian(unreadable?.upperBound ?? 0)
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
        let place = losses.partitionPoint { $0.log < log }
        return place < losses.count && losses[place].log == log ? losses[place] : nil
    }

    /// Takes the findings of a check, which replace the earlier ones of the same logs.
    mutating func note(_ found: [ArchiveLoss], intact: [LogID]) {
        var byLog = Dictionary((losses + found).map { ($0.log, $0) }) { _, later in later }
        for log in intact { byLog[log] = nil }
        losses = Array(byLog.values.sorted { $0.log < $1.log }.prefix(Self.lossesMax))
    }
}
