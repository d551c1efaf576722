// SPDX-License-Identifier: Apache-2.0

package import Bytes

/// The part of the cluster's state that says whose objects it may delete, and from when.
package struct Ownership: Sendable, Equatable {
    /// The restore that has filled this cluster.
    package struct Origin: Sendable, Equatable {
        /// The point of the latest ancestor.
        package var point: PointName
        /// This cluster's points up to this number are from before the restore, and so are empty.
        package var lastEmptyNumber: UInt64
    }

    /// A cluster that an operator has released, and whose objects are still kept.
    package struct Release: Sendable, Equatable {
        package var cluster: StoreID
        /// The number of this cluster's point from which the release takes effect.
        package var dueNumber: UInt64
        /// Whether the released cluster's own folder is deleted too.
        package var deletesFolder: Bool
    }

    /// The most releases that can be pending.
    static let releasesMax = 1000

    /// The number of the first point after which sweeps may delete again.
    package internal(set) var holdEnd: UInt64 = 0
    /// The cluster that has adopted or released this cluster.
    package internal(set) var takenBy: StoreID?
    /// `nil` unless the cluster was restored at ``ClusterState/lastCopyLevel`` or later.
    package internal(set) var origin: Origin?
    package internal(set) var releases: [Release] = []

    init() {}

    package func release(of cluster: StoreID) -> Release? {
        releases.first { $0.cluster == cluster }
    }
}

// MARK: - Bytes

/// The u64 end of the hold, an optional u128 cluster, an optional origin, and a list of releases.
extension Ownership: ByteCodable {
    package init(_ reader: inout ByteReader) throws(ByteReader.Malformed) {
        holdEnd = try reader.read()
        takenBy = try reader.read()
        origin = try reader.read()
        releases = try reader.read()
    }

    package func append(to bytes: inout [UInt8]) {
        bytes.write(holdEnd)
        bytes.write(takenBy)
        bytes.write(origin)
        bytes.write(releases)
    }
}

/// The point's name and a u64 number.
extension Ownership.Origin: ByteCodable {
    package init(_ reader: inout ByteReader) throws(ByteReader.Malformed) {
        point = try reader.read()
        lastEmptyNumber = try reader.read()
    }

    package func append(to bytes: inout [UInt8]) {
        bytes.write(point)
        bytes.write(lastEmptyNumber)
    }
}

/// A u128 cluster, a u64 number, and u8 1 to delete the folder.
extension Ownership.Release: ByteCodable {
    package init(_ reader: inout ByteReader) throws(ByteReader.Malformed) {
        cluster = try reader.read()
        dueNumber = try reader.read()
        deletesFolder = try reader.read()
    }

    package func append(to bytes: inout [UInt8]) {
        bytes.write(cluster)
        bytes.write(dueNumber)
        bytes.write(deletesFolder)
    }
}
