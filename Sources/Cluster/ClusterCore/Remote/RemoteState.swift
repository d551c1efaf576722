// SPDX-License-Identifier: Apache-2.0

internal import Bytes

/// The part of the cluster's state that concerns its bucket.
package struct RemoteState: Sendable, Equatable {
    /// A restore point that is stored and kept.
    package struct Point: Sendable, Equatable {
        package var name: PointName
        /// When its round began, in milliseconds since 1970.
        package var time: Int64
        /// The earliest time up to which it has the records of a partition; 0 if it has none of one.
        package var oldestTime: Int64

        package init(name: PointName, time: Int64, oldestTime: Int64) {
            self.name = name
            self.time = time
            self.oldestTime = oldestTime
        }

        init(_ reader: inout ByteReader) throws(ByteReader.Malformed) {
            (name, time) = (try PointName(&reader), try reader.integer())
            oldestTime = try reader.integer()
        }

        func append(to bytes: inout [UInt8]) {
            name.append(to: &bytes)
            bytes.appendBigEndian(time)
            bytes.appendBigEndian(oldestTime)
        }
    }

    /// The most points that are kept.
    package static let pointsMax = 100_000

    /// The random number in the key of the identity object; `nil` before that is written.
    package internal(set) var token: UInt64?
    /// The number of the last point that was announced, whether or not it was stored.
    package internal(set) var lastNumber: UInt64 = 0
    /// Ascending by number.
    package internal(set) var points: [Point] = []
    /// Whether the bucket has a point that this cluster has not written, or a claim on its folder.
    package internal(set) var isDisputed = false
    /// The clusters from which this one was restored, the latest last.
    package internal(set) var ancestors: [StoreID] = []
    /// Whether this cluster deletes the garbage in their folders.
    package internal(set) var ownsAncestors = false
    /// The number of restores that were begun.
    package internal(set) var attemptCount: UInt32 = 0
    package internal(set) var restoration: Restoration?
    /// The logs with missing or damaged objects, ascending.
    package internal(set) var losses: [ArchiveLoss] = []
    package internal(set) var aborted = AbortedRestore()
    package internal(set) var ownership = Ownership()

    init() {}

    /// The newest point, unless the first upload of a partition is missing from it.
    package var completePoint: Point? { points.last.flatMap { $0.oldestTime > 0 ? $0 : nil } }

    /// Whether the bucket's point of this name cannot be one of this cluster.
    package func isForeign(_ name: PointName) -> Bool {
        let index = points.partitionPoint { $0.name.number < name.number }
        let known = index < points.count ? points[index].name : name
        return name.number > lastNumber || known.number == name.number && known != name
    }

    /// Reads: u8 1 and u64 token, or 0; u64 last number; list of points; u8 flags (1 disputed, 2 owns
    /// its ancestors, 4 restoring); list of ancestors; u32 attempts; any restoration.
    ///
    /// With flag 8 a list of losses follows, with flag 16 the leftovers of aborted restores, and with
    /// flag 32 the ownership.
    init(_ reader: inout ByteReader) throws(ByteReader.Malformed) {
        token = try reader.integer(UInt8.self) == 0 ? nil : try reader.integer()
        lastNumber = try reader.integer()
        points = try reader.list(of: Point.init)
        let flags = try reader.integer(UInt8.self)
        (isDisputed, ownsAncestors) = (flags & 1 != 0, flags & 2 != 0)
        ancestors = try reader.list { reader throws(ByteReader.Malformed) in try reader.storeID() }
        attemptCount = try reader.integer()
        restoration = flags & 4 == 0 ? nil : try Restoration(&reader)
        if flags & 8 != 0 { note(try reader.list(of: ArchiveLoss.init), intact: []) }
        if flags & 16 != 0 { aborted = try AbortedRestore(&reader) }
        if flags & 32 != 0 { ownership = try Ownership(&reader) }
    }

    func append(to bytes: inout [UInt8]) {
        bytes.append(token == nil ? 0 : 1)
        if let token { bytes.appendBigEndian(token) }
        bytes.appendBigEndian(lastNumber)
        bytes.appendList(points) { $0.append(to: &$1) }
        let flags = [
            isDisputed, ownsAncestors, restoration != nil, !losses.isEmpty, !aborted.topics.isEmpty,
            ownership != Ownership(),
        ]
        bytes.append(flags.enumerated().reduce(0) { $0 | ($1.element ? 1 << $1.offset : 0) })
        bytes.appendList(ancestors) { $1.appendBigEndian($0.rawValue) }
        bytes.appendBigEndian(attemptCount)
        restoration?.append(to: &bytes)
        if !losses.isEmpty { bytes.appendList(losses) { $0.append(to: &$1) } }
        if !aborted.topics.isEmpty { aborted.append(to: &bytes) }
        if ownership != Ownership() { ownership.append(to: &bytes) }
    }
}
