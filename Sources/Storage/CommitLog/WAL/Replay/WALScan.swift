// SPDX-License-Identifier: Apache-2.0

internal import Disk

/// A record that was found, with the place of its bytes.
struct FoundRecord: Sendable {
    var record: WALRecord
    /// `nil` if only the next batch tells of the record.
    var source: (file: any File, position: UInt64)?

    /// The record's bytes; `nil` if they are damaged.
    func read() throws(FileError) -> [UInt8]? {
        guard let source,
            let bytes = try source.file.soundBytes(at: source.position, count: record.length)
        else { return nil }
        return record.matches(bytes[...]) ? bytes : nil
    }
}

/// Finds the records in the live files of a write-ahead log.
///
/// | finding | verdict |
/// |---|---|
/// | flawed batch, no later one | a torn end: its sound records count |
/// | flawed record or header in an earlier batch | the record is listed; ``LogReplay`` judges it |
/// | two headers in a row, or a file, are lost | any log may lack records: see ``loss`` |
struct WALScan {
    /// The records of each log's folder, in order.
    private(set) var records: [String: [FoundRecord]] = [:]
    /// The first finding by which records of unknown logs may be lost.
    private(set) var loss: WALError?
    /// The sequence number of the batch to find next.
    private var next: UInt64
    /// The batch that was found last, whose records are not listed yet.
    private var latest: [FoundRecord] = []
    private let end: UInt64?

    /// Reads the files.
    ///
    /// - Parameter end: The sequence number after the last durable batch, if the writer still runs.
    init(_ manifest: WALManifest, in folder: WALFolder, end: UInt64? = nil) throws(FileError) {
        next = manifest.firstSequence
        self.end = end
        for entry in manifest.files {
            let path = folder.path(ofFile: entry.number)
            guard try folder.fileSystem.status(of: path)?.kind == .file else {
                note(path, "is missing")
                continue
            }
            let file = try folder.fileSystem.open(path, .read)
            let bytes = try read(file, size: manifest.fileSize)
            if bytes.count < manifest.fileSize { note(path, "is truncated") }
            scan(bytes, of: file, nonce: entry.nonce)
        }
        if let end {
            if next < end { note(folder.path, "lacks batch \(next)") }
        } else {
            var sound: [FoundRecord] = []
            for found in latest where try found.read() != nil { sound.append(found) }
            latest = sound
        }
        list(latest)
    }

    /// Reads a file; blocks that the device cannot read, and that may have held anything, become zeros.
    private mutating func read(_ file: any File, size: Int) throws(FileError) -> [UInt8] {
        if let bytes = try file.soundBytes(at: 0, count: size) { return bytes }
        var bytes: [UInt8] = []
        for position in stride(from: 0, to: size, by: WALBatch.blockSize) {
            let block = try file.soundBytes(at: UInt64(position), count: WALBatch.blockSize)
            if block == nil { note(file.path, "cannot be read at byte \(position)") }
            bytes += block ?? Array(repeating: 0, count: WALBatch.blockSize)
        }
        return bytes
    }

    private mutating func scan(_ bytes: [UInt8], of file: any File, nonce: UInt64) {
        var position = 0
        while position < bytes.count {
            guard let header = WALBatch.readHeader(bytes[position...], nonce: nonce),
                header.sequence >= next
            else {
                position += WALBatch.blockSize
                continue
            }
            guard header.sequence <= end ?? .max else { return }
            list(latest)
            latest = []
            if header.sequence > next {
                let lost = try? WALRecord.table(header.previousTable)
                if header.sequence > next + 1 || lost == nil {
                    note(file.path, "lacks batch \(next)")
                }
                list((lost ?? []).map { FoundRecord(record: $0) })
            }
            next = header.sequence + 1
            position += header.size
            for record in header.records {
                if header.sequence != end {
                    latest.append(FoundRecord(record: record, source: (file, UInt64(position))))
                }
                position += record.length
            }
            position = WALBatch.padded(position)
        }
    }

    private mutating func list(_ found: [FoundRecord]) {
        for item in found { records[item.record.folder, default: []].append(item) }
    }

    private mutating func note(_ path: String, _ reason: String) {
        loss = loss ?? .damaged(path: path, reason: reason)
    }
}

extension File {
    /// Reads bytes; `nil` if the device fails to.
    func soundBytes(at position: UInt64, count: Int) throws(FileError) -> [UInt8]? {
        do throws(FileError) {
            return try bytes(at: position, count: count)
        } catch  where error.reason == .inputOutput {
            return nil
        }
    }
}
