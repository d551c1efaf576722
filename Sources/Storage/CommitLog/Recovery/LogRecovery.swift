// SPDX-License-Identifier: Apache-2.0

internal import Bytes
internal import Disk
internal import Records

/// Opens a log's directory, after a clean stop, after a crash or for the first time.
///
/// Surveys the files, scans what the checkpoint does not cover, and passes the result to
/// ``RecoveryVerdict``. Changes files only after that, and only if no acknowledged record is
/// missing or other replicas can supply it.
struct LogRecovery {
    var survey: LogSurvey
    let settings: LogSettings
    let now: Timestamp
    /// The extent that the owner knows to be durable from files outside of the log.
    let vouched: DurableExtent
    var salts: SplitMix64
    var report = RecoveryReport()

    /// A segment, scanned if necessary.
    struct Found {
        var store: LogSurvey.Store
        var builder: IndexBuilder
        /// The end of its last valid frame.
        var end: UInt64
        var wasScanned: Bool
        /// The end of the furthest frame that has a valid header but an incomplete or damaged
        /// payload.
        var claimedEnd: UInt64 = 0
        /// The size of the ``SpareRoom`` behind the store's content; the store's `fileSize` is without.
        var spare: UInt64 = 0
        /// Whether the builder has exactly the log's frames up to `end`.
        var isIndexed = true

        /// The end of the segment if nothing is truncated.
        var tailEnd: UInt64 { max(store.fileSize, claimedEnd) }
    }

    /// The recovered state of a log.
    struct Result {
        var closed: [Segment]
        var active: ActiveSegment
        var nextIndex: LogIndex
        var nextOffset: Offset
        var term: Term
        var logStartOffset: Offset
        /// The highest index known to be synced.
        var durableIndex: LogIndex
        var durableOffset: Offset
        var checkpointSequence: UInt64
        var checkpoint: Checkpoint?
        var report: RecoveryReport
        var salts: SplitMix64
        /// The entries to rewrite; empty if that cannot be determined.
        var regions: [DamagedRegion] = []
        /// Whether the log has no damage outside of these regions.
        var isUsable = true
    }

    /// The producers' snapshot by which the start of the scan was chosen.
    var snapshot: ProducerSnapshot?
    /// Whether an earlier run has found that the snapshot does not fit the log.
    var ignoresSnapshot = false
    var found: [Found] = []
    private(set) var runs: [FrameRun] = []
    private(set) var startSegment = 0
    private(set) var startPosition = UInt64(StoreHeader.size)
    private var expectedIndex = LogIndex(1)
    private var expectedOffset = Offset.zero
    private(set) var checkpoint: Checkpoint?
    /// Valid headers of frames with damaged payloads.
    private(set) var flawedHeaders: [FrameHeader] = []
    /// A store in which the owner's durable entry ends at another offset than the owner has recorded.
    private var contradictingStore: String?

    init(
        directory: String, group: UInt64, fileSystem: any FileSystem, settings: LogSettings,
        vouched: DurableExtent = .none, now: Timestamp, seed: UInt64
    ) throws(LogError) {
        self.settings = settings
        self.vouched = vouched
        self.now = now
        salts = SplitMix64(seed: seed)
        survey = try LogSurvey(directory: directory, group: group, fileSystem: fileSystem)
    }

    var fileSystem: any FileSystem { survey.fileSystem }
    var directory: String { survey.directory }

    mutating func run() throws(LogError) -> Result {
        try takeSurvey()
        if survey.stores.isEmpty, checkpoint == nil, survey.damages.isEmpty {
            guard vouched == .none else {
                throw .damaged(
                    Damage(
                        offsets: 0..<vouched.end.rawValue, path: directory, position: 0,
                        reason: "all files of the log are missing"))
            }
            return try makeNew()
        }
        if creationWasInterrupted { return try makeNew() }
        report.checkpointWasLost = checkpoint == nil
        checkpoint = checkpoint.map(survey.movedPastCleaned)
        try chooseStart()
        let verdict = try examineStores()
        let regions = report.damages.isEmpty ? regions(of: verdict) : nil
        note(verdict.gaps)
        report.nextOffset = verdict.nextOffset
        return try assemble(verdict, regions)
    }

