// SPDX-License-Identifier: Apache-2.0

internal import Bytes
internal import Disk
internal import Records

/// The two files of a segment's index.
///
/// Both are derived from the store and can be rebuilt. Each entry has a checksum over the store's
/// salt and the entry's ordinal, so zeros and entries of another file or position are invalid.
///
/// ```
/// .index, 16 bytes an entry                .timeindex, 20 bytes an entry
///   0  4  offset less base offset            0  8  highest timestamp before that frame (ms)
///   4  4  index less base index              8  4  offset less base offset
///   8  4  position in the store             12  4  header CRC32C of that frame
///  12  4  CRC32C of salt, ordinal, 0..<12   16  4  CRC32C of salt, ordinal, 0..<16
/// ```
///
/// Entry n of one file belongs to entry n of the other. The files are not synced, so a power
/// failure may leave entries of frames that were lost and replaced. Look-ups therefore verify that
/// the frame is at the stated position, and look-ups by time also compare its checksum.
enum IndexFile {
    static let offsetEntrySize = 16
    static let timeEntrySize = 20

    /// The checksum of an entry, given the bytes before its checksum field.
    private static func checksum(_ entry: ArraySlice<UInt8>, salt: UInt64, ordinal: Int) -> UInt32 {
        var scope: [UInt8] = []
        scope.reserveCapacity(32)
        scope.appendBigEndian(salt)
        scope.appendBigEndian(UInt64(ordinal))
        scope.append(contentsOf: entry)
        return CRC32C.checksum(scope)
    }

    /// Encodes entries for `.index`.
    static func encodeOffsets(_ entries: [IndexEntry], firstOrdinal: Int, salt: UInt64) -> [UInt8] {
        encode(entries, firstOrdinal: firstOrdinal, salt: salt) { entry, bytes in
            bytes.appendBigEndian(entry.offsetDelta)
            bytes.appendBigEndian(entry.indexDelta)
            bytes.appendBigEndian(entry.position)
        }
    }

    /// Encodes entries for `.timeindex`.
    static func encodeTimes(_ entries: [IndexEntry], firstOrdinal: Int, salt: UInt64) -> [UInt8] {
        encode(entries, firstOrdinal: firstOrdinal, salt: salt) { entry, bytes in
            bytes.appendBigEndian(entry.maxTimestampBefore)
            bytes.appendBigEndian(entry.offsetDelta)
            bytes.appendBigEndian(entry.frameChecksum)
        }
    }

    private static func encode(
        _ entries: [IndexEntry], firstOrdinal: Int, salt: UInt64,
        _ body: (IndexEntry, inout [UInt8]) -> Void
    ) -> [UInt8] {
        var bytes: [UInt8] = []
        bytes.reserveCapacity(entries.count * timeEntrySize)
        for (step, entry) in entries.enumerated() {
            let start = bytes.count
            body(entry, &bytes)
            bytes.appendBigEndian(
                checksum(bytes[start...], salt: salt, ordinal: firstOrdinal + step))
        }
        return bytes
    }

    /// Whether an entry's checksum is correct.
    static func check(_ entry: ArraySlice<UInt8>, salt: UInt64, ordinal: Int) -> Bool {
        guard entry.count == offsetEntrySize || entry.count == timeEntrySize else { return false }
        let scope = entry.dropLast(4)
        let stated = entry.suffix(4).reduce(UInt32(0)) { $0 << 8 | UInt32($1) }
        return checksum(scope, salt: salt, ordinal: ordinal) == stated
    }

    /// Decodes an integer field of an entry.
    static func integer<Value: FixedWidthInteger>(
        _ entry: ArraySlice<UInt8>, at offset: Int, as type: Value.Type = Value.self
    ) -> Value {
        let start = entry.startIndex + offset
        return entry[start..<(start + MemoryLayout<Value>.size)].reduce(0) {
            $0 << 8 | Value(truncatingIfNeeded: $1)
        }
    }
}

/// Looks up entries in an index file, without caching.
struct IndexReader {
    let file: any File
    let salt: UInt64
    let entrySize: Int
    let count: Int

    /// - Parameter countMax: The number of leading entries to consider.
    init(_ file: any File, salt: UInt64, entrySize: Int, countMax: Int) throws(FileError) {
        self.file = file
        self.salt = salt
        self.entrySize = entrySize
        count = min(countMax, Int(clamping: try file.size() / UInt64(entrySize)))
    }

    /// Reads an entry; `nil` if it is damaged.
    func entry(_ ordinal: Int) throws(FileError) -> ArraySlice<UInt8>? {
        let bytes = try file.bytes(
            at: UInt64(ordinal * entrySize), count: entrySize)
        guard IndexFile.check(bytes[...], salt: salt, ordinal: ordinal) else { return nil }
        return bytes[...]
    }

    /// Finds the last entry of the leading run that satisfies a predicate, by binary search.
    ///
    /// Returns its ordinal, -1 if the first entry does not satisfy it, or `nil` if an entry is
    /// damaged.
    func last(
        where isInRun: (ArraySlice<UInt8>) -> Bool
    ) throws(FileError) -> Int? {
        var low = 0
        var high = count
        while low < high {
            let middle = (low + high) / 2
            guard let entry = try entry(middle) else { return nil }
            if isInRun(entry) { low = middle + 1 } else { high = middle }
        }
        return low - 1
    }
}
