// SPDX-License-Identifier: Apache-2.0

internal import Bytes

/// A restore that is under way: servers build replicas from a point, which then replace any others.
package struct Restoration: Sendable, Equatable {
    /// A replica that one server builds, and that becomes its partition's only one.
    package struct Seed: Sendable, Equatable {
        package var log: LogID
        package var server: UInt32
        /// Names the replica's folder; no other attempt has the same.
        package var assignment: UInt32
        /// The least term of the replica.
        package var term: UInt64
        package internal(set) var isBuilt = false

        package init(log: LogID, server: UInt32, assignment: UInt32, term: UInt64) {
            self.log = log
            self.server = server
            self.assignment = assignment
            self.term = term
        }
    }

    /// The cluster that has written the point.
    package var source: StoreID
    package var point: PointName
    /// Whether the point's topics, users and schemas are imported; otherwise the partitions exist.
    package var importsState: Bool
    package var seeds: [Seed]
    /// Whether the records of missing and damaged objects are left out; otherwise they halt the restore.
    package var skipsMissing = false
    /// The reason why the restore has halted, and waits for an operator.
    package internal(set) var obstacle: String?

    package init(source: StoreID, point: PointName, importsState: Bool, seeds: [Seed]) {
        self.source = source
        self.point = point
        self.importsState = importsState
        self.seeds = seeds
    }

    package var builtCount: Int { seeds.count(where: \.isBuilt) }

    init(_ reader: inout ByteReader) throws(ByteReader.Malformed) {
        (source, point) = (try reader.storeID(), try PointName(&reader))
        let flags = try reader.integer(UInt8.self)
        guard flags < 8 else { throw ByteReader.Malformed() }
        (importsState, skipsMissing) = (flags & 1 != 0, flags & 2 != 0)
        obstacle = flags & 4 == 0 ? nil : try reader.text()
        seeds = try reader.list { reader throws(ByteReader.Malformed) in
            var seed = Seed(
                log: try LogID(&reader), server: try reader.integer(),
                assignment: try reader.integer(), term: try reader.integer())
            seed.isBuilt = try reader.flag()
            guard seed.assignment > 1, seed.term < UInt64(Int32.max) else {
                throw ByteReader.Malformed()
            }
            return seed
        }
    }

    func append(to bytes: inout [UInt8]) {
        bytes.appendBigEndian(source.rawValue)
        point.append(to: &bytes)
        bytes.append((importsState ? 1 : 0) | (skipsMissing ? 2 : 0) | (obstacle == nil ? 0 : 4))
        if let obstacle { bytes.appendText(obstacle) }
        bytes.appendList(seeds) { seed, bytes in
            seed.log.append(to: &bytes)
            bytes.appendBigEndian(seed.server)
            bytes.appendBigEndian(seed.assignment)
            bytes.appendBigEndian(seed.term)
            bytes.append(seed.isBuilt ? 1 : 0)
        }
    }
}
