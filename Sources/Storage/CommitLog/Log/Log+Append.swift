// SPDX-License-Identifier: Apache-2.0

internal import Bytes
internal import Disk
public import Records

extension Log {
    /// The result of appending one batch.
    public enum AppendOutcome: Sendable, Equatable {
        /// The batch was appended; its first record has this offset.
        case appended(Offset)
        /// The batch was in the log already; its first record has this offset.
        ///
        /// It may not be committed yet.
        case duplicate(Offset)
        /// The batch was rejected and is not in the log.
        case refused(ProducerError)
    }

    /// The results of one append call.
    public struct AppendResult: Sendable {
        /// The outcomes in the order of the batches; fewer than batches if there is a failure.
        public var outcomes: [AppendOutcome]
        /// Why the remaining batches have no outcome; none of them is in the log.
        public var failure: LogError?
        /// The entries without records that were written, each before the outcome at a position.
        package var controlEntries: [(position: Int, entry: LogEntry)] = []
    }

    /// Appends batches in order, each in its own frame.
    ///
    /// Stamps offsets and the leader epoch into the batches in place. The caller has checked the
    /// batches (``RecordBatch/checkHeader(_:sizeMax:)``). They are written when this returns, and
    /// committed when ``highWatermark`` passes them.
    ///
    /// Batches of idempotent producers are checked first, against earlier batches of the same call
    /// too: a duplicate is not appended again, and a sequence gap is refused (KIP-98).
    ///
    /// A failure is either ``LogError/diskFull(_:)``, after which the remaining batches can be
    /// retried, or ``LogError/failed(_:)``, after which the log accepts no more.
    public func append(_ batches: [BatchBuffer], now: Timestamp) -> AppendResult {
        append(batches, as: [], now: now)
    }

    /// Appends batches like ``append(_:now:)``, some of which are parts of transactions.
    ///
    /// A marker whose transaction is not open becomes a no-op, and counts as a duplicate. A header without
    /// its records is a duplicate or is refused.
    ///
    /// - Parameter roles: The role of each batch; empty if none has one.
    package func append(_ batches: [BatchBuffer], as roles: [TransactionRole?], now: Timestamp)
        -> AppendResult
    {
        var result = AppendResult(outcomes: [], failure: nil)
        result.outcomes.reserveCapacity(batches.count)
        var settled = 0
        do throws(LogError) {
            try append(batches, as: roles, now: now, &result, settled: &settled)
        } catch {
            result.failure = error
            result.outcomes.removeLast(result.outcomes.count - settled)
            result.controlEntries.removeAll { $0.position >= settled }
        }
        evictProducers()
        if settings.commitRule == .whenWritten, state == .open { highWatermark = nextOffset }
        return result
    }

    private func append(
        _ batches: [BatchBuffer], as roles: [TransactionRole?], now: Timestamp,
        _ result: inout AppendResult,
        settled: inout Int
    ) throws(LogError) {
        try requireWritable()
        guard !batches.isEmpty else { return }
        if settings.commitRule == .whenWritten, !termIsDurable { try makeTermDurable() }
        if settings.commitRule == .byCaller {
            precondition(term > .zero, "nobody leads yet")
            clock = now
        }
        expireProducers()
        let isMirroring = isMirroring
        var run = FrameBatch(log: self)
        defer { extendLifetime(batches) }
        for (position, batch) in batches.enumerated() {
            var header = unsafe BatchHeader(reading: batch.bytes)
            var begun: TransactionIdentity?
            if header.producerID >= 0 || isMirroring {
                switch admission(of: batch, header, as: roles.isEmpty ? nil : roles[position]) {
                case .append: break
                case .begin(let transaction): begun = transaction
                case .confirm:
                    add(.noOp, [], to: &run, &result)
                    result.outcomes.append(.duplicate(run.nextOffset))
                    continue
                case .duplicate(let offset):
                    // A newer leader may have ended the transaction, and the numbers may be reused.
                    if header.attributes.isTransactional { add(.noOp, [], to: &run, &result) }
                    result.outcomes.append(.duplicate(offset))
                    continue
                case .refused(let error):
                    result.outcomes.append(.refused(error))
                    continue
                }
            }
            let length = UInt64(FrameHeader.size + batch.count)
            let size = active.size + run.byteCount
            if shouldRoll(before: run.nextOffset, forSize: size + length, now: now) {
                try write(run)
                settled = position
                try roll(now: now)
                run = FrameBatch(log: self)
            }
            if let begun { add(.begin, begun.payload, to: &run, &result) }
            result.outcomes.append(.appended(run.nextOffset))
            // Record the batch now, so that later batches of this call are checked against it.
            if header.producerID >= 0 {
                unsafe noteProducer(of: batch.bytes, at: run.nextIndex, run.nextOffset)
            }
            if settings.stampsAppendTime { header = batch.stampAppendTime(now) }
            run.add(batch, header)
        }
        try write(run)
        settled = batches.count
    }

