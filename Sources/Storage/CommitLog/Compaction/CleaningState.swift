// SPDX-License-Identifier: Apache-2.0

internal import Bytes
internal import Disk
internal import Records

/// The progress of a log's compaction: the content of the file `cleaned`.
///
/// ```
///  at size field                                  then for each store
///   0   4  magic "CWCL"                           8  base offset
///   4   4  version = 2                            8  salt
///   8   8  group hash                             then for each horizon
///  16   8  clean offset                           8  offset
///  24   8  first tombstone, or -1                 8  age (ms)
///  32   4  number of stores                       at the end: 4, CRC32C of all before
/// ```
///
/// Version 1 has neither stores nor their number.
///
/// Invariant: the stores that the clean offset speaks of are durable before the file is.
struct CleaningState: Sendable, Equatable {
    static let (name, newName) = ("cleaned", "cleaned.new")
    private static let (magic, version): (UInt32, UInt32) = (0x4357_434c, 2)
    /// The size with a million stores; a larger file is ignored.
    private static let sizeMax: UInt64 = 16 << 20

    /// No two records below this offset have the same key.
    var cleanOffset = Offset.zero
    /// The offset of the first tombstone below it, if any.
    var firstTombstone: Offset?
    var horizons = Horizons()
    /// The stores that the last pass has left, ascending.
    var stores: [StoreVersion] = []

    // Not stored.

    /// The highest clean offset of any replica.
    var target = Offset.zero
    /// The target for which the log is closing a segment; a later one does not postpone the pass.
    var goal = Offset.zero
    /// The milliseconds by which the horizons have aged since the file was written.
    var unsavedAge: Int64 = 0
    /// The milliseconds for which tombstones have waited for the horizon to rise.
    var horizonWait: Int64 = 0
    /// The last time passed to ``Log/ageHorizons(at:)``.
    var lastAgeing: Int64?
    /// Whether the file was lost or is an older copy, although tombstones may have been purged.
    var isOutdated = false

    /// The version that the last pass has left of a store.
    func version(at baseOffset: Offset) -> StoreVersion? {
        let index = stores.partitionPoint { $0.baseOffset < baseOffset }
        return stores.dropFirst(index).first.flatMap { $0.baseOffset == baseOffset ? $0 : nil }
    }

    /// Reads the file; `nil` also if it does not describe these stores, as if some are of another copy.
    static func read(
        in directory: String, describing headers: [StoreHeader], on fileSystem: any FileSystem
    ) throws(FileError) -> CleaningState? {
        guard let last = headers.last(where: \.isCleaned), let end = last.cleaned?.nextOffset,
            let state = try read(in: directory, group: last.group, on: fileSystem),
            state.cleanOffset <= end
        else { return nil }
        let listed = headers.filter { $0.baseOffset < state.cleanOffset && !state.stores.isEmpty }
        return listed.allSatisfy { state.version(at: $0.baseOffset)?.leads(to: $0) == true }
            ? state : nil
    }

    /// Replaces the file, durably.
    func write(in directory: String, group: UInt64, on fileSystem: any FileSystem) throws(FileError)
    {
        let path = directory + "/" + Self.newName
        if try fileSystem.status(of: path) != nil { try fileSystem.remove(path) }
        let file = try fileSystem.open(path, .create)
        try file.write(encoded(group: group), at: 0)
        try file.sync()
        try fileSystem.rename(path, to: directory + "/" + Self.name)
        try fileSystem.syncDirectory(directory)
    }

    func encoded(group: UInt64) -> [UInt8] {
        var bytes: [UInt8] = []
        bytes.appendBigEndian(Self.magic)
        bytes.appendBigEndian(Self.version)
        bytes.appendBigEndian(group)
        bytes.appendBigEndian(cleanOffset.rawValue)
        bytes.appendBigEndian(firstTombstone?.rawValue ?? -1)
        bytes.appendBigEndian(UInt32(stores.count))
        for store in stores {
            bytes.appendBigEndian(store.baseOffset.rawValue)
            bytes.appendBigEndian(store.salt)
        }
        for horizon in horizons.all {
            bytes.appendBigEndian(horizon.offset.rawValue)
            bytes.appendBigEndian(horizon.age)
        }
        bytes.appendBigEndian(CRC32C.checksum(bytes))
        return bytes
    }

    /// Reads the file; `nil` if it is missing, damaged, or of another log or version.
    static func read(
        in directory: String, group: UInt64, on fileSystem: any FileSystem
    ) throws(FileError) -> CleaningState? {
        let path = directory + "/" + name
        guard let status = try fileSystem.status(of: path), status.kind == .file,
            status.size <= sizeMax
        else { return nil }
        let bytes = try fileSystem.open(path, .read).bytes(at: 0, count: Int(status.size))
        // The caller starts over.
        return try? decode(bytes, group: group)
    }

    private static func decode(
        _ bytes: [UInt8], group: UInt64
    ) throws(ByteReader.Malformed) -> CleaningState {
        var (reader, sum) = (ByteReader(bytes.dropLast(4)), ByteReader(bytes.suffix(4)))
        guard try sum.integer() == bytes.dropLast(4).checksum, try reader.integer() == magic
        else { throw ByteReader.Malformed() }
        let stated = try reader.integer(UInt32.self)
        guard (1...version).contains(stated), try reader.integer() == group else {
            throw ByteReader.Malformed()
        }
        var state = CleaningState(cleanOffset: Offset(try reader.integer(Int64.self)))
        let tombstone = Offset(try reader.integer(Int64.self))
        if tombstone >= .zero { state.firstTombstone = tombstone }
        for _ in try 0..<(stated == 1 ? 0 : reader.integer(UInt32.self)) {
            let base = Offset(try reader.integer(Int64.self))
            state.stores.append(StoreVersion(baseOffset: base, salt: try reader.integer()))
        }
        while !reader.isAtEnd {
            let offset = Offset(try reader.integer(Int64.self))
            state.horizons.note(offset, age: max(0, try reader.integer()))
        }
        guard state.cleanOffset.isPossible else { throw ByteReader.Malformed() }
        return state
    }
}
