// SPDX-License-Identifier: Apache-2.0

internal import Bytes
public import Disk
internal import Records

/// Makes a damaged log writable again by giving up the records that cannot be read.
///
/// No bytes are deleted: damaged bytes become the payload of a gap frame that names the lost
/// offsets, and stores of other logs are renamed. Lost offsets are never reused.
public struct LogRepair {
    /// The changes made by a repair.
    public struct Report: Sendable, Equatable {
        /// The offset ranges that were given up.
        public var givenUp: [Range<Int64>] = []
        /// The new paths of files that were renamed.
        public var renamed: [String] = []
        /// The stores whose header was rewritten.
        public var headersRestored: [String] = []
        /// The new log start offset, if it had to move.
        public var logStartOffset: Int64?
        /// The transactions whose outcome is lost, also by earlier repairs.
        package var hidden: [HiddenTransaction] = []
    }

    private let directory: String
    private let fileSystem: any FileSystem
    private let group: UInt64
    private var recovery: LogRecovery
    private var report = Report()

    /// Repairs the log in a directory; does nothing if it has no damage.
    ///
    /// The server that owns the log must not be running.
    ///
    /// - Parameter vouched: The extent known to be durable from files outside of the log.
    public static func repair(
        directory: String, on fileSystem: any FileSystem, vouched: DurableExtent = .none
    ) throws(LogError) -> Report {
        try repair(
            directory: directory, group: LogGroup.find(in: directory, on: fileSystem),
            on: fileSystem, vouched: vouched)
    }

    /// Repairs a log whose group hash is known, so that all its files may be missing.
    package static func repair(
        directory: String, group: UInt64, on fileSystem: any FileSystem, vouched: DurableExtent
    ) throws(LogError) -> Report {
        var repair = try LogRepair(directory: directory, group: group, on: fileSystem, vouched)
        return try repair.run()
    }

    private init(
        directory: String, group: UInt64, on fileSystem: any FileSystem, _ vouched: DurableExtent
    ) throws(LogError) {
        self.directory = directory
        self.fileSystem = fileSystem
        self.group = group
        recovery = try LogRecovery(
            directory: directory, group: group, fileSystem: fileSystem, settings: LogSettings(),
            vouched: vouched, now: .none, seed: 0)
    }

    private mutating func run() throws(LogError) -> Report {
        let verdict = try recovery.inspect()
        guard !recovery.report.damages.isEmpty else { return report }
        try onDisk { () throws(FileError) in
            try recovery.survey.removeSuperseded()
            for name in ProducerSnapshot.names { try drop(name) }
            try drop(CleaningState.name)
            try putAside()
            for (number, found) in recovery.found.enumerated() {
                try mend(number, found, verdict)
            }
            try relink()
            try dropIndexes()
            try fileSystem.syncDirectory(directory)
            try writeCheckpoint(verdict)
        }
        report.hidden = try findHiddenTransactions(before: verdict.nextIndex)
        return report
    }

    /// Replays the repaired log as the next start will.
    private func findHiddenTransactions(
        before nextIndex: LogIndex
    ) throws(LogError) -> [HiddenTransaction] {
        let stores = try LogSurvey(directory: directory, group: group, fileSystem: fileSystem)
            .stores
        let segments = stores.map {
            Segment(
                directory: directory, fileSystem: fileSystem, store: $0.file, header: $0.header,
                size: $0.fileSize, maxTimestamp: .none)
        }
        return try ProducerRecovery(
            directory: directory, group: group, fileSystem: fileSystem, segments: segments,
            nextIndex: nextIndex, checkpoint: nil, termHistory: TermHistory(), limits: .init(),
            now: .none
        ).replayTransactions(settlingThrough: nextIndex).hidden
    }

    /// Removes a file whose content is derived again from the remaining log.
    private func drop(_ name: String) throws(FileError) {
        let path = directory + "/" + name
        guard try fileSystem.status(of: path) != nil else { return }
        try fileSystem.remove(path)
        try fileSystem.syncDirectory(directory)
    }

