// SPDX-License-Identifier: Apache-2.0

internal import Disk
internal import Records

/// The stores in a log's directory, with their headers and sizes.
struct LogSurvey {
    struct Store {
        var file: any File
        var header: StoreHeader
        /// The header was damaged and has been rebuilt from the first frame.
        var headerIsRebuilt: Bool
        var fileSize: UInt64
        var path: String { file.path }
    }

    let directory: String
    let group: UInt64
    let fileSystem: any FileSystem
    var stores: [Store] = []
    var strayNames: [String] = []
    var damages: [Damage] = []
    /// Stores without a complete header, whose creation was interrupted.
    var unfinished: [Offset] = []
    /// Index files without a store, and temporary files of interrupted replacements.
    var orphans: [String] = []
    /// Stores that a cleaned one has replaced, whose removal was interrupted.
    var superseded: [Offset] = []
    var checkpoint = Checkpoint.Content.none
    let hasCleaningState: Bool
    let hasCutSnapshot: Bool
    let hasConflictMark: Bool

    private static let temporaryNames = [
        SegmentName.rewritten, SegmentName.newCheckpoint, SegmentName.cleaning,
        SegmentName.downloading, CleaningState.newName,
        ProducerSnapshot.cutName + ProducerSnapshot.newSuffix,
    ]

    /// Reads the headers of all stores and the checkpoint; changes nothing.
    init(
        directory: String, group: UInt64, fileSystem: any FileSystem
    ) throws(LogError) {
        self.directory = directory
        self.group = group
        self.fileSystem = fileSystem
        let names = try onDisk { () throws(FileError) in try fileSystem.list(directory) }
        hasCleaningState = names.contains(CleaningState.name)
        hasCutSnapshot = names.contains(ProducerSnapshot.cutName)
        hasConflictMark = names.contains(SegmentName.conflict)
        var bases: [Offset] = []
        for name in names {
            if let base = SegmentName.base(of: name, suffix: SegmentName.storeSuffix) {
                bases.append(base)
            } else if !LogReset.isOfLog(name), !Self.temporaryNames.contains(name) {
                strayNames.append(name)
            }
        }
        for base in bases {
            if let end = stores.last?.header.cleaned, base < end.nextOffset {
                superseded.append(base)
            } else {
                try examine(base)
            }
        }
        findOrphans(names, bases: bases)
        orphans += names.filter(Self.temporaryNames.contains)
        if names.contains(SegmentName.checkpoint) { try readCheckpoint() }
    }

    /// The place of the store in which a log with this start offset begins; `nil` if it is missing.
    func firstStore(from start: Offset) -> Int? {
        stores.lastIndex { $0.header.baseOffset <= start }
    }

    /// The first store after the holes that an interrupted removal has left below the log start.
    func firstStoreAfterHoles(below start: Offset) -> Int {
        stores.indices.dropFirst().last { number in
            let (store, next) = (stores[number - 1], stores[number].header)
            return next.baseOffset <= start && !store.header.reaches(next, size: store.fileSize)
        } ?? 0
    }

    /// A checkpoint with the log start offset that the owner has recorded, if that is later.
    ///
    /// The file is an older copy then, and its position may lie in a deleted segment.
    func moved(_ checkpoint: Checkpoint, toStart start: Offset) -> Checkpoint {
        guard start > checkpoint.logStartOffset else { return checkpoint }
        var moved = checkpoint
        (moved.logStartOffset, moved.isClean) = (start, false)
        if let first = firstStore(from: start).map({ stores[$0].header }),
            checkpoint.segment < first.baseOffset
        {
            moved.move(toSegment: first.baseOffset, first.baseIndex)
        }
        return moved
    }

    private mutating func findOrphans(_ names: [String], bases: [Offset]) {
        let stores = Set(bases)
        for name in names {
            for suffix in [SegmentName.indexSuffix, SegmentName.timeIndexSuffix] {
                if let base = SegmentName.base(of: name, suffix: suffix), !stores.contains(base) {
                    orphans.append(name)
                }
            }
        }
    }
}

extension LogSurvey {
    private mutating func readCheckpoint() throws(LogError) {
        let path = directory + "/" + SegmentName.checkpoint
        let bytes = try onDisk { () throws(FileError) in
            try fileSystem.open(path, .read).bytes(at: 0, count: Checkpoint.fileSize)
        }
        checkpoint = Checkpoint.read(bytes, group: group)
        if case .unsupported(let version) = checkpoint {
            throw .unsupportedFormat(path: path, version: version)
        }
    }

    private mutating func examine(_ base: Offset) throws(LogError) {
        let path = directory + "/" + SegmentName.store(base)
        let status = try onDisk { () throws(FileError) in try fileSystem.status(of: path) }
        guard let status, status.kind == .file else {
            throw .unusable(path: path, reason: "is not a regular file")
        }
        let file = try onDisk { () throws(FileError) in try fileSystem.open(path, .readWrite) }
        let bytes = try onDisk { () throws(FileError) in
            try file.bytes(at: 0, count: StoreHeader.size)
        }
        do throws(StoreHeader.Flaw) {
            let header = try StoreHeader(checking: bytes, group: group)
            guard header.baseOffset == base else {
                damage(
                    path,
                    "the file contains the segment with base offset \(header.baseOffset.rawValue)")
                return
            }
            stores.append(
                Store(file: file, header: header, headerIsRebuilt: false, fileSize: status.size))
        } catch {
            try handle(error, base: base, file: file, size: status.size)
        }
    }

    private mutating func handle(
        _ flaw: StoreHeader.Flaw, base: Offset, file: any File, size: UInt64
    ) throws(LogError) {
        switch flaw {
        case .unsupportedVersion(let version):
            throw .unsupportedFormat(path: file.path, version: Int(version))
        case .cutShort:
            unfinished.append(base)
        case .foreign:
            damage(file.path, "the file belongs to another log")
        case .notAStore, .checksum, .implausible:
            // Rebuild the header from the first valid frame, which has the salt and the index.
            let scanner = StoreScanner(
                file, group: group, salt: nil, from: UInt64(StoreHeader.size), end: size)
            let first = try onDisk { () throws(FileError) in
                try scanner.seekFrame(from: UInt64(StoreHeader.size))
            }
            guard let first, first.baseOffset >= base else {
                unfinished.append(base)
                return
            }
            let header = StoreHeader(
                group: group, salt: first.salt, baseOffset: base, baseIndex: first.firstIndex,
                previous: nil, created: .none)
            // The scan decides whether this is damage: after a power failure, a store without
            // synced frames may have lost its header.
            stores.append(
                Store(file: file, header: header, headerIsRebuilt: true, fileSize: size))
        }
    }

    mutating func damage(_ path: String, _ reason: String) {
        damages.append(Damage(offsets: 0..<0, path: path, position: 0, reason: reason))
    }
}