    /// Reads the whole log regardless of the checkpoint, and changes nothing.
    mutating func inspect() throws(LogError) -> RecoveryVerdict {
        try takeSurvey()
        report.checkpointWasLost = checkpoint == nil
        if let checkpoint, survey.stores.first?.header.baseOffset ?? .zero > checkpoint.segment {
            // As at a start, the verdict decides on the records before the first store.
            (expectedIndex, expectedOffset) = (checkpoint.nextIndex, checkpoint.nextOffset)
        } else if let first = survey.stores.first?.header {
            expectedIndex = first.baseIndex
            expectedOffset = first.baseOffset
        } else if let checkpoint {
            expectedOffset = checkpoint.logStartOffset
        }
        let verdict = try examineStores()
        note(verdict.gaps)
        report.nextOffset = verdict.nextOffset
        return verdict
    }

    /// Checks the stores before the start of the scan, and scans the others.
    private mutating func examineStores() throws(LogError) -> RecoveryVerdict {
        try checkChain()
        try onDiskScan()
        let verdict = RecoveryVerdict(
            runs: runs, nextIndex: expectedIndex, nextOffset: expectedOffset,
            durableIndex: durable.index, durableOffset: durable.end)
        // Only a log with other replicas is truncated.
        guard settings.isMended, report.damages.isEmpty else { return verdict }
        let outdated = try onDisk { [self] () throws(FileError) in
            try survey.outdatedStore(
                from: recordedStart.flatMap(survey.firstStore) ?? 0, by: checkpoint, vouched,
                hasGaps: !verdict.gaps.isEmpty)
        }
        if let outdated = outdated ?? contradictingStore {
            damage(.zero ..< .zero, outdated, 0, "the file does not match the log's other files")
        }
        return verdict
    }

    /// Takes the checkpoint and the stores that the survey has found, as far as they are current.
    private mutating func takeSurvey() throws(LogError) {
        if case .checkpoint(let found) = survey.checkpoint {
            checkpoint = survey.moved(found, toStart: vouched.start)
        }
        try survey.rejectOlderStores(from: recordedStart ?? .zero)
        if try survey.hasReplacedStore(of: checkpoint) {
            checkpoint?.position = UInt64(StoreHeader.size)
        }
        report.strayNames = survey.strayNames
        report.damages = survey.damages
    }

    /// The log start offset according to the checkpoint or the owner.
    ///
    /// The first store does not tell it, since earlier ones may be lost. Only a log that has neither an
    /// owner's record nor other replicas has nothing else to go by, and gets `nil`.
    private var recordedStart: Offset? {
        checkpoint?.logStartOffset ?? (vouched != .none || settings.isMended ? vouched.start : nil)
    }

    /// The durable extent according to the checkpoint or the owner, whichever covers more.
    var durable: DurableExtent {
        guard let checkpoint, checkpoint.nextIndex > vouched.index.next else { return vouched }
        return DurableExtent(index: checkpoint.nextIndex.previous, end: checkpoint.nextOffset)
    }

    /// Whether ``makeNew()`` has written the checkpoint file and nothing else.
    ///
    /// The sync of that file may have failed, so it has to be written anew.
    private var creationWasInterrupted: Bool {
        settings.commitRule == .byCaller && checkpoint == .ofEmptyLog(survey.group)
            && survey.stores.isEmpty && survey.damages.isEmpty && vouched == .none
    }

