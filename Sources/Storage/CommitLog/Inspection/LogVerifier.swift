// SPDX-License-Identifier: Apache-2.0

internal import Bytes
public import Disk
package import Records

/// Verifies a log that no server has open, and reports its content and damage.
public enum LogVerifier {
    /// The content and the condition of a log.
    public struct Report: Sendable, Equatable {
        /// The log's directory.
        public var directory: String
        public var segmentCount = 0
        public var batchCount = 0
        public var recordCount = 0
        /// The total size of all stores in bytes.
        public var byteCount: UInt64 = 0
        /// The offsets in the log.
        public var offsets: Range<Int64> = 0..<0
        /// Damaged records and files.
        public var damages: [Damage] = []
        /// The number of bytes in a torn tail, which the next start truncates.
        public var tornBytes: UInt64 = 0
        /// Offset ranges that an earlier repair gave up.
        public var givenUp: [Range<Int64>] = []
        /// Segments whose index is missing or damaged; the server rebuilds it on demand.
        public var segmentsWithoutIndex: [Int64] = []
        /// Unknown files in the directory.
        public var strayNames: [String] = []
        /// Whether no valid checkpoint exists.
        public var checkpointIsLost = false
        /// See ``Log/mayHaveOlderStores``.
        package var mayHaveOlderStores = false

        /// Whether all acknowledged records are readable.
        public var isSound: Bool { damages.isEmpty }

        package init(directory: String) { self.directory = directory }
    }

    /// Verifies the log in a directory: every frame, checksum and record.
    ///
    /// Changes nothing. The server that owns the directory must not be running.
    ///
    /// - Parameters:
    ///   - vouched: The extent known to be durable from files outside of the log.
    ///   - progress: Called regularly with the bytes read so far and the total.
    public static func verify(
        directory: String, on fileSystem: any FileSystem, vouched: DurableExtent = .none,
        progress: (_ read: UInt64, _ total: UInt64) -> Void = { _, _ in }
    ) throws(LogError) -> Report {
        try verify(
            directory: directory, group: LogGroup.find(in: directory, on: fileSystem),
            on: fileSystem, vouched: vouched, progress: progress)
    }

    /// Verifies a log whose group hash is known, so that all its files may be missing.
    ///
    /// - Parameters:
    ///   - pinned: An uncommitted entry that is known to be durable.
    ///   - witness: The last entry that is known to be durable.
    ///   - isMended: Whether the log has other replicas.
    package static func verify(
        directory: String, group: UInt64, on fileSystem: any FileSystem, vouched: DurableExtent,
        purge: PurgeExtent = .none, pinned: LogIndex = .zero,
        witness: EntryWitness = EntryWitness(), isMended: Bool = false,
        progress: (_ read: UInt64, _ total: UInt64) -> Void = { _, _ in }
    ) throws(LogError) -> Report {
        var settings = LogSettings()
        settings.isMended = isMended
        var recovery = try LogRecovery(
            directory: directory, group: group, fileSystem: fileSystem, settings: settings,
            vouched: vouched, now: .none, seed: 0)
        let verdict = try recovery.inspect()
        var report = Report(directory: directory)
        report.segmentCount = recovery.survey.stores.count
        let start = recovery.checkpoint?.logStartOffset ?? vouched.start
        // A start removes the stores below the log start, whatever they lack.
        let kept = recovery.survey.firstStore(from: start).map { recovery.survey.stores[$0].header }
        let removedEnd = min(start, kept?.baseOffset ?? .zero).rawValue
        report.damages = recovery.report.damages.filter {
            $0.offsets.isEmpty || $0.offsets.upperBound > removedEnd
        }
        if report.damages.isEmpty, verdict.nextIndex <= pinned {
            let end = verdict.nextOffset.rawValue
            report.damages = [
                Damage(
                    offsets: end..<end, path: directory, position: 0,
                    reason: "the last synced entries are missing")
            ]
        }
        report.strayNames = recovery.report.strayNames
        report.checkpointIsLost = recovery.report.checkpointWasLost
        let first = recovery.survey.stores.first?.header.baseOffset ?? .zero
        let low = max(start, first).rawValue
        report.offsets = low..<max(low, verdict.nextOffset.rawValue)
        let stores = recovery.found.map(\.store)
        let headers = stores.dropFirst(recovery.survey.firstStore(from: start) ?? 0).map(\.header)
        let cleaning = try onDisk { () throws(FileError) in
            try CleaningState.read(in: directory, describing: headers, on: fileSystem)
        }
        report.mayHaveOlderStores = purge.exceeds(
            max(cleaning?.cleanOffset ?? .zero, Offset(low)), end: verdict.nextOffset)
        report.byteCount = stores.reduce(0) { $0 + $1.fileSize }
        report.tornBytes = torn(recovery, verdict)
        let total = report.byteCount
        var read: UInt64 = 0
        for store in stores {
            try count(store, group, witness, into: &report) { bytes in
                progress(read + bytes, total)
            }
            read += store.fileSize
            let builder = try onDisk { () throws(FileError) in
                try IndexBuilder.load(
                    header: store.header, of: store.file, end: store.fileSize, in: directory,
                    on: fileSystem)
            }
            if builder.index.count == 0, store.fileSize > UInt64(StoreHeader.size) {
                report.segmentsWithoutIndex.append(store.header.baseOffset.rawValue)
            }
        }
        progress(total, total)
        return report
    }