    /// Adds an entry without records before the next outcome; the result keeps it alive.
    private func add(
        _ kind: FrameHeader.Kind, _ payload: [UInt8], to run: inout FrameBatch,
        _ result: inout AppendResult
    ) {
        requireCaller()
        let entry = LogEntry(kind, term: term, baseOffset: run.nextOffset, payload: payload)
        noteProducer(of: entry, at: run.nextIndex)
        result.controlEntries.append((result.outcomes.count, entry))
        run.add([entry])
    }

    /// Writes a mark if the last frames do not state yet that they are durable.
    ///
    /// For the owner of an idle log that records the durable extent nowhere else. With the mark,
    /// recovery can tell damage in the last frames from a torn tail, but it cannot detect that they
    /// were cut off.
    public func markIdle() throws(LogError) {
        guard state == .open, syncedIndex == lastIndex, statedDurableIndex < syncedIndex,
            !active.isEmpty
        else { return }
        let mark = FrameHeader(
            kind: .mark, payloadLength: 0, recordCount: 0, group: group, salt: active.header.salt,
            index: lastIndex, term: settings.commitRule == .byCaller ? termHistory.lastTerm : term,
            baseOffset: nextOffset, maxTimestamp: .none, durableIndex: syncedIndex,
            payloadChecksum: 0)
        var bytes: [UInt8] = []
        mark.append(to: &bytes)
        let position = active.size
        do throws(FileError) {
            try active.store.write(bytes, at: position)
        } catch {
            try undoWrite(error)
        }
        active.size += UInt64(FrameHeader.size)
        statedDurableIndex = syncedIndex
        markIsUnsynced = true
    }

    /// Writes frames after the last one of the active segment and updates the log's state.
    func write(_ run: FrameBatch) throws(LogError) {
        guard run.byteCount > 0 else { return }
        do throws(FileError) {
            try put(run)
        } catch {
            producers.undo()
            transactions.truncate(after: lastIndex)
            try undoWrite(error)
        }
        producers.commit()
        producerShare?.count = producers.count
        redo?.note(run, at: active.size)
        let isReplicated = settings.commitRule == .byCaller
        for header in run.headers {
            active.builder.note(header, at: active.size, interval: settings.indexInterval)
            active.size += UInt64(header.frameLength)
            if isReplicated {
                termHistory.note(
                    term: header.term, index: header.index, offset: header.baseOffset)
                tail.append(header)
            }
        }
        precondition(
            run.nextIndex > nextIndex && run.nextOffset >= nextOffset,
            "indexes and offsets ascend: \(nextIndex), \(nextOffset)")
        nextOffset = run.nextOffset
        nextIndex = run.nextIndex
        statedDurableIndex = syncedIndex
        bytesSinceCheckpoint += run.byteCount
        unsyncedBytes += run.byteCount
        spillIndex(committedBefore: highWatermark)
    }

    /// Writes frames, and new spare room behind them if the present one is too small.
    private func put(_ run: FrameBatch) throws(FileError) {
        let end = active.size + run.byteCount
        if end > active.spareEnd, unsyncedBytes + run.byteCount <= SpareRoom.unsyncedMax,
            redo?.isInUse != true
        {
            let spare = SpareRoom.size(behind: end, settings)
            do throws(FileError) {
                try unsafe active.store.write(
                    run.pieces + SpareRoom.pieces(spare), at: active.size)
                active.spareEnd = end + spare
                return
            } catch  where error.reason == .noSpace {
                // The frames alone may fit.
                try active.store.truncate(to: active.size)
                active.spareEnd = active.size
            }
        }
        try unsafe active.store.write(run.pieces, at: active.size)
    }

    /// Truncates a partial write, so that recovery cannot read it as records.
    ///
    /// - Throws: Always: ``LogError/diskFull(_:)`` if the log is unchanged, ``LogError/failed(_:)``
    ///   otherwise.
    func undoWrite(_ error: FileError) throws(LogError) -> Never {
        do throws(FileError) {
            try active.store.truncate(to: active.size)
            active.spareEnd = active.size
            // The caller may retry after a full disk, so the partial write must not reappear after
            // a power failure.
            if error.reason == .noSpace { try active.store.sync() }
        } catch let second {
            state = .failed(second)
            throw .failed(second)
        }
        guard error.reason == .noSpace else {
            state = .failed(error)
            throw .failed(error)
        }
        throw .diskFull(error)
    }

    // MARK: Rolling

    /// Whether frames from an offset on, which would give the active segment a size, need a new one.
    func shouldRoll(before offset: Offset, forSize size: UInt64, now: Timestamp) -> Bool {
        let count = offset.distance(from: active.baseOffset)
        guard count > 0, !awaitsRewrite else { return false }
        // Skips cover many offsets with few bytes, and an index has 32 bits for them.
        return size > UInt64(settings.segmentSizeMax) || count >= Int(UInt32.max)
            || segmentIsOld(now)
    }

