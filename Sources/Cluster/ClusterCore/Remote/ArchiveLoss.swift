// SPDX-License-Identifier: Apache-2.0

package import Bytes

/// The objects of one log that a check has found missing or damaged, and the copies of their records.
package struct ArchiveLoss: Sendable, Equatable {
    /// An object that exists, and has a block with a wrong checksum.
    package struct DamagedObject: Sendable, Hashable {
        /// The random number in its key.
        package var random: UInt64
        package var block: UInt32

        package init(random: UInt64, block: UInt32) {
            self.random = random
            self.block = block
        }
    }

    /// A server that still has records of lost objects on its disk, and uploads them again.
    package struct Keeper: Sendable, Equatable {
        package var server: UInt32
        /// The first range of lost offsets that the server has.
        package var offsets: Range<Int64>

        package init(server: UInt32, offsets: Range<Int64>) {
            self.server = server
            self.offsets = offsets
        }
    }

    /// The most damaged objects of a log that are remembered.
    package static let damagedMax = 1024

    package var log: LogID
    /// The first finding, which names the object.
    package var reason: String
    /// The leader if it has records of the lost objects; otherwise any replica that has some.
    package var keeper: Keeper?
    /// The offsets from the first to the last lost record that no responding replica has.
    package var unreadable: Range<Int64>?
    /// The replicas' servers that did not respond, and may have the unreadable records; ascending.
    package var silentServers: [UInt32] = []
    /// The damaged objects, which a listing of the bucket cannot detect.
    package var damaged: [DamagedObject] = []

    package init(log: LogID, reason: String) {
        self.log = log
        self.reason = reason
    }
}

/// The log, a text reason, the u32 keeper or 0, the keeper's offsets, the unreadable offsets, a list
/// of u32 silent servers, and a list of damaged objects.
///
/// Offsets are an i64 for the first and an i64 for the end, both 0 for none.
extension ArchiveLoss: ByteCodable {
    package init(_ reader: inout ByteReader) throws(ByteReader.Malformed) {
        log = try reader.read()
        reason = try reader.read()
        let keeperServer = try reader.read(UInt32.self)
        let keptOffsets = try reader.readNonNegativeRange()
        keeper = keptOffsets.isEmpty ? nil : Keeper(server: keeperServer, offsets: keptOffsets)
        let unreadableOffsets = try reader.readNonNegativeRange()
        unreadable = unreadableOffsets.isEmpty ? nil : unreadableOffsets
        silentServers = try reader.read()
        damaged = try reader.read()
    }

    package func append(to bytes: inout [UInt8]) {
        bytes.write(log)
        bytes.write(reason)
        bytes.write(keeper?.server ?? 0)
        bytes.write(keeper?.offsets ?? 0..<0)
        bytes.write(unreadable ?? 0..<0)
        bytes.write(silentServers)
        bytes.write(damaged)
    }
}

/// A u64 random number and a u32 block.
extension ArchiveLoss.DamagedObject: ByteCodable {
    package init(_ reader: inout ByteReader) throws(ByteReader.Malformed) {
        random = try reader.read()
        block = try reader.read()
    }

    package func append(to bytes: inout [UInt8]) {
        bytes.write(random)
        bytes.write(block)
    }
}

extension RemoteState {
    /// The most logs whose losses are recorded.
    static let lossesMax = 100_000

    package func loss(of log: LogID) -> ArchiveLoss? {
        let index = losses.partitionPoint { $0.log < log }
        return index < losses.count && losses[index].log == log ? losses[index] : nil
    }

    /// Records the findings of a check, which replace earlier findings for the same logs.
    mutating func note(_ found: [ArchiveLoss], intact: [LogID]) {
        var byLog = Dictionary((losses + found).map { ($0.log, $0) }) { _, later in later }
        for log in intact { byLog[log] = nil }
        losses = Array(byLog.values.sorted { $0.log < $1.log }.prefix(Self.lossesMax))
    }
}
