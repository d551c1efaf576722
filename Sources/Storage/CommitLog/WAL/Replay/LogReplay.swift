// SPDX-License-Identifier: Apache-2.0

internal import Bytes
internal import Disk
internal import Records

/// The records of one log, which are replayed before it opens; any thread may run it.
///
/// Records that cannot be replayed are **parked**: copied to `FOLDER.redo`, which is one batch without
/// padding. The log does not open before that file is replayed.
package struct LogReplay: Sendable {
    /// The name of the log's folder.
    package let name: String
    let records: [FoundRecord]
    let folder: WALFolder

    private var directory: String { folder.logsPath + "/" + name }

    /// The records of each store.
    func stores(_ mode: OpenMode, guessing: Bool = false) throws(FileError) -> [StoreReplay] {
        var stores: [StoreReplay] = []
        let segments = Dictionary(grouping: records, by: \.record.store.segment)
        for (segment, found) in segments.sorted(by: { $0.key < $1.key }) {
            let path = directory + "/" + SegmentName.store(segment)
            if let store = try StoreReplay(
                found, path: path, on: folder.fileSystem, mode, guessing: guessing)
            {
                stores.append(store)
            }
        }
        return stores
    }

    /// Makes the records durable in their stores.
    ///
    /// - Returns: The stores, and a record that is lost.
    private func apply(acceptsLoss: Bool) throws(FileError) -> (
        stores: [StoreReplay], lost: WALRecord?
    ) {
        var stores = try stores(.readWrite, guessing: acceptsLoss)
        var lost: WALRecord?
        for index in stores.indices {
            let missing = try stores[index].apply(in: directory, on: folder.fileSystem)
            lost = lost ?? missing.first
        }
        // Also for a store that seems to be gone, which a power cut could bring back.
        if try !folder.isGone(name) { try folder.fileSystem.syncDirectory(directory) }
        return (stores, lost)
    }

    func damage(_ record: WALRecord) -> WALError {
        .damaged(
            path: directory + "/" + SegmentName.store(record.store.segment),
            reason: "lacks acknowledged records at byte \(record.position), which the write-ahead "
                + "log cannot restore")
    }

    /// Replays the records of a log that no server has open, and parks them if that fails.
    ///
    /// - Parameter acceptsLoss: Whether to give up damaged records instead.
    /// - Returns: The error if they could not be parked either.
    package func run(acceptsLoss: Bool = false) -> Result<Void, WALError> {
        // After a failure, the attempt to open the log repeats and reports it.
        if let applied = try? apply(acceptsLoss: acceptsLoss), applied.lost == nil || acceptsLoss {
            return .success(())
        }
        return Result { () throws(WALError) in
            do throws(WALError) {
                let earlier = try Self.parked(name, in: folder)?.records ?? []
                try WALError.wrapping(
                    LogReplay(name: name, records: earlier + records, folder: folder).park)
            } catch .damaged {
                // That file keeps the log from opening.
            }
        }
    }

    // MARK: Parking

    /// Copies the records to their file; the caller syncs the folder.
    func park() throws(FileError) {
        var table: [UInt8] = []
        for found in records { found.record.append(to: &table) }
        try folder.replace(folder.parkedPath(of: name)) { file throws(FileError) in
            var bytes = WALBatch.header(nonce: 0, sequence: 0, table, previous: [])
            var position: UInt64 = 0
            for found in records {
                // A damaged record stays so.
                bytes += try found.read() ?? Array(repeating: 0, count: found.record.length)
                guard bytes.count >= 1 << 20 else { continue }
                try file.write(bytes, at: position)
                (position, bytes) = (position + UInt64(bytes.count), [])
            }
            try file.write(bytes, at: position)
            try file.sync()
        }
    }

    /// Reads the parked records of a log; `nil` if it has none.
    static func parked(_ name: String, in folder: WALFolder) throws(WALError) -> LogReplay? {
        let path = folder.parkedPath(of: name)
        let opened = try WALError.wrapping { () throws(FileError) -> (any File, [UInt8])? in
            guard let status = try folder.fileSystem.status(of: path) else { return nil }
            let file = try folder.fileSystem.open(path, .read)
            let start = try file.bytes(at: 0, count: WALBatch.fixedSize)
            let size = WALBatch.headerSize(start[...], nonce: 0) ?? 0
            return (file, try file.bytes(at: 0, count: min(size, Int(clamping: status.size))))
        }
        guard let (file, bytes) = opened else { return nil }
        guard let header = WALBatch.readHeader(bytes[...], nonce: 0) else {
            throw .damaged(path: path, reason: "has a damaged header")
        }
        var position = UInt64(header.size)
        let records = header.records.map { record in
            defer { position += UInt64(record.length) }
            return FoundRecord(record: record, source: (file, position))
        }
        return LogReplay(name: name, records: records, folder: folder)
    }

    /// Replays and removes the parked records of a log, if it has any.
    ///
    /// - Parameter acceptsLoss: Whether to give up damaged records.
    package static func replayParked(
        _ name: String, in folder: WALFolder, acceptsLoss: Bool = false
    ) throws(WALError) {
        do throws(WALError) {
            guard let replay = try parked(name, in: folder) else { return }
            let (stores, lost) = try WALError.wrapping { () throws(FileError) in
                try replay.apply(acceptsLoss: acceptsLoss)
            }
            if let lost, !acceptsLoss { throw replay.damage(lost) }
            // Live files may keep records of these stores.
            for store in stores { try WALError.wrapping(store.raiseGeneration) }
        } catch .damaged where acceptsLoss {}
        try WALError.wrapping { () throws(FileError) in
            try folder.removeIfPresent(folder.parkedPath(of: name))
            try folder.fileSystem.syncDirectory(folder.path)
        }
    }
}
