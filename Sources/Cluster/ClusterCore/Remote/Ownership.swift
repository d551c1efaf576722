// SPDX-License-Identifier: Apache-2.0

internal import Bytes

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
    /// The cluster that has adopted or released this one.
    package internal(set) var takenBy: StoreID?
    /// `nil` unless the cluster was restored at ``ClusterState/lastCopyLevel`` or later.
    package internal(set) var origin: Origin?
    package internal(set) var releases: [Release] = []

    init() {}

    package func release(of cluster: StoreID) -> Release? {
        releases.first { $0.cluster == cluster }
    }

    /// Reads: u64 end of the hold; u8 1 and u128 taker, or 0; u8 1, the point and u64 last empty
    /// number, or 0; list of releases: u128 cluster, u64 due number, u8 1 to delete the folder.
    init(_ reader: inout ByteReader) throws(ByteReader.Malformed) {
        holdEnd = try reader.integer()
        if try reader.flag() { takenBy = try reader.storeID() }
        if try reader.flag() {
            origin = Origin(point: try PointName(&reader), lastEmptyNumber: try reader.integer())
        }
        releases = try reader.list { reader throws(ByteReader.Malformed) in
            Release(
                cluster: try reader.storeID(), dueNumber: try reader.integer(),
                deletesFolder: try reader.flag())
        }
    }

    func append(to bytes: inout [UInt8]) {
        bytes.appendBigEndian(holdEnd)
        bytes.append(takenBy == nil ? 0 : 1)
        if let takenBy { bytes.appendBigEndian(takenBy.rawValue) }
        bytes.append(origin == nil ? 0 : 1)
        if let origin {
            origin.point.append(to: &bytes)
            bytes.appendBigEndian(origin.lastEmptyNumber)
        }
        bytes.appendList(releases) { release, bytes in
            bytes.appendBigEndian(release.cluster.rawValue)
            bytes.appendBigEndian(release.dueNumber)
            bytes.append(release.deletesFolder ? 1 : 0)
        }
    }
}
