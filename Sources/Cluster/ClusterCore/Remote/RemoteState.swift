// SPDX-License-Identifier: Apache-2.0

package import Bytes

/// The part of the cluster's state that concerns its bucket.
package struct RemoteState: Sendable, Equatable {
    /// A restore point that is stored and kept.
    package struct Point: Sendable, Equatable {
        package var name: PointName
        /// When its round began, in milliseconds since 1970.
        package var time: Int64
        /// The time up to which the point has the records of every partition; 0 if a partition's first
        /// upload is missing.
        package var oldestTime: Int64

        package init(name: PointName, time: Int64, oldestTime: Int64) {
            self.name = name
            self.time = time
            self.oldestTime = oldestTime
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
    /// The clusters from which this cluster was restored, the latest last.
    package internal(set) var ancestors: [StoreID] = []
    /// Whether this cluster deletes the garbage in its ancestors' folders.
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

    /// Whether a point in the bucket cannot have been written by this cluster.
    package func isForeign(_ name: PointName) -> Bool {
        let index = points.partitionPoint { $0.name.number < name.number }
        let known = index < points.count ? points[index].name : name
        return name.number > lastNumber || known.number == name.number && known != name
    }
}

// MARK: - Bytes

/// An optional u64 token, the u64 last number, a list of points, u8 flags, a list of ancestors and
/// the u32 number of attempts; then the parts whose flags are set, in the order of the flags.
extension RemoteState: ByteCodable {
    private struct Flags: OptionSet, ByteCodable {
        let rawValue: UInt8

        static let isDisputed = Flags(rawValue: 1)
        static let ownsAncestors = Flags(rawValue: 2)
        static let hasRestoration = Flags(rawValue: 4)
        static let hasLosses = Flags(rawValue: 8)
        static let hasAborted = Flags(rawValue: 16)
        static let hasOwnership = Flags(rawValue: 32)
    }

    private var flags: Flags {
        var flags: Flags = []
        if isDisputed { flags.insert(.isDisputed) }
        if ownsAncestors { flags.insert(.ownsAncestors) }
        if restoration != nil { flags.insert(.hasRestoration) }
        if !losses.isEmpty { flags.insert(.hasLosses) }
        if !aborted.topics.isEmpty { flags.insert(.hasAborted) }
        if ownership != Ownership() { flags.insert(.hasOwnership) }
        return flags
    }

    package init(_ reader: inout ByteReader) throws(ByteReader.Malformed) {
        token = try reader.read()
        lastNumber = try reader.read()
        points = try reader.read()
        let flags = try reader.read(Flags.self)
        isDisputed = flags.contains(.isDisputed)
        ownsAncestors = flags.contains(.ownsAncestors)
        ancestors = try reader.read()
        attemptCount = try reader.read()
        if flags.contains(.hasRestoration) { restoration = try reader.read(Restoration.self) }
        if flags.contains(.hasLosses) { note(try reader.read(), intact: []) }
        if flags.contains(.hasAborted) { aborted = try reader.read() }
        if flags.contains(.hasOwnership) { ownership = try reader.read() }
    }

    package func append(to bytes: inout [UInt8]) {
        let flags = flags
        bytes.write(token)
        bytes.write(lastNumber)
        bytes.write(points)
        bytes.write(flags)
        bytes.write(ancestors)
        bytes.write(attemptCount)
        if let restoration { bytes.write(restoration) }
        if flags.contains(.hasLosses) { bytes.write(losses) }
        if flags.contains(.hasAborted) { bytes.write(aborted) }
        if flags.contains(.hasOwnership) { bytes.write(ownership) }
    }
}

/// The name, the i64 time and the i64 oldest time.
extension RemoteState.Point: ByteCodable {
    package init(_ reader: inout ByteReader) throws(ByteReader.Malformed) {
        name = try reader.read()
        time = try reader.read()
        oldestTime = try reader.read()
    }

    package func append(to bytes: inout [UInt8]) {
        bytes.write(name)
        bytes.write(time)
        bytes.write(oldestTime)
    }
}
