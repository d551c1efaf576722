// SPDX-License-Identifier: Apache-2.0

internal import Bytes
internal import Disk
package import Records

/// The resources of a ``CleaningPass``, in bytes.
package struct CleaningLimits: Sendable, Equatable {
    /// The largest size of the table of keys.
    package var memory = 128 << 20
    /// The approximate amount to read in one step.
    package var stepSize = 2 << 20
    /// The free disk space below which a pass gives up.
    package var freeMin: UInt64 = 0
    /// The largest batch that a message to another replica holds.
    var batchSizeMax = 64 << 20

    /// The default limits.
    package init() {}
}

/// One pass of compaction over a log's closed segments, in bounded steps.
///
/// ```
/// map the keys of the dirty part ──▶ for each run of segments ──────────────▶ write `cleaned`
///                                    write clean.new ─▶ swap ─▶ remove the rest
/// ```
///
/// Any thread may run a ``step(pacing:)``; the log's owner then calls ``Log/advance(_:)``, which makes the swaps.
///
/// `@unchecked Sendable`: one owner at a time. The log's owner hands the pass to the thread that runs a
/// step, and does not touch it until that thread hands it back.
package final class CleaningPass: @unchecked Sendable {
    /// The work of a pass, as the log has planned it.
    struct Plan {
        let directory: String
        let fileSystem: any FileSystem
        let group: UInt64
        let settings: LogSettings
        /// The segments from the log's first one on; the pass removes those that it has cleaned.
        var inputs: [FrameSource.Input]
        /// The offsets whose keys are mapped, as far as the table has room.
        let dirty: Range<Offset>
        let purgeOffset: Offset
        let producers: ProducerTable
        let aborted: AbortedRanges
        /// The last entry that the producers include, and its term.
        let last: (index: LogIndex, term: Term?)
        let state: CleaningState
    }

    /// The next thing to do.
    enum Phase {
        case starting
        case mapping
        /// Begin with the next run of segments, or end the pass.
        case choosing
        /// Find out whether a cleaned segment has to change at all.
        case checking
        case writing
        case swapping(CleanedStoreWriter)
        case removing
        case finished(CleaningState)
    }

    private(set) var plan: Plan
    var phase = Phase.starting
    /// The number of inputs in ``run``.
    private var runCount = 0
    private let hasInputs: Bool
    private let limits: CleaningLimits
    private var pacing: any Pacing = NoPacing()
    private var random: SplitMix64
    private var source = FrameSource([])
    private var offsets: OffsetMap?
    private var aborted = AbortedRanges.Lookup()
    private var filter: BatchFilter?
    private var writer: CleanedStoreWriter?
    /// The store that each run leaves, including the present one.
    private var stores: [StoreVersion] = []

    /// The bytes that the pass has read and written.
    package private(set) var (readBytes, writtenBytes) = (0, 0)

    init(_ plan: Plan, limits: CleaningLimits, seed: UInt64) {
        self.plan = plan
        self.limits = limits
        hasInputs = !plan.inputs.isEmpty
        random = SplitMix64(seed: seed)
    }

    /// The inputs that are being cleaned into one store.
    var run: ArraySlice<FrameSource.Input> { plan.inputs.prefix(runCount) }

    /// The offset below which the store that waits for its swap may lack tombstones; 0 if none waits.
    package var pendingPurge: Offset {
        if case .swapping = phase { plan.purgeOffset } else { .zero }
    }

    /// Does the next part of the work; blocks.
    ///
    /// After an error the pass is over, and the log is as correct as before.
    package func step(pacing: any Pacing = NoPacing()) throws(LogError) {
        self.pacing = pacing
        do throws(LogError) {
            let limit = readBytes + max(1, limits.stepSize)
            while readBytes < limit, try work(until: limit) {}
        } catch {
            discard()
            if case .file(let cause) = error, cause.reason == .noSpace { throw .diskFull(cause) }
            throw error
        }
    }

    /// Removes the unfinished store of a pass that is given up; blocks.
    package func discard() {
        (writer, offsets, filter, phase) = (nil, nil, nil, .choosing)
        // The next pass or start removes it.
        try? CleanedStoreWriter.discard(in: plan.directory, on: plan.fileSystem)
    }

    /// Works in the present phase; returns false if the log's owner has to go on.
    private func work(until limit: Int) throws(LogError) -> Bool {
        switch phase {
        case .starting: try onDisk(start)
        case .mapping: try map(until: limit)
        case .choosing: try onDisk(choose)
        case .checking: try check(until: limit)
        case .writing: try write(until: limit)
        case .removing:
            let bases = run.dropFirst().map(\.segment.baseOffset)
            try onDisk(
                SegmentRemoval(directory: plan.directory, fileSystem: plan.fileSystem, bases: bases)
                    .runAfterSwap)
            phase = .choosing
            // Each run counts as a step, however small it is.
            return false
        case .swapping, .finished: return false
        }
        return true
    }

    private func nextFrame() throws(LogError) -> FrameHeader? {
        let frame = try source.next(pacing: pacing)
        readBytes += frame?.frameLength ?? 0
        return frame
    }

    /// Calls `body` with the batch of the last frame, and the size to which it may be decompressed.
    private func withBatch<Value>(
        of frame: FrameHeader, _ body: (UnsafeRawBufferPointer, Int) throws(BatchError) -> Value
    ) throws(LogError) -> Value {
        try unsafe source.withPayload(of: frame) { batch throws(BatchError) in
            try pacing.openBatch { sizeMax throws(BatchError) in try unsafe body(batch, sizeMax) }
        }
    }

    // MARK: Mapping

    private func start() throws(FileError) {
        // A killed process may have left the name of an earlier cleaned store in the page cache only.
        try plan.fileSystem.syncDirectory(plan.directory)
        let dirty = plan.dirty
        aborted = plan.aborted.lookup(from: .zero, to: dirty.upperBound)
        offsets = OffsetMap(
            keysMax: min(dirty.upperBound.distance(from: dirty.lowerBound), limits.memory),
            memory: limits.memory, hasher: SipHash(key: (random.next(), random.next())))
        source = FrameSource(
            dirty.isEmpty ? [] : plan.inputs.drop { $0.nextOffset <= dirty.lowerBound })
        phase = .mapping
    }

    private func map(until limit: Int) throws(LogError) {
        while readBytes < limit {
            guard let frame = try nextFrame(), frame.baseOffset < plan.dirty.upperBound else {
                return endMapping(at: plan.dirty.upperBound)
            }
            guard frame.kind == .batch, frame.endOffset > plan.dirty.lowerBound else { continue }
            let overflow = try unsafe withBatch(of: frame) { batch, sizeMax throws(BatchError) in
                try unsafe offsets?.insert(
                    batch: batch, within: plan.dirty, except: aborted, openedSizeMax: sizeMax)
            }
            if let overflow { return endMapping(at: overflow) }
        }
    }

    private func endMapping(at end: Offset) {
        filter = offsets.take().map {
            BatchFilter(
                end: end, purgeOffset: plan.purgeOffset, producers: plan.producers,
                aborted: aborted, offsets: $0, sizeMax: limits.batchSizeMax)
        }
        phase = .choosing
    }

    // MARK: Rewriting

    private func choose() throws(FileError) {
        releaseRun()
        let end = filter?.end ?? plan.dirty.lowerBound
        let rest = plan.inputs.prefix { $0.segment.baseOffset < end }
        guard let first = rest.first else { return try finish(at: end) }
        runCount = Self.mergeCount(of: rest, plan.settings)
        stores.append(
            StoreVersion(baseOffset: first.segment.baseOffset, salt: first.segment.header.salt))
        if runCount == 1, first.segment.isCleaned {
            (source, phase) = (FrameSource(run), .checking)
        } else {
            try beginWriting()
        }
    }

    /// Closes the inputs of the last run.
    ///
    /// The file system frees the blocks of a replaced store when it is closed. That takes
    /// milliseconds, which the log's owner would otherwise spend when it drops the pass.
    private func releaseRun() {
        var cleaned = Array(run)
        source = FrameSource([])
        plan.inputs.removeFirst(runCount)
        runCount = 0
        while !cleaned.isEmpty { pacing.step { _ = cleaned.removeLast() } }
    }

    /// The number of leading segments that become one.
    private static func mergeCount(
        of inputs: ArraySlice<FrameSource.Input>, _ settings: LogSettings
    ) -> Int {
        guard let first = inputs.first?.segment.header else { return 0 }
        let expires = settings.retentionAge != nil
        var size: UInt64 = 0
        let fitting = inputs.prefix { input in
            size += input.segment.size
            // Retention deletes a segment only once its newest record has expired.
            let time = input.segment.header.created.milliseconds(since: first.created)
            return size <= UInt64(settings.segmentSizeMax)
                && input.nextOffset.distance(from: first.baseOffset) <= Int(UInt32.max)
                && (!expires || time < settings.segmentAgeMax)
        }
        return max(1, fitting.count)
    }

    private func verdict(on frame: FrameHeader) throws(LogError) -> BatchFilter.Verdict {
        if frame.kind == .begin, frame.baseOffset < filter?.end ?? .zero { return .removed }
        guard frame.kind == .batch else { return .unchanged }
        return try unsafe withBatch(of: frame) { batch, sizeMax throws(BatchError) in
            try unsafe filter?.judge(batch, openedSizeMax: sizeMax) ?? .unchanged
        }
    }

    private func check(until limit: Int) throws(LogError) {
        while readBytes < limit {
            guard let frame = try nextFrame() else {
                phase = .choosing
                return
            }
            guard case .unchanged = try verdict(on: frame) else { return try onDisk(beginWriting) }
        }
    }

    private func beginWriting() throws(FileError) {
        stores[stores.count - 1].advance(random: random.next())
        writer = try CleanedStoreWriter(
            replacing: plan.inputs[0].segment, salt: stores[stores.count - 1].salt,
            indexInterval: plan.settings.indexInterval)
        (source, phase) = (FrameSource(run), .writing)
    }

    private func write(until limit: Int) throws(LogError) {
        guard var writer = writer.take() else { preconditionFailure("no store was begun") }
        try onDisk(requireRoom)
        let before = writer.size
        defer { writtenBytes += Int(writer.size - before) }
        while readBytes < limit {
            guard let frame = try nextFrame() else {
                let last = plan.inputs[runCount - 1]
                let end = LogPosition(index: last.nextIndex, offset: last.nextOffset)
                try onDisk { () throws(FileError) in try writer.finish(before: end, pacing: pacing)
                }
                phase = .swapping(writer)
                return
            }
            switch try verdict(on: frame) {
            case .unchanged:
                try unsafe source.withPayload(of: frame) { unsafe writer.copy(frame, $0) }
            case .replaced(let batch): writer.replace(frame, by: batch)
            case .removed: writer.addSkip(for: frame)
            }
        }
        try onDisk { () throws(FileError) in try writer.flush(pacing: pacing) }
        self.writer = writer
    }

    private func requireRoom() throws(FileError) {
        let free = try plan.fileSystem.space(at: plan.directory).free
        guard free < limits.freeMin + UInt64(limits.stepSize) else { return }
        throw FileError(
            .write, plan.directory + "/" + SegmentName.cleaning, code: 0, reason: .noSpace)
    }

    private func finish(at end: Offset) throws(FileError) {
        var state = plan.state
        if hasInputs {
            (state.cleanOffset, state.firstTombstone) = (end, filter?.firstTombstone)
            state.stores = stores
        }
        // The owner may still hold this pass when the next one allocates its table.
        filter = nil
        try state.write(in: plan.directory, group: plan.group, on: plan.fileSystem)
        phase = .finished(state)
    }
}

extension OffsetMap {
    /// Notes the records of a batch within some offsets; returns the first one that does not fit.
    fileprivate mutating func insert(
        batch: UnsafeRawBufferPointer, within offsets: Range<Offset>,
        except aborted: AbortedRanges.Lookup, openedSizeMax: Int
    ) throws(BatchError) -> Offset? {
        let header = unsafe BatchHeader(reading: batch)
        // The key of a marker is no key of the topic (KAFKA-14055).
        guard !header.attributes.isControl, !aborted.contains(header) else { return nil }
        return try unsafe BatchContent.withRecords(
            RecordBatch.records(of: batch), of: header, sizeMax: openedSizeMax
        ) { records throws(BatchError) in
            var cursor = unsafe RecordCursor(records)
            while let record = try cursor.next() {
                let offset = header.baseOffset.advanced(by: Int(record.offsetDelta))
                guard offsets.contains(offset), let key = record.key else { continue }
                guard unsafe insert(UnsafeRawBufferPointer(rebasing: records[key]), at: offset)
                else { return offset }
            }
            return nil
        }
    }
}
