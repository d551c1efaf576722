// SPDX-License-Identifier: Apache-2.0

internal import Bytes
internal import Disk

/// Bytes that a file must have on the disk.
struct WrittenRange {
    private static let sectorSize: UInt64 = 512

    let position: UInt64
    let length: Int
    let checksum: UInt32
    /// Whether the bytes in the last sector are all zero, as those of a lost sector are.
    let endsInZeros: Bool

    init(_ bytes: [UInt8], at position: UInt64) {
        self.position = position
        length = bytes.count
        checksum = CRC32C.checksum(bytes)
        let rest = (position + UInt64(length) + Self.sectorSize - 1) % Self.sectorSize + 1
        endsInZeros = bytes.suffix(Int(rest)).allSatisfy { $0 == 0 }
    }

    func matches(_ bytes: [UInt8]?) -> Bool {
        bytes?.count == length && bytes?[...].checksum == checksum
    }
}

// A sync that failed before this start may have left pages that are marked clean but never reached the
// disk. Another sync would not write them (Rebello et al., "Can Applications Recover from fsync
// Failures?", ATC '20). Writing the same bytes in place does not help either: ext4 leaves the extents of
// such a page marked as unwritten, so they read as zeros after a power failure. Nor does reading them from
// the device suffice: a virtual disk may serve a failed write from its host's cache until that is evicted.
extension File {
    /// Writes these ranges again, syncs the file, and returns whether the disk then has them.
    ///
    /// If not, or if that cannot be found out, only ``renew(upTo:in:on:amending:)`` helps.
    ///
    /// - Parameter ranges: The last one ends the file's data.
    func secure(_ ranges: [WrittenRange]) -> Bool {
        ranges.allSatisfy(rewrite) && secure(rewritten: ranges)
    }

    /// Like ``secure(_:)``, for ranges that the caller has just written.
    func secure(rewritten ranges: [WrittenRange]) -> Bool {
        // Later appends go to that sector, so it has to be known as sound.
        guard ranges.last?.endsInZeros != true, (try? sync()) != nil else { return false }
        return ranges.allSatisfy { $0.matches(bytesOnDisk(at: $0.position, count: $0.length)) }
    }

    private func rewrite(_ range: WrittenRange) -> Bool {
        let bytes = try? bytes(at: range.position, count: range.length)
        guard let bytes, range.matches(bytes) else { return false }
        return (try? write(bytes, at: range.position)) != nil
    }

    /// Replaces a store with a synced copy of its first bytes, which gets new blocks.
    ///
    /// The rename is atomic, so a crash leaves the old or the new file. The caller syncs the directory.
    func renew(
        upTo end: UInt64, in directory: String, on fileSystem: any FileSystem,
        amending amend: (any File) throws(FileError) -> Void = { _ in }
    ) throws(FileError) -> any File {
        let temporary = directory + "/" + SegmentName.rewritten
        if try fileSystem.status(of: temporary) != nil { try fileSystem.remove(temporary) }
        let copy = try fileSystem.open(temporary, .create)
        do throws(FileError) {
            _ = try Log.copy(0..<end, of: self, to: copy, at: 0)
            try amend(copy)
            try copy.sync()
        } catch {
            // Free the disk space; if the removal fails, the next start removes the file.
            if error.reason == .noSpace { try fileSystem.remove(temporary) }
            throw error
        }
        try fileSystem.rename(temporary, to: path)
        return try fileSystem.open(path, .readWrite)
    }
}