    private static func torn(_ recovery: LogRecovery, _ verdict: RecoveryVerdict) -> UInt64 {
        guard recovery.report.damages.isEmpty else { return 0 }
        var bytes: UInt64 = 0
        let last = verdict.kept.last.map { recovery.runs[$0] }
        for (number, found) in recovery.found.enumerated() {
            let keeps = last.map { number <= $0.lastSegment } ?? (number == 0)
            if !keeps {
                bytes += found.store.fileSize - UInt64(StoreHeader.size)
            } else if number == last?.lastSegment ?? 0 {
                bytes += found.store.fileSize - (last?.end ?? UInt64(StoreHeader.size))
            }
        }
        return bytes
    }

    /// Counts the frames of a store and checks the records of its batches.
    private static func count(
        _ store: LogSurvey.Store, _ group: UInt64, _ witness: EntryWitness,
        into report: inout Report,
        progress: (UInt64) -> Void
    ) throws(LogError) {
        let scanner = StoreScanner(
            store.file, group: group, salt: store.header.salt, from: UInt64(StoreHeader.size),
            end: store.fileSize)
        var lastProgress: UInt64 = 0
        while true {
            let item = try onDisk { () throws(FileError) in try scanner.next() }
            switch item {
            case .end: return
            case .flaw(_, let header):
                let behind = scanner.position + UInt64(header.map { $0.frameLength } ?? 1)
                let next = try onDisk { () throws(FileError) in
                    try scanner.seekFrame(from: behind)
                }
                if next == nil { return }
            case .frame(let frame):
                let position = scanner.position - UInt64(frame.payloadLength)
                if witness.isContradicted(by: frame) {
                    report.damages.append(witness.damage(of: store.path))
                }
                if frame.kind == .batch {
                    report.batchCount += 1
                    try lookInside(frame, at: position, scanner, store, &report)
                } else if frame.kind == .gap {
                    report.givenUp.append(frame.baseOffset.rawValue..<frame.endOffset.rawValue)
                }
                if scanner.position - lastProgress > 16 << 20 {
                    lastProgress = scanner.position
                    progress(scanner.position)
                }
            }
        }
    }

    /// Checks that the records of an uncompressed batch can be read.
    private static func lookInside(
        _ frame: FrameHeader, at position: UInt64, _ scanner: StoreScanner,
        _ store: LogSurvey.Store, _ report: inout Report
    ) throws(LogError) {
        let flaw = try onDisk { () throws(FileError) in
            try unsafe scanner.withBytes(at: position, count: frame.payloadLength) {
                bytes -> BatchError? in
                let header = unsafe BatchHeader(reading: bytes)
                report.recordCount += Int(header.recordCount)
                guard header.attributes.codec == CompressionCodec.none else { return nil }
                do throws(BatchError) {
                    try unsafe RecordBatch.checkRecords(RecordBatch.records(of: bytes), of: header)
                    return nil
                } catch {
                    return error
                }
            }
        }
        guard let flaw = flaw ?? nil else { return }
        report.damages.append(
            Damage(
                offsets: frame.baseOffset.rawValue..<frame.endOffset.rawValue, path: store.path,
                position: position, reason: "\(flaw)"))
    }
}

/// Determines the group hash of a log from its files.
enum LogGroup {
    static func find(
        in directory: String, on fileSystem: any FileSystem
    ) throws(LogError) -> UInt64 {
        let names = try onDisk { () throws(FileError) in try fileSystem.list(directory) }
        for name in names {
            guard SegmentName.base(of: name, suffix: SegmentName.storeSuffix) != nil else {
                continue
            }
            let bytes = try onDisk { () throws(FileError) in
                try fileSystem.open(directory + "/" + name, .read)
                    .bytes(at: 0, count: StoreHeader.size)
            }
            do throws(StoreHeader.Flaw) {
                return try StoreHeader(checking: bytes, group: nil).group
            } catch {
                continue
            }
        }
        if names.contains(SegmentName.checkpoint) {
            let bytes = try onDisk { () throws(FileError) in
                try fileSystem.open(directory + "/" + SegmentName.checkpoint, .read)
                    .bytes(at: 0, count: Checkpoint.fileSize)
            }
            if let group = Checkpoint.group(bytes) { return group }
        }
        throw .unusable(path: directory, reason: "contains no log")
    }
}