    /// Creates the files of a new log.
    private mutating func makeNew() throws(LogError) -> Result {
        for base in survey.unfinished { try remove(segment: base) }
        for name in survey.orphans { try remove(name: name) }
        report.isNew = true
        // A replica's log gets its checkpoint file now, so that the first syncs of many logs need
        // not create one each. Later entries are covered by the owner.
        var first: Checkpoint?
        if settings.commitRule == .byCaller {
            let checkpoint = Checkpoint.ofEmptyLog(survey.group)
            // An earlier attempt may have left a file that has no valid slot, or is not on the disk.
            try remove(name: SegmentName.checkpoint)
            try onDisk { () throws(FileError) in try write(checkpoint) }
            first = checkpoint
        }
        let active = try makeSegment(at: LogIndex(1), .zero)
        return Result(
            closed: [], active: active, nextIndex: LogIndex(1), nextOffset: .zero, term: Term(1),
            logStartOffset: .zero, durableIndex: .zero, durableOffset: .zero,
            checkpointSequence: first?.sequence ?? 0, checkpoint: first, report: report,
            salts: salts)
    }

    /// Creates the checkpoint file; its name is synced together with that of the first segment.
    private func write(_ checkpoint: Checkpoint) throws(FileError) {
        let file = try fileSystem.open(directory + "/" + SegmentName.checkpoint, .create)
        let position = Int(Checkpoint.slotPosition(checkpoint.sequence))
        var bytes = [UInt8](repeating: 0, count: Checkpoint.fileSize)
        bytes.replaceSubrange(position..<(position + Checkpoint.slotSize), with: checkpoint.encoded)
        try file.write(bytes, at: 0)
        try file.sync()
    }

    /// Creates a segment without a predecessor; durable when this returns.
    private mutating func makeSegment(
        at index: LogIndex, _ offset: Offset
    ) throws(LogError) -> ActiveSegment {
        let header = StoreHeader(
            group: survey.group, salt: salts.next(), baseOffset: offset, baseIndex: index,
            previous: nil, created: now)
        return try onDisk { () throws(FileError) in
            let active = try ActiveSegment.create(header, in: directory, on: fileSystem)
            try active.store.sync()
            try fileSystem.syncDirectory(directory)
            return active
        }
    }

    /// Whether the term history has to be derived from frames that the checkpoint covers.
    ///
    /// They are scanned then, since a damaged one may be the first of its term.
    private func termHistoryIsLost() throws(LogError) -> Bool {
        guard let checksum = checkpoint?.termHistoryChecksum else { return false }
        return try TermHistoryRecovery(directory: directory, fileSystem: fileSystem, segments: [])
            .readFile(checksum) == nil
    }

    /// Chooses the position where the scan begins.
    private mutating func chooseStart() throws(LogError) {
        let stores = survey.stores
        if let checkpoint {
            let replayed = try firstReplayedStore(before: checkpoint)
            if let number = stores.firstIndex(where: { $0.header.baseOffset == checkpoint.segment }
            ),
                stores[number].fileSize >= checkpoint.position, replayed == nil,
                try !termHistoryIsLost()
            {
                startSegment = number
                startPosition = checkpoint.position
                expectedIndex = checkpoint.nextIndex
                expectedOffset = checkpoint.nextOffset
                return
            }
            // The checkpoint's position is of no use: scan from the last segment that begins before it.
            let last = stores.lastIndex { $0.header.baseOffset <= checkpoint.segment } ?? 0
            startSegment = min(last, replayed ?? last)
            if startSegment == 0, let first = stores.first?.header.baseOffset,
                first > checkpoint.segment
            {
                // `RecoveryVerdict` decides whether the records in between are lost or were never
                // durable.
                expectedIndex = checkpoint.nextIndex
                expectedOffset = checkpoint.nextOffset
                return
            }
        } else {
            startSegment = survey.firstStore(from: vouched.start) ?? 0
        }
        if startSegment < stores.count {
            expectedIndex = stores[startSegment].header.baseIndex
            expectedOffset = stores[startSegment].header.baseOffset
        } else if let checkpoint {
            expectedIndex = LogIndex(1)
            expectedOffset = checkpoint.logStartOffset
        }
    }

    // MARK: Segments that are not scanned

