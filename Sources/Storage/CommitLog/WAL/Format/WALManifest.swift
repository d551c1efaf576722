// SPDX-License-Identifier: Apache-2.0

internal import Bytes
internal import Disk

/// The list of a write-ahead log's live files.
///
/// The file has two slots of 4 KiB. Both get each change, one after the other, before it takes effect,
/// so either suffices.
///
/// ```
///  at size field                             at size field
///   0   4  magic "CWWM"                      24   4  size of each file
///   4   4  version = 1                       28   4  number of files
///   8   8  revision                          32   …  for each, oldest first: u32 number, u64 nonce
///  16   8  first batch's sequence number   4092   4  CRC32C of 0..<4092
/// ```
struct WALManifest: Sendable, Equatable {
    struct Entry: Sendable, Equatable {
        var number: Int
        var nonce: UInt64
    }

    static let fileCountMax = 64
    private static let fileSizeMax = 16 << 20
    private static let slotSize = 4096
    private static let (magic, version): (UInt32, UInt32) = (0x4357_574d, 1)

    var revision: UInt64 = 0
    var firstSequence: UInt64 = 0
    var fileSize = 0
    var files: [Entry] = []
    /// The slot that it was read from.
    var slot = 1

    /// Writes and syncs both slots in turn.
    ///
    /// - Parameter last: A slot that is known to be sound; a crash may have torn the other one.
    func write(to file: any File, last: Int = 1) throws(FileError) {
        var bytes: [UInt8] = []
        bytes.appendBigEndian(Self.magic)
        bytes.appendBigEndian(Self.version)
        bytes.appendBigEndian(revision)
        bytes.appendBigEndian(firstSequence)
        bytes.appendBigEndian(UInt32(fileSize))
        bytes.appendBigEndian(UInt32(files.count))
        for entry in files {
            bytes.appendBigEndian(UInt32(entry.number))
            bytes.appendBigEndian(entry.nonce)
        }
        bytes += repeatElement(0, count: Self.slotSize - 4 - bytes.count)
        bytes.appendBigEndian(CRC32C.checksum(bytes))
        for slot in [1 - last, last] {
            try file.write(bytes, at: UInt64(slot * Self.slotSize))
            try file.sync()
        }
    }

    /// Reads the later one of the sound slots; `nil` if there is none.
    static func read(_ file: any File) throws(WALError) -> WALManifest? {
        var found: WALManifest?
        for slot in 0..<2 {
            let bytes = try WALError.wrapping { () throws(FileError) in
                try file.soundBytes(at: UInt64(slot * slotSize), count: slotSize) ?? []
            }
            var sum = ByteReader(bytes.suffix(4))
            var reader = ByteReader(bytes)
            guard bytes.count == slotSize, (try? sum.integer()) == bytes.dropLast(4).checksum,
                (try? reader.integer()) == magic, let stated = try? reader.integer(UInt32.self)
            else { continue }
            guard stated == version else {
                throw .unsupportedFormat(path: file.path, version: Int(stated))
            }
            guard var manifest = try? decode(&reader),
                found.map({ manifest.revision > $0.revision }) ?? true
            else { continue }
            manifest.slot = slot
            found = manifest
        }
        return found
    }

    private static func decode(
        _ reader: inout ByteReader
    ) throws(ByteReader.Malformed) -> WALManifest {
        let manifest = WALManifest(
            revision: try reader.integer(), firstSequence: try reader.integer(),
            fileSize: Int(try reader.integer(UInt32.self)),
            files: try reader.list { reader throws(ByteReader.Malformed) in
                Entry(number: Int(try reader.integer(UInt32.self)), nonce: try reader.integer())
            })
        guard manifest.fileSize <= fileSizeMax, manifest.files.count <= fileCountMax,
            manifest.revision < 1 << 62, manifest.firstSequence < 1 << 62
        else { throw ByteReader.Malformed() }
        return manifest
    }
}
