// SPDX-License-Identifier: Apache-2.0

internal import Bytes
public import Records

/// The header of a store: its first 96 bytes, big-endian.
///
/// ```
///  at size field                            at size field
///   0   8  magic "CWSTORE1"                 48   8  previous segment's base offset, or -1
///   8   4  version = 1                      56   8  previous segment's store size
///  12   4  flags: 0 downloaded              64   8  previous segment's max timestamp (ms)
///  16   8  group hash                       72   8  time of creation (ms)
///  24   8  salt                             80   8  generation
///  32   8  base offset                      88   4  zero
///  40   8  base index                       92   4  CRC32C of 0..<92
/// ```
///
/// Each header states the size of the preceding store, so recovery can detect a store that is
/// missing, truncated or misplaced without reading it.
///
/// A store that compaction has written has version 2, and states its own end instead: at 48 the next
/// offset, at 56 its size, at 64 its max timestamp, and at 80 the next index. So does a store that was
/// downloaded from an archive.
public struct StoreHeader: Sendable, Equatable {
    /// The size of the header in bytes, which is the position of the first frame.
    public static let size = 96
    static let magicValue: UInt64 = 0x4357_5354_4f52_4531
    /// The version of a store that is appended to.
    public static let versionValue: UInt32 = 1
    /// The version of a cleaned store, and the highest that can be read.
    private static let cleanedVersionValue: UInt32 = 2

    public var group: UInt64
    public var salt: UInt64
    public var baseOffset: Offset
    public var baseIndex: LogIndex
    public var previous: Previous?
    public var created: Timestamp
    /// Raised in place before bytes change that a write-ahead log may have recorded.
    var generation: UInt64 = 0
    /// The end of a cleaned store, which has neither ``previous`` nor a generation.
    var cleaned: End?
    /// Whether the store states its end because it was downloaded, and not because it was cleaned.
    package var isDownloaded = false

    /// Whether compaction or a download has written the store.
    package var isCleaned: Bool { cleaned != nil }

    /// The format version of the store.
    public var version: UInt32 { cleaned == nil ? Self.versionValue : Self.cleanedVersionValue }

    /// The end of a store that never changes.
    struct End: Sendable, Equatable {
        var size: UInt64
        var nextIndex: LogIndex
        var nextOffset: Offset
        var maxTimestamp: Timestamp
    }

    /// A description of the preceding segment.
    public struct Previous: Sendable, Equatable {
        public var baseOffset: Offset
        public var size: UInt64
        public var maxTimestamp: Timestamp
    }

    /// The end of this store, as it or its successor states it; `nil` if another store lay in between.
    func end(before next: StoreHeader) -> End? {
        if let cleaned { return cleaned.nextOffset == next.baseOffset ? cleaned : nil }
        guard let previous = next.previous, previous.baseOffset == baseOffset else { return nil }
        return End(
            size: previous.size, nextIndex: next.baseIndex, nextOffset: next.baseOffset,
            maxTimestamp: previous.maxTimestamp)
    }

    /// Whether nothing is missing between a store of this size and a later one.
    func reaches(_ next: StoreHeader, size: UInt64) -> Bool {
        end(before: next).map { $0.size <= size } ?? false
    }

    /// A defect in a store's header.
    public enum Flaw: Error, Sendable, Equatable {
        case cutShort
        case notAStore
        case unsupportedVersion(UInt32)
        case checksum
        /// The store belongs to another log.
        case foreign
        /// A field has an impossible value.
        case implausible
    }

    var encoded: [UInt8] {
        var bytes: [UInt8] = []
        bytes.reserveCapacity(Self.size)
        bytes.appendBigEndian(Self.magicValue)
        bytes.appendBigEndian(version)
        bytes.appendBigEndian(UInt32(isDownloaded && isCleaned ? 1 : 0))
        bytes.appendBigEndian(group)
        bytes.appendBigEndian(salt)
        bytes.appendBigEndian(baseOffset.rawValue)
        bytes.appendBigEndian(baseIndex.rawValue)
        bytes.appendBigEndian((cleaned?.nextOffset ?? previous?.baseOffset)?.rawValue ?? -1)
        bytes.appendBigEndian(cleaned?.size ?? previous?.size ?? 0)
        bytes.appendBigEndian((cleaned?.maxTimestamp ?? previous?.maxTimestamp)?.rawValue ?? -1)
        bytes.appendBigEndian(created.rawValue)
        bytes.appendBigEndian(cleaned?.nextIndex.rawValue ?? generation)
        bytes.appendBigEndian(UInt32(0))
        bytes.appendBigEndian(CRC32C.checksum(bytes))
        return bytes
    }