    /// Checks by names, headers and sizes that the unscanned segments are complete.
    private mutating func checkChain() throws(LogError) {
        let stores = survey.stores
        if let first = stores.first?.header.baseOffset, let start = recordedStart {
            let end = min(first, checkpoint?.nextOffset ?? first)
            if end > start { damage(start..<end, directory, 0, "the first segments are missing") }
        }
        for (number, store) in stores.enumerated()
        where store.headerIsRebuilt && !isBelowStart(number) {
            let isVouchedFor = startPosition > UInt64(StoreHeader.size) && number == startSegment
            if number < startSegment || isVouchedFor {
                let base = store.header.baseOffset
                damage(base..<base, store.path, 0, "the header is damaged")
            }
        }
        for number in 0..<min(startSegment, stores.count) {
            let store = stores[number]
            let next = stores[number + 1].header
            var end = store.fileSize
            if let stated = store.header.end(before: next), stated.size <= store.fileSize {
                // Also below the start: a leader sends such entries, and spare room is none.
                end = stated.size
            } else if isBelowStart(number) {
                // The removal of this segment, or of a later one, was interrupted.
            } else {
                end = try findEnd(of: store, before: next)
            }
            found.append(
                Found(
                    store: store,
                    builder: IndexBuilder(
                        baseOffset: store.header.baseOffset, baseIndex: store.header.baseIndex),
                    end: end, wasScanned: false))
        }
        let known = report.damages.map(\.offsets)
        report.damages += survey.damageAfterCleaned(from: recordedStart ?? .zero).filter {
            !known.contains($0.offsets)
        }
    }

    /// Whether all of a segment lies below the log start offset, so that it will be removed.
    private func isBelowStart(_ number: Int) -> Bool {
        number < recordedStart.flatMap(survey.firstStore) ?? 0
    }

    /// Scans a segment whose size is not confirmed by its successor, and reports missing records.
    private mutating func findEnd(
        of store: LogSurvey.Store, before next: StoreHeader
    ) throws(LogError) -> UInt64 {
        let scanner = StoreScanner(
            store.file, group: survey.group, salt: store.header.salt,
            from: UInt64(StoreHeader.size), end: store.fileSize)
        var nextOffset = store.header.baseOffset
        try onDisk { () throws(FileError) in
            while case .frame(let frame) = try scanner.next(checkingPayloads: false) {
                nextOffset = max(nextOffset, frame.endOffset)
            }
        }
        report.scannedBytes += scanner.position
        if nextOffset < next.baseOffset {
            damage(
                nextOffset..<next.baseOffset, store.path, scanner.position,
                "the segment is truncated, or the next one is missing")
        }
        return scanner.position
    }

    // MARK: The scan

    private mutating func onDiskScan() throws(LogError) {
        let stores = survey.stores
        guard startSegment < stores.count else { return }
        for number in startSegment..<stores.count {
            var store = stores[number]
            let isStart = number == startSegment
            let from = isStart ? startPosition : UInt64(StoreHeader.size)
            // Frames behind the end are those of a failed write, or were replaced. Taken for entries,
            // they would make the next store look like a torn tail.
            if survey.isClosedDurably(number, by: checkpoint, vouched),
                let end = store.header.end(before: stores[number + 1].header), end.size >= from
            {
                store.fileSize = min(store.fileSize, end.size)
            }
            let builder = try makeBuilder(store, from: from)
            found.append(Found(store: store, builder: builder, end: from, wasScanned: true))
            try scan(number: number, from: from)
        }
        // A segment created after the clean stop may not be on the disk yet.
        report.wasClean =
            checkpoint?.isClean == true && report.scannedBytes == 0 && report.damages.isEmpty
            && startSegment == stores.count - 1 && survey.unfinished.isEmpty
    }

