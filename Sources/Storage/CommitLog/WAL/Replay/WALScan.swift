// SPDX-License-Identifier: Apache-2.0

internal import Disk

/// A record that was found, with the place of its bytes.
struct FoundRecord: Sendable {
    var record: WALRecord
    /// `nil` if only the next batch tells of the record.
    var source: (file: any File, position: UInt64)?

    /// The record's bytes; `nil` if they are damaged.
    func read() throws(FileError) -> [UInt8]? {
        guard let source else { return nil }
        let bytes = try source.file.bytes(at: source.position, count: record.length)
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
            guard try folder.fileSystem.status(of: path) != nil else {
                note(path, "is missing")
                continue
            }
            let file = try folder.fileSystem.open(path, .read)
            let bytes = try file.bytes(at: 0, count: manifest.fileSize)
            if bytes.count < manifest.fileSize { note(path, "is cut short") }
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