    init(
        group: UInt64, salt: UInt64, baseOffset: Offset, baseIndex: LogIndex, previous: Previous?,
        created: Timestamp
    ) {
        self.group = group
        self.salt = salt
        self.baseOffset = baseOffset
        self.baseIndex = baseIndex
        self.previous = previous
        self.created = created
    }

    /// Reads and checks a header.
    ///
    /// - Parameters:
    ///   - bytes: The file's first bytes.
    ///   - group: The log's group hash; `nil` to accept any.
    public init(checking bytes: UnsafeRawBufferPointer, group: UInt64?) throws(Flaw) {
        guard bytes.count >= Self.size else { throw .cutShort }
        guard unsafe bytes.bigEndian(at: 0, as: UInt64.self) == Self.magicValue else {
            throw .notAStore
        }
        // Check the version first, since a later version may move the checksum.
        let version: UInt32 = unsafe bytes.bigEndian(at: 8)
        let stated: UInt32 = unsafe bytes.bigEndian(at: 92)
        let isSound =
            unsafe CRC32C.checksum(UnsafeRawBufferPointer(rebasing: bytes[..<92])) == stated
        guard version <= Self.cleanedVersionValue else {
            throw isSound ? .unsupportedVersion(version) : .checksum
        }
        let stored: UInt64 = unsafe bytes.bigEndian(at: 80)
        let number =
            unsafe isSound ? stored : Self.generation(beforeTearing: Array(bytes[..<Self.size]))
        guard let number, isSound || version == Self.versionValue else { throw .checksum }
        self.group = unsafe bytes.bigEndian(at: 16)
        salt = unsafe bytes.bigEndian(at: 24)
        baseOffset = unsafe Offset(bytes.bigEndian(at: 32, as: Int64.self))
        baseIndex = unsafe LogIndex(bytes.bigEndian(at: 40, as: UInt64.self))
        created = unsafe Timestamp(rawValue: bytes.bigEndian(at: 72))
        let offset = unsafe Offset(bytes.bigEndian(at: 48, as: Int64.self))
        let size: UInt64 = unsafe bytes.bigEndian(at: 56)
        let time = unsafe Timestamp(rawValue: bytes.bigEndian(at: 64))
        if version == Self.cleanedVersionValue {
            guard offset > baseOffset, offset.isPossible, number > baseIndex.rawValue,
                LogIndex(number) <= .max, size > UInt64(Self.size)
            else { throw .implausible }
            cleaned = End(
                size: size, nextIndex: LogIndex(number), nextOffset: offset, maxTimestamp: time)
            isDownloaded = unsafe bytes.bigEndian(at: 12, as: UInt32.self) & 1 != 0
        } else {
            if offset >= .zero {
                previous = Previous(baseOffset: offset, size: size, maxTimestamp: time)
            }
            generation = number
        }
        guard group == nil || group == self.group else { throw .foreign }
        guard baseOffset.isPossible, baseIndex > .zero, baseIndex <= .max else {
            throw .implausible
        }
    }

    /// The generation of a header whose raise by one was written only in part; `nil` for other bytes.
    ///
    /// That generation still holds, since nothing follows a raise before it is synced.
    private static func generation(beforeTearing bytes: [UInt8]) -> UInt64? {
        func ending(_ generation: UInt64) -> ArraySlice<UInt8> {
            var header = Array(bytes[..<80])
            header.appendBigEndian(generation)
            header.appendBigEndian(UInt32(0))
            header.appendBigEndian(CRC32C.checksum(header))
            return header[80...]
        }
        let stored = bytes[80..<88].reduce(UInt64(0)) { $0 << 8 | UInt64($1) }
        // With a carry, the raise may have reached only one of the higher bytes.
        return (0..<8).map { stored &- (1 << (8 * $0)) }.first { old in
            let (before, after) = (ending(old), ending(old &+ 1))
            return (81..<size).contains { after[..<$0] + before[$0...] == bytes[80...] }
        }
    }

    /// Reads and checks a header from an array.
    init(checking bytes: [UInt8], group: UInt64?) throws(Flaw) {
        let result = unsafe bytes.withUnsafeBytes { buffer -> Result<StoreHeader, Flaw> in
            do throws(Flaw) {
                return try unsafe .success(StoreHeader(checking: buffer, group: group))
            } catch {
                return .failure(error)
            }
        }
        self = try result.get()
    }
}