    /// Whether the active segment has reached its maximum age.
    ///
    /// A creation time far in the future comes from a wrong clock, and a rebuilt header has none.
    /// Both count as old, since such a segment would never reach the age.
    func segmentIsOld(_ now: Timestamp) -> Bool {
        let created = active.header.created
        guard created != .none else { return true }
        return now.milliseconds(since: created).magnitude >= settings.segmentAgeMax.magnitude
    }

    /// Closes the active segment if it has records and is older than the settings allow, or if all
    /// its records have expired.
    public func rollIfOld(now: Timestamp) throws(LogError) {
        guard state == .open, nextOffset > active.baseOffset, !awaitsRewrite,
            segmentIsOld(now) || activeSegmentIsExpired(now)
        else { return }
        try roll(now: now)
        // The log start may have passed the segment while it was active.
        collectRemovable()
    }

    /// Closes the active segment and begins the next one, whose header states the size of the
    /// closed one.
    func roll(now: Timestamp) throws(LogError) {
        // Segments are named by their first offset, so an empty segment would leave no new name.
        precondition(nextOffset > active.baseOffset, "a segment without records is not closed")
        let header = StoreHeader(
            group: group, salt: salts.next(), baseOffset: nextOffset, baseIndex: nextIndex,
            previous: StoreHeader.Previous(
                baseOffset: active.baseOffset, size: active.size,
                maxTimestamp: active.builder.maxTimestampOrNone),
            created: now)
        let next: ActiveSegment
        do throws(FileError) {
            try active.removeSpareRoom()
            try active.builder.save(in: directory, of: active.header.salt, on: fileSystem)
            next = try ActiveSegment.create(
                header, head: headFrame(salt: header.salt), in: directory, on: fileSystem)
        } catch {
            // Appends go on in the active segment only if no store says that it has ended.
            let path = directory + "/" + SegmentName.store(nextOffset)
            let status = Result { () throws(FileError) in try fileSystem.status(of: path) }
            if error.reason == .noSpace, case .success(nil) = status { throw .diskFull(error) }
            state = .failed(error)
            throw .failed(error)
        }
        if flushedIndex < lastIndex || !unsyncedStores.isEmpty || markIsUnsynced {
            unsyncedStores.append(active.store)
            markIsUnsynced = false
        }
        closed.append(active.view(in: directory, on: fileSystem, isClosed: true))
        active = next
        redo?.changeStore()
        directoryIsUnsynced = true
    }

    /// Gives the active segment its head, if a crash during the roll has left only the header.
    ///
    /// Once the segment is the first one, only its head may know the term of the entry before it, without
    /// which a follower cannot continue from the log's start.
    func restoreHead() throws(LogError) {
        guard state == .open, settings.commitRule == .byCaller, active.isEmpty, regions.isEmpty,
            termHistory.lastTerm > .zero
        else { return }
        let head = headFrame(salt: active.header.salt)
        do throws(FileError) {
            try active.store.write(head, at: active.size)
            try active.store.sync()
            active.size += UInt64(head.count)
        } catch {
            guard error.reason == .noSpace else { throw .file(error) }
            // The log has to open on a full disk.
            try onDisk { () throws(FileError) in try active.store.truncate(to: active.size) }
        }
    }

    /// The first frame of a new segment, with the term history; empty unless this is a replica's log.
    private func headFrame(salt: UInt64) -> [UInt8] {
        guard settings.commitRule == .byCaller else { return [] }
        return FrameHeader.head(
            termHistory, group: group, salt: salt, after: lastIndex, nextOffset: nextOffset,
            durableIndex: syncedIndex)
    }
}

extension BatchBuffer {
    /// Sets the append time on all records of a checked batch, and returns the updated header.
    fileprivate func stampAppendTime(_ now: Timestamp) -> BatchHeader {
        let attributes = unsafe BatchHeader(reading: bytes).attributes
        unsafe BatchHeader.seal(
            mutableBytes, attributes: attributes.withLogAppendTime, maxTimestamp: now)
        return unsafe BatchHeader(reading: bytes)
    }
}

extension FrameHeader {
    /// Encodes the first frame of a segment.
    static func head(
        _ termHistory: TermHistory, group: UInt64, salt: UInt64, after index: LogIndex,
        nextOffset: Offset, durableIndex: LogIndex
    ) -> [UInt8] {
        let payload = termHistory.encoded
        let frame = FrameHeader(
            kind: .head, payloadLength: payload.count, recordCount: 0, group: group, salt: salt,
            index: index, term: termHistory.lastTerm, baseOffset: nextOffset, maxTimestamp: .none,
            durableIndex: durableIndex, payloadChecksum: CRC32C.checksum(payload))
        var bytes: [UInt8] = []
        frame.append(to: &bytes)
        return bytes + payload
    }
}