    /// Renames stores that belong to another log or segment, or have no valid header.
    private mutating func putAside() throws(FileError) {
        for damage in recovery.survey.damages {
            let isKept = recovery.survey.stores.contains { $0.path == damage.path }
            guard !isKept else { continue }
            try fileSystem.rename(damage.path, to: damage.path + ".damaged")
            report.renamed.append(damage.path + ".damaged")
        }
        for base in recovery.survey.unfinished {
            let path = directory + "/" + SegmentName.store(base)
            try fileSystem.rename(path, to: path + ".damaged")
            report.renamed.append(path + ".damaged")
        }
    }

    /// Writes gap frames between the runs of a segment.
    private mutating func mend(
        _ number: Int, _ found: LogRecovery.Found, _ verdict: RecoveryVerdict
    ) throws(FileError) {
        var position = UInt64(StoreHeader.size)
        var nextIndex = found.store.header.baseIndex
        var nextOffset = found.store.header.baseOffset
        for run in verdict.kept.map({ recovery.runs[$0] })
        where run.firstSegment <= number && run.lastSegment >= number {
            if run.firstSegment == number {
                if run.start > position {
                    try writeGap(
                        found.store, position..<run.start, nextIndex, nextOffset, run.firstIndex,
                        run.firstOffset, run.firstTerm)
                }
            }
            if run.lastSegment == number {
                position = run.end
                nextIndex = run.nextIndex
                nextOffset = run.nextOffset
            } else {
                // The run continues in the next segment, so this one is complete.
                position = found.end
                nextIndex = nextHeader(number)?.baseIndex ?? run.nextIndex
                nextOffset = nextHeader(number)?.baseOffset ?? run.nextOffset
            }
        }
        let end: (index: LogIndex, offset: Offset)
        if let next = nextHeader(number) {
            end = (next.baseIndex, next.baseOffset)
        } else {
            end = (verdict.nextIndex, verdict.nextOffset)
        }
        guard end.offset > nextOffset || end.index > nextIndex else {
            // Truncate everything after the last frame, since it was never acknowledged.
            if found.store.fileSize > position { try found.store.file.truncate(to: position) }
            try found.store.file.sync()
            return
        }
        let size = UInt64(FrameHeader.size + GapPayload.size)
        let limit = max(found.store.fileSize, position + size)
        try writeGap(
            found.store, position..<limit, nextIndex, nextOffset, end.index, end.offset, Term(1))
    }

    private func nextHeader(_ number: Int) -> StoreHeader? {
        number + 1 < recovery.found.count ? recovery.found[number + 1].store.header : nil
    }

    /// Replaces a range of a store with one frame that names the lost offsets.
    ///
    /// A range too short for a gap frame had no records, and gets a mark, a no-op or a skip.
    private mutating func writeGap(
        _ store: LogSurvey.Store, _ bytes: Range<UInt64>, _ index: LogIndex, _ offset: Offset,
        _ nextIndex: LogIndex, _ nextOffset: Offset, _ term: Term
    ) throws(FileError) {
        let lost = nextOffset.distance(from: offset)
        let length = Int(bytes.upperBound - bytes.lowerBound) - FrameHeader.size
        var frame = FrameHeader(
            kind: .gap, payloadLength: 0, recordCount: Int(UInt32(clamping: lost)), group: group,
            salt: store.header.salt, index: index, term: term, baseOffset: offset,
            maxTimestamp: .none, durableIndex: LogIndex(index.rawValue - 1), payloadChecksum: 0)
        var payload: [UInt8] = []
        if length >= GapPayload.size {
            payload.appendBigEndian(nextIndex.rawValue)
            payload.appendBigEndian(nextOffset.rawValue)
            let rest = bytes.lowerBound + UInt64(FrameHeader.size + GapPayload.size)
            payload += try store.file.bytes(at: rest, count: length - GapPayload.size)
            if lost > 0 { report.givenUp.append(offset.rawValue..<nextOffset.rawValue) }
        } else if nextIndex == index {
            (frame.kind, frame.index, frame.durableIndex) = (.mark, frame.durableIndex, .zero)
        } else if nextIndex == index.next, lost == 0 {
            frame.kind = .noOp
        } else {
            frame.kind = .skip
            frame.maxTimestamp = Timestamp(rawValue: Int64(nextIndex.distance(from: index)))
        }
        if frame.kind == .gap || frame.kind == .noOp {
            payload += [UInt8](repeating: 0, count: max(0, length - payload.count))
        }
        (frame.payloadLength, frame.payloadChecksum) = (payload.count, CRC32C.checksum(payload))
        var envelope: [UInt8] = []
        frame.append(to: &envelope)
        try store.file.write(envelope + payload, at: bytes.lowerBound)
        try store.file.sync()
    }

