// SPDX-License-Identifier: Apache-2.0

package import Bytes

/// A restore that is under way: servers build replicas from a point, to replace any existing replicas.
package struct Restoration: Sendable, Equatable {
    /// A replica that one server builds, and that becomes its partition's only replica.
    package struct Seed: Sendable, Equatable {
        package var log: LogID
        package var server: UInt32
        /// Names the replica's folder; each attempt has its own assignment.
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
}

// MARK: - Bytes

/// The u128 source, the point, u8 flags, the text of any obstacle, and a list of seeds.
extension Restoration: ByteCodable {
    private struct Flags: OptionSet, ByteCodable {
        let rawValue: UInt8

        static let importsState = Flags(rawValue: 1)
        static let skipsMissing = Flags(rawValue: 2)
        static let hasObstacle = Flags(rawValue: 4)
        static let known: Flags = [.importsState, .skipsMissing, .hasObstacle]
    }

    package init(_ reader: inout ByteReader) throws(ByteReader.Malformed) {
        source = try reader.read()
        point = try reader.read()
        let flags = try reader.read(Flags.self)
        guard flags.isSubset(of: .known) else { throw ByteReader.Malformed() }
        importsState = flags.contains(.importsState)
        skipsMissing = flags.contains(.skipsMissing)
        if flags.contains(.hasObstacle) { obstacle = try reader.read(String.self) }
        seeds = try reader.read()
    }

    package func append(to bytes: inout [UInt8]) {
        var flags: Flags = []
        if importsState { flags.insert(.importsState) }
        if skipsMissing { flags.insert(.skipsMissing) }
        if obstacle != nil { flags.insert(.hasObstacle) }

        bytes.write(source)
        bytes.write(point)
        bytes.write(flags)
        if let obstacle { bytes.write(obstacle) }
        bytes.write(seeds)
    }
}

/// The log, a u32 server, a u32 assignment, a u64 term, and u8 1 if the replica is built.
extension Restoration.Seed: ByteCodable {
    package init(_ reader: inout ByteReader) throws(ByteReader.Malformed) {
        log = try reader.read()
        server = try reader.read()
        assignment = try reader.read()
        term = try reader.read()
        isBuilt = try reader.read()
        guard assignment > 1, term < UInt64(Int32.max) else { throw ByteReader.Malformed() }
    }

    package func append(to bytes: inout [UInt8]) {
        bytes.write(log)
        bytes.write(server)
        bytes.write(assignment)
        bytes.write(term)
        bytes.write(isBuilt)
    }
}