    /// Scans one store, extends ``runs``, and builds the index while its frames are contiguous.
    private mutating func scan(number: Int, from: UInt64) throws(LogError) {
        let store = found[number].store
        let scanner = StoreScanner(
            store.file, group: survey.group, salt: store.header.salt, from: from,
            end: store.fileSize)
        var isBroken = store.headerIsRebuilt && from == UInt64(StoreHeader.size)
        do throws(FileError) {
            scan: while true {
                switch try scanner.next() {
                case .frame(let frame):
                    let position = scanner.position - UInt64(frame.frameLength)
                    let isNewRun = try add(
                        frame, at: position, in: number, scanner, isBroken: isBroken)
                    if frame.kind.isEntry, frame.kind != .gap, !store.header.isCleaned,
                        frame.index == vouched.index, frame.endOffset != vouched.end
                    {
                        contradictingStore = store.path
                    }
                    if isNewRun, position > from { found[number].isIndexed = false }
                    if found[number].isIndexed {
                        found[number].builder.note(
                            frame, at: position, interval: settings.indexInterval)
                    }
                    isBroken = false
                    found[number].end = scanner.position
                case .flaw(_, let header):
                    isBroken = true
                    if let header, header.kind.isEntry { flawedHeaders.append(header) }
                    let behind =
                        scanner.position + UInt64(header.map { $0.frameLength } ?? 1)
                    found[number].claimedEnd = max(found[number].claimedEnd, behind)
                    guard try scanner.seekFrame(from: behind) != nil else { break scan }
                case .end:
                    let end = min(scanner.position, store.fileSize)
                    found[number].spare = store.fileSize - end
                    found[number].store.fileSize = end
                    break scan
                }
            }
        } catch {
            throw .file(error)
        }
        let end = found[number].store.fileSize
        report.scannedBytes += end - min(from, end)
    }

    /// Adds a frame to the last run or to a new one; returns whether it began a new one.
    private mutating func add(
        _ frame: FrameHeader, at position: UInt64, in segment: Int, _ scanner: StoreScanner,
        isBroken: Bool
    ) throws(FileError) -> Bool {
        let after = try positionsAfter(frame, at: position, scanner)
        let firstIndex = frame.firstIndex
        let end = position + UInt64(frame.frameLength)
        if !isBroken, var last = runs.last, last.nextIndex == firstIndex,
            last.nextOffset == frame.baseOffset
        {
            last.lastSegment = segment
            last.end = end
            last.nextIndex = after.index
            last.nextOffset = after.offset
            last.durableIndex = max(last.durableIndex, frame.durableIndex)
            last.term = max(last.term, frame.term)
            runs[runs.count - 1] = last
            return false
        }
        runs.append(
            FrameRun(
                firstSegment: segment, lastSegment: segment, start: position, end: end,
                firstIndex: firstIndex, firstOffset: frame.baseOffset, nextIndex: after.index,
                nextOffset: after.offset, durableIndex: frame.durableIndex, term: frame.term,
                followsFlaw: isBroken,
                followsSyncedBytes: checkpoint?.covers(
                    bytesBefore: frame, at: position, in: found[segment].store.header) == true,
                firstTerm: frame.term))
        return true
    }

    /// The index and the offset after a frame.
    private func positionsAfter(
        _ frame: FrameHeader, at position: UInt64, _ scanner: StoreScanner
    ) throws(FileError) -> (index: LogIndex, offset: Offset) {
        switch frame.kind {
        case .batch, .noOp, .configuration, .start, .skip, .begin, .state:
            return (frame.nextIndex, frame.endOffset)
        case .mark, .head: return (frame.index.next, frame.baseOffset)
        case .gap:
            let payload = try unsafe scanner.withBytes(
                at: position + UInt64(FrameHeader.size), count: GapPayload.size
            ) { unsafe GapPayload(reading: $0) }
            guard let payload, payload.nextIndex >= frame.index, payload.nextIndex <= .max,
                payload.nextOffset >= frame.baseOffset, payload.nextOffset.isPossible
            else { return (frame.index.next, frame.baseOffset) }
            return (payload.nextIndex, payload.nextOffset)
        }
    }
}

// MARK: - Applying the verdict

extension LogRecovery {
    private mutating func damage(
        _ offsets: Range<Offset>, _ path: String, _ position: UInt64, _ reason: String
    ) {
        report.damages.append(
            Damage(
                offsets: offsets.lowerBound.rawValue..<offsets.upperBound.rawValue, path: path,
                position: position, reason: reason))
    }

