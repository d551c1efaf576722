// SPDX-License-Identifier: Apache-2.0

internal import Bytes
internal import Disk
internal import Records

/// The progress of a log's compaction: the content of the file `cleaned`.
///
/// ```
///  at size field                                  then for each horizon
///   0   4  magic "CWCL"                           8  offset
///   4   4  version = 1                            8  age (ms)
///   8   8  group hash
///  16   8  clean offset                           at the end
///  24   8  first tombstone, or -1                 4  CRC32C of all before
/// ```
///
/// Invariant: the stores that the clean offset speaks of are durable before the file is. Its loss only
/// repeats work and delays purging.
struct CleaningState: Sendable, Equatable {
    static let (name, newName) = ("cleaned", "cleaned.new")
    private static let (magic, version): (UInt32, UInt32) = (0x4357_434c, 1)
    private static let sizeMax = 36 + 16 * Horizons.countMax

    /// No two records below this offset have the same key.
    var cleanOffset = Offset.zero
    /// The offset of the first tombstone below it, if any.
    var firstTombstone: Offset?
    var horizons = Horizons()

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

    /// Replaces the file, durably.
    func write(in directory: String, group: UInt64, on fileSystem: any FileSystem) throws(FileError)
    {
        let path = directory + "/" + Self.newName
        if try fileSystem.status(of: path) != nil { try fileSystem.remove(path) }
        let file = try fileSystem.open(path, .create)
        try file.write(encoded(group: group), at: 0)
        try file.sync()
        // A killed process may have left the name of a cleaned store in the page cache only.
        try fileSystem.syncDirectory(directory)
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
        guard try fileSystem.status(of: path)?.kind == .file else { return nil }
        let bytes = try fileSystem.open(path, .read).bytes(at: 0, count: sizeMax)
        // The caller starts over.
        return try? decode(bytes, group: group)
    }

    private static func decode(
        _ bytes: [UInt8], group: UInt64
    ) throws(ByteReader.Malformed) -> CleaningState {
        var (reader, sum) = (ByteReader(bytes.dropLast(4)), ByteReader(bytes.suffix(4)))
        guard try sum.integer() == bytes.dropLast(4).checksum, try reader.integer() == magic,
            try reader.integer() == version, try reader.integer() == group
        else { throw ByteReader.Malformed() }
        var state = CleaningState(cleanOffset: Offset(try reader.integer(Int64.self)))
        let tombstone = Offset(try reader.integer(Int64.self))
        if tombstone >= .zero { state.firstTombstone = tombstone }
        while !reader.isAtEnd {
            let offset = Offset(try reader.integer(Int64.self))
            state.horizons.note(offset, age: max(0, try reader.integer()))
        }
        guard state.cleanOffset.isPossible else { throw ByteReader.Malformed() }
        return state
    }
}
