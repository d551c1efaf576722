// SPDX-License-Identifier: Apache-2.0

internal import Bytes
internal import Disk
internal import Records

/// The records that belong into one store.
struct StoreReplay {
    /// Adjacent records, which are read and written together.
    private struct Run {
        var position: UInt64
        var length: Int
        var records: ArraySlice<FoundRecord>
    }

    private static let runSizeMax = 1 << 20

    let path: String
    /// `nil` if it is damaged.
    let header: StoreHeader?
    /// The highest generation of the header and of all records with its salt.
    let generation: UInt64
    let records: [FoundRecord]
    /// Whether the records are taken to be current.
    private let areCurrent: Bool
    private(set) var store: any File

    /// Selects the records of a segment that apply; `nil` if there is no store for them.
    ///
    /// A replay creates no store: one that had records was durable, so it has been removed.
    ///
    /// - Parameter guessing: Whether the latest records apply to a store with a damaged header, although a
    ///   truncation may have outdated them.
    init?(
        _ found: [FoundRecord], path: String, on fileSystem: any FileSystem, _ mode: OpenMode,
        guessing: Bool
    ) throws(FileError) {
        guard try fileSystem.status(of: path) != nil else { return nil }
        self.path = path
        store = try fileSystem.open(path, mode)
        let bytes = try store.bytes(at: 0, count: StoreHeader.size + FrameHeader.size)
        header = try? StoreHeader(checking: bytes, group: nil)
        guard let header else {
            let salts = Self.salts(in: bytes)
            let own = found.filter { salts.contains($0.record.store.salt) }
            // A later store with the same name, which was never synced. Otherwise the log's
            // checkpoint shows the loss.
            let isBlank = bytes.count < StoreHeader.size || bytes.allSatisfy { $0 == 0 }
            if own.isEmpty, isBlank { return nil }
            let latest = own.map(\.record.store.generation).max()
            (generation, areCurrent) = (0, guessing && latest != nil)
            records = (latest == nil ? found : own).filter {
                $0.record.length > 0 && $0.record.store.generation >= latest ?? 0
            }
            return
        }
        areCurrent = true
        let own = found.filter { $0.record.store.salt == header.salt }
        guard !own.isEmpty else { return nil }
        generation = own.map(\.record.store.generation).reduce(header.generation, max)
        records = own.filter { $0.record.store.applies(to: header) && $0.record.length > 0 }
    }

    /// The fields for the salt in the store's header and in its first frame.
    private static func salts(in bytes: [UInt8]) -> [UInt64] {
        [24, StoreHeader.size + 24].compactMap { position in
            var reader = ByteReader(Array(bytes.dropFirst(position)))
            return try? reader.integer()
        }
    }

    private var runs: [Run] {
        var runs: [Run] = []
        for (index, found) in records.enumerated() {
            let record = found.record
            if let last = runs.last, last.position + UInt64(last.length) == record.position,
                last.length < Self.runSizeMax
            {
                runs[runs.count - 1].length += record.length
                runs[runs.count - 1].records = records[last.records.startIndex...index]
            } else {
                runs.append(
                    Run(
                        position: record.position, length: record.length,
                        records: records[index...index]))
            }
        }
        return runs
    }

    /// The bytes that a record has to put into the store; `nil` if they are damaged or may be outdated.
    func bytes(of found: FoundRecord) throws(FileError) -> [UInt8]? {
        areCurrent ? try found.read() : nil
    }

    /// Writes all records into a file, also those that it seems to have.
    ///
    /// - Returns: The ranges that the file must now have on the disk, and the records that are lost.
    private func restore(
        _ file: any File
    ) throws(FileError) -> (ranges: [WrittenRange], lost: [WALRecord]) {
        var (ranges, lost): ([WrittenRange], [WALRecord]) = ([], [])
        for run in runs {
            var bytes = try file.bytes(at: run.position, count: run.length)
            var storedCount = bytes.count
            bytes += repeatElement(0, count: run.length - storedCount)
            for found in run.records {
                let start = Int(found.record.position - run.position)
                let range = start..<(start + found.record.length)
                if range.upperBound <= storedCount, found.record.matches(bytes[range]) { continue }
                guard let sound = try self.bytes(of: found) else {
                    lost.append(found.record)
                    continue
                }
                bytes.replaceSubrange(range, with: sound)
                storedCount = max(storedCount, range.upperBound)
            }
            bytes.removeLast(run.length - storedCount)
            try file.write(bytes, at: run.position)
            ranges.append(WrittenRange(bytes, at: run.position))
        }
        return (ranges, lost)
    }

    /// Makes the records durable in the store; the caller syncs its directory.
    ///
    /// - Returns: The records that neither the log nor the store has sound.
    mutating func apply(
        in directory: String, on fileSystem: any FileSystem
    ) throws(FileError) -> [WALRecord] {
        guard !records.isEmpty else { return [] }
        if let (ranges, lost) = try? restore(store), store.secure(rewritten: ranges) {
            return lost
        }
        var lost: [WALRecord] = []
        store = try store.renew(upTo: store.size(), in: directory, on: fileSystem) {
            copy throws(FileError) in lost = try restore(copy).lost
        }
        return lost
    }

    /// Makes all records of the store obsolete, those that are not among ``records`` too.
    func raiseGeneration() throws(FileError) {
        guard var header else { return }
        header.generation = generation &+ 1
        try store.write(header.encoded, at: 0)
        try store.sync()
    }
}