    private mutating func note(_ gaps: [RecoveryVerdict.Gap]) {
        for gap in gaps {
            let location: (path: String, position: UInt64)
            if gap.offsets.isEmpty, let run = gap.beforeRun {
                location = (found[runs[run].firstSegment].store.path, runs[run].start)
            } else if gap.afterRun >= 0 {
                let run = runs[gap.afterRun]
                location = (found[run.lastSegment].store.path, run.end)
            } else if startSegment < found.count {
                location = (found[startSegment].store.path, startPosition)
            } else {
                location = (directory, 0)
            }
            report.damages.append(
                Damage(
                    offsets: gap.offsets, path: location.path, position: location.position,
                    reason: gap.offsets.isEmpty
                        ? "data before this position is damaged"
                        : "acknowledged records are missing or damaged"))
        }
    }

    private mutating func assemble(
        _ verdict: RecoveryVerdict, _ regions: [DamagedRegion]?
    ) throws(LogError) -> Result {
        let term = verdict.kept.map { runs[$0].term }.max() ?? .zero
        // Damage that other replicas can repair does not make the log read-only.
        let isDamaged = regions == nil
        var last = startSegment
        var lastEnd = startPosition
        if let gap = verdict.gaps.last, gap.beforeRun == nil, !isDamaged {
            // The missing entries at the end may be in these bytes, so keep all of them.
            last = found.count - 1
            lastEnd = found[last].tailEnd
            if lastEnd > found[last].store.fileSize {
                // Extend the file to the stated end of the last frame, for the next scan.
                let file = found[last].store.file
                try onDisk { () throws(FileError) in try file.truncate(to: lastEnd) }
            }
        } else if let run = verdict.kept.last {
            last = runs[run].lastSegment
            lastEnd = runs[run].end
        } else if last < found.count, found[last].wasScanned, !isDamaged,
            lastEnd == UInt64(StoreHeader.size),
            found[last].store.header.baseOffset != verdict.nextOffset
        {
            // The segments before it never reached the disk, so it is not part of the log.
            precondition(last == 0, "the scan begins with a segment that does not follow")
            last = -1
        }
        // Include a new segment without frames that follows the last one.
        if last >= 0, last + 1 < found.count, !isDamaged, found[last].end == lastEnd,
            found[last + 1].store.header.baseOffset == verdict.nextOffset,
            found[last + 1].store.header.baseIndex == verdict.nextIndex,
            !runs.contains(where: { $0.lastSegment >= last + 1 })
        {
            last += 1
            lastEnd = UInt64(StoreHeader.size)
        }
        if !isDamaged { try cut(after: last, at: lastEnd) }
        try index(verdict, last: last, lastEnd: lastEnd)
        for region in regions ?? [] {
            for number in found.indices
            where found[number].store.header.baseOffset == region.segment {
                found[number].end = max(found[number].end, region.end)
            }
        }
        if !isDamaged, !report.wasClean {
            try renewTail(verdict, last: last, end: lastEnd)
        }
        let closed = try closedSegments(before: last)
        if isDamaged, !found.indices.contains(last), let damage = report.damages.first,
            survey.unfinished.contains(verdict.nextOffset)
        {
            // A damaged log keeps its files, and this unfinished store has the name of the next
            // segment.
            throw .damaged(damage)
        }
        let active = try activeSegment(last, end: lastEnd, verdict, isDamaged: isDamaged)
        let durable = durable
        return Result(
            closed: closed, active: active, nextIndex: verdict.nextIndex,
            nextOffset: verdict.nextOffset,
            term: Term(max(checkpoint?.term ?? .zero, term).rawValue + 1),
            logStartOffset: recordedStart ?? firstOffset(closed, active),
            durableIndex: durable.index, durableOffset: durable.end,
            checkpointSequence: checkpoint?.sequence ?? 0, checkpoint: checkpoint,
            report: report, salts: salts, regions: regions ?? [], isUsable: !isDamaged)
    }

    private func firstOffset(_ closed: [Segment], _ active: ActiveSegment) -> Offset {
        closed.first?.baseOffset ?? active.baseOffset
    }