    /// Rewrites damaged headers and those that do not match the preceding store.
    private mutating func relink() throws(FileError) {
        var previous: StoreHeader.Previous?
        var changed: [(header: StoreHeader, file: any File)] = []
        for found in recovery.found {
            var header = found.store.header
            let size = try found.store.file.size()
            if found.store.headerIsRebuilt || header.previous != previous || header.cleaned != nil {
                // A cleaned store becomes an ordinary one, since its end may have changed.
                (header.previous, header.cleaned) = (previous, nil)
                changed.append((header, found.store.file))
                report.headersRestored.append(found.store.path)
            }
            previous = StoreHeader.Previous(
                baseOffset: header.baseOffset, size: size,
                maxTimestamp: found.builder.maxTimestampOrNone)
        }
        // The last one first: after a crash, an ordinary store before a cleaned one would be damage.
        for (header, file) in changed.reversed() {
            try file.write(header.encoded, at: 0)
            try file.sync()
        }
    }

    private func dropIndexes() throws(FileError) {
        for found in recovery.found {
            let base = found.store.header.baseOffset
            for name in [SegmentName.index(base), SegmentName.timeIndex(base)] {
                let path = directory + "/" + name
                if try fileSystem.status(of: path) != nil { try fileSystem.remove(path) }
            }
        }
    }

    /// Writes a checkpoint that makes the next start scan everything.
    private mutating func writeCheckpoint(_ verdict: RecoveryVerdict) throws(FileError) {
        let first = recovery.found.first?.store.header
        let recorded = max(recovery.checkpoint?.logStartOffset ?? .zero, recovery.vouched.start)
        let start = max(min(recorded, verdict.nextOffset), first?.baseOffset ?? verdict.nextOffset)
        // Without any record of the log start, retention may have removed the first segments.
        if start > recorded, recovery.checkpoint != nil || recovery.vouched != .none {
            report.givenUp.insert(recorded.rawValue..<start.rawValue, at: 0)
        }
        if start != recovery.checkpoint?.logStartOffset { report.logStartOffset = start.rawValue }
        let checkpoint = Checkpoint(
            sequence: (recovery.checkpoint?.sequence ?? 0) + 1, group: group, isClean: false,
            term: recovery.checkpoint?.term ?? Term(1), logStartOffset: start,
            segment: first?.baseOffset ?? verdict.nextOffset,
            position: UInt64(StoreHeader.size), nextIndex: first?.baseIndex ?? verdict.nextIndex,
            nextOffset: first?.baseOffset ?? verdict.nextOffset, maxTimestamp: .none)
        if recovery.found.isEmpty {
            let header = StoreHeader(
                group: group, salt: verdict.nextIndex.rawValue, baseOffset: verdict.nextOffset,
                baseIndex: verdict.nextIndex, previous: nil, created: .none)
            _ = try ActiveSegment.create(header, in: directory, on: fileSystem)
        }
        let path = directory + "/" + SegmentName.checkpoint
        let isThere = try fileSystem.status(of: path) != nil
        let file = try fileSystem.open(path, isThere ? .readWrite : .create)
        try Log.write(checkpoint, to: file)
        try fileSystem.syncDirectory(directory)
    }
}