    /// Truncates the log after a position.
    ///
    /// Removes later files first and syncs the directory, so that none of them reappears.
    private mutating func cut(after last: Int, at end: UInt64) throws(LogError) {
        try onDisk { () throws(FileError) in try survey.removeSuperseded() }
        var removedAny = false
        for segment in found[min(last + 1, found.count)...].reversed() {
            report.cutBytes += segment.store.fileSize
            report.removedSegments.append(segment.store.header.baseOffset)
            try remove(segment: segment.store.header.baseOffset)
            removedAny = true
        }
        for base in survey.unfinished {
            try remove(segment: base)
            removedAny = true
        }
        for name in survey.orphans { try remove(name: name) }
        if removedAny {
            try onDisk { () throws(FileError) in try fileSystem.syncDirectory(directory) }
        }
        guard found.indices.contains(last) else { return }
        let segment = found[last]
        let isTorn = segment.store.fileSize > end
        if isTorn { report.cutBytes += segment.store.fileSize - end }
        guard isTorn || segment.spare > 0 else { return }
        try onDisk { () throws(FileError) in
            // Spare room may be there again after a power failure, but the end of a frame may not.
            guard isTorn else { return try segment.store.file.trimZeros(to: end) }
            try segment.store.file.truncate(to: end)
            try segment.store.file.sync()
        }
    }

    private func remove(segment base: Offset) throws(LogError) {
        try remove(name: SegmentName.store(base))
        for name in [SegmentName.index(base), SegmentName.timeIndex(base)] {
            try remove(name: name)
        }
    }

    private func remove(name: String) throws(LogError) {
        do throws(FileError) {
            try fileSystem.remove(directory + "/" + name)
        } catch  where error.reason == .notFound {
            // Index files need not be there.
        } catch {
            throw .file(error)
        }
    }

    private func closedSegments(before last: Int) throws(LogError) -> [Segment] {
        var closed: [Segment] = []
        for number in 0..<max(0, min(last, found.count)) {
            var segment = found[number]
            let isOnDisk = try saveIndex(of: &segment)
            let next = number + 1 < found.count ? found[number + 1].store.header : nil
            let stated = segment.store.header.cleaned?.maxTimestamp ?? next?.previous?.maxTimestamp
            let maxTimestamp =
                segment.wasScanned ? segment.builder.maxTimestampOrNone : stated ?? .none
            closed.append(
                Segment(
                    directory: directory, fileSystem: fileSystem, store: segment.store.file,
                    header: segment.store.header, size: segment.end, maxTimestamp: maxTimestamp,
                    sparseIndex: isOnDisk ? nil : segment.builder.index.view))
        }
        return closed
    }

    /// Saves the index of a closed segment.
    ///
    /// Returns false if the index has to stay in memory, because the log is damaged or the disk is
    /// full.
    private func saveIndex(of segment: inout Found) throws(LogError) -> Bool {
        guard segment.wasScanned else { return true }
        guard report.damages.isEmpty else { return false }
        do throws(FileError) {
            try segment.builder.save(
                in: directory, of: segment.store.header.salt, on: fileSystem)
            return true
        } catch {
            guard error.reason == .noSpace else { throw .file(error) }
            return false
        }
    }

    /// The segment to append to: the last one, or a new one if none is left.
    private mutating func activeSegment(
        _ last: Int, end: UInt64, _ verdict: RecoveryVerdict, isDamaged: Bool
    ) throws(LogError) -> ActiveSegment {
        if found.indices.contains(last) {
            let header = found[last].store.header
            if let damage = report.damages.first,
                header.baseOffset > verdict.nextOffset || header.baseIndex > verdict.nextIndex
            {
                // The only stores that are left begin after the lost end of the log.
                throw .damaged(damage)
            }
            return ActiveSegment(
                store: found[last].store.file, header: header, size: end,
                builder: found[last].builder)
        }
        let segment = try makeSegment(at: verdict.nextIndex, verdict.nextOffset)
        if isDamaged, settings.isMended {
            // The next start would take the new store for a sound log without members.
            try remove(name: SegmentName.store(verdict.nextOffset))
            try onDisk { () throws(FileError) in try fileSystem.syncDirectory(directory) }
        }
        return segment
    }
}
