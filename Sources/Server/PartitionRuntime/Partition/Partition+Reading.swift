// SPDX-License-Identifier: Apache-2.0

public import CommitLog
public import Faults
internal import HostCore
public import Records
internal import Synchronization
internal import Threading

// Reads use the last published snapshot, without the log thread.
extension Partition {
    /// Limit of bytes that a read copies from the page cache: some tens of microseconds of work.
    private static let cachedReadMax = 256 << 10
    /// Limit of such reads that yield nothing but markers and aborted batches.
    private static let cachedReadsMax = 4

    /// Reads whole batches on the calling thread, from the batch that holds `offset` up to the last stable
    /// offset, without the markers of transactions and without aborted batches.
    ///
    /// - Parameters:
    ///   - bytesMax: Approximate limit; the first batch is returned whole even if it is larger.
    ///   - mayBlock: Whether the call may wait for the disk.
    ///   - memory: Allocates the memory for the batches.
    /// - Returns: No batches if none follows. `nil` if the page cache lacks the
    ///   batches and the call may not block: repeat it on another thread (``onReaderThread(_:)``).
    ///   Also `nil` for records that are only in the bucket, which ``read(from:bytesMax:)`` returns.
    /// - Throws: ``Faults/ErrorCode/offsetOutOfRange`` outside of the log,
    ///   ``Faults/ErrorCode/dataLoss`` for damaged records, but ``Faults/ErrorCode/notLeader`` while
    ///   they are being repaired from another replica.
    public func read(
        from offset: Offset, bytesMax: Int, mayBlock: Bool,
        into memory: @escaping BatchMemory.Source = BatchMemory.heap
    ) throws(Fault) -> FetchedBatches? {
        var next = offset
        for _ in 0..<(mayBlock ? .max : Self.cachedReadsMax) {
            guard
                let found = try readStored(
                    from: next, bytesMax: bytesMax, isolation: .committed, mayBlock: mayBlock,
                    into: memory)
            else { break }
            let visible = found.filtered(for: .committed)
            if found.isEmpty || !visible.isEmpty { return visible }
            next = found.nextOffset
        }
        return nil
    }

    /// Reads like ``read(from:bytesMax:mayBlock:into:)``, with markers and aborted batches.
    ///
    /// Returns `nil` for archived records even if it may block.
    ///
    /// - Parameter reader: Shares large reads with other readers, whose memory it may then get.
    package func readStored(
        from offset: Offset, bytesMax: Int, isolation: Isolation, mayBlock: Bool,
        into memory: @escaping BatchMemory.Source = BatchMemory.heap,
        as reader: SharedReads.Reader? = nil
    ) throws(Fault) -> FetchedBatches? {
        let snapshot = try snapshot().limited(to: isolation)
        guard !snapshot.isArchived(offset) else { return nil }
        func fromStore() throws(Fault) -> FetchedBatches? {
            try read(snapshot, from: offset, bytesMax: bytesMax, mayBlock: mayBlock, into: memory)
        }
        guard let reader else { return try fromStore() }
        return try reader.read(
            from: offset, bytesMax: bytesMax, in: group, of: snapshot, fromStore: fromStore)
    }

    /// Reads from a snapshot; `nil` if the call would have to wait for the disk and may not block.
    private func read(
        _ snapshot: LogSnapshot, from offset: Offset, bytesMax: Int, mayBlock: Bool,
        into memory: @escaping BatchMemory.Source
    ) throws(Fault) -> FetchedBatches? {
        // At the end of the log there is nothing to wait for.
        if mayBlock || (snapshot.highWatermark...snapshot.uncommittedEnd).contains(offset) {
            return try read(snapshot, from: offset, bytesMax: bytesMax, into: memory)
        }
        do throws(LogError) {
            return try snapshot.readCached(
                from: offset, bytesMax: min(bytesMax, Self.cachedReadMax),
                verifying: disk.verifiesReads, into: memory)
        } catch {
            throw readFault(for: error)
        }
    }

    /// Reads whole batches like ``read(from:bytesMax:mayBlock:into:)``; a task that needs the disk
    /// is suspended, also while damaged records are being repaired.
    public func read(from offset: Offset, bytesMax: Int) async throws(Fault) -> FetchedBatches {
        try await read(from: offset, bytesMax: bytesMax, isolation: .committed)
    }

    /// Reads like ``read(from:bytesMax:)`` for a kind of reader; never returns markers.
    public func read(from offset: Offset, bytesMax: Int, isolation: Isolation) async throws(Fault)
        -> FetchedBatches
    {
        try await read(
            from: offset, bytesMax: bytesMax, isolation: isolation, into: BatchMemory.heap)
    }

    /// Reads like ``read(from:bytesMax:isolation:)``, into the caller's memory.
    package func read(
        from offset: Offset, bytesMax: Int, isolation: Isolation,
        into memory: @escaping BatchMemory.Source
    ) async throws(Fault) -> FetchedBatches {
        var next = offset
        while true {
            let found = try await readStored(
                from: next, bytesMax: bytesMax, isolation: isolation, into: memory)
            let visible = found.filtered(for: isolation)
            if found.isEmpty || !visible.isEmpty { return visible }
            guard !Task.isCancelled else {
                throw Fault(.cancelled, "the read of \(name) was cancelled")
            }
            next = found.nextOffset
        }
    }

    /// The first offset from one on whose record a reader of committed records may still get.
    ///
    /// Steps over markers, aborted batches and the offsets that compaction has removed. A call reads
    /// at most 16 MiB, and the next one continues there.
    package func firstVisibleOffset(from offset: Offset) async -> Offset {
        let known = invisible.withLock { $0 }
        var next = known.contains(offset) ? known.upperBound : offset
        defer {
            let start = known.contains(offset) ? known.lowerBound : offset
            if next > max(start, known.upperBound) { invisible.withLock { $0 = start..<next } }
        }
        for step in 0..<21 {
            // A partition that cannot be read has no better answer.
            guard let snapshot = try? snapshot(), !snapshot.isArchived(next),
                next < max(snapshot.markersEnd, snapshot.cleanOffset),
                let found = try? await readOnce(
                    from: next, bytesMax: 16 << (10 + min(step, 6)), isolation: .committed,
                    into: BatchMemory.heap)
            else { break }
            var first: Offset?
            found.filtered(for: .committed).forEachBatch { batch in
                let header = BatchHeader(reading: batch)
                if header.recordCount > 0 { first = first ?? header.baseOffset }
            }
            next = max(next, first ?? found.nextOffset)
            if first != nil || found.isEmpty { break }
        }
        return next
    }

    private func readStored(
        from offset: Offset, bytesMax: Int, isolation: Isolation,
        into memory: @escaping BatchMemory.Source
    ) async throws(Fault) -> FetchedBatches {
        while true {
            do throws(Fault) {
                return try await readOnce(
                    from: offset, bytesMax: bytesMax, isolation: isolation, into: memory)
            } catch {
                // Most repairs take one round trip. The sleep fails when the task is cancelled.
                guard error == repairFault, withdrawal == nil,
                    (try? await Task.sleep(for: Self.repairPause)) != nil
                else { throw error }
            }
        }
    }

    private func readOnce(
        from offset: Offset, bytesMax: Int, isolation: Isolation,
        into memory: @escaping BatchMemory.Source
    ) async throws(Fault) -> FetchedBatches {
        // Reads near the tail find their bytes in memory, which saves two thread switches.
        if let cached = try readStored(
            from: offset, bytesMax: bytesMax, isolation: isolation, mayBlock: false, into: memory)
        {
            return cached
        }
        let snapshot = try snapshot().limited(to: isolation)
        if snapshot.isArchived(offset) {
            return try await readArchived(snapshot, from: offset, bytesMax: bytesMax, into: memory)
        }
        return try await disk.readers.run { () throws(Fault) in
            try self.read(snapshot, from: offset, bytesMax: bytesMax, into: memory)
        }
    }

    /// Reads from a snapshot, and waits for the disk if necessary.
    private func read(
        _ snapshot: LogSnapshot, from offset: Offset, bytesMax: Int,
        into memory: @escaping BatchMemory.Source
    ) throws(Fault) -> FetchedBatches {
        do throws(LogError) {
            let result = try snapshot.read(
                from: offset, bytesMax: bytesMax, verifying: disk.verifiesReads, into: memory)
            if let damaged = result.damagedIndex { rebuildIndex(of: damaged) }
            return result.batches
        } catch {
            throw readFault(for: error)
        }
    }

    /// Passes all committed records from an offset on to `body`, in order.
    ///
    /// Blocks, also while damaged records are being repaired.
    ///
    /// - Returns: The offset after the last record.
    @discardableResult
    package func replay(
        from start: Offset, _ body: (Record) throws(Fault) -> Void
    ) throws(Fault) -> Offset {
        var next = start
        while true {
            do throws(Fault) {
                return try snapshot().replay(
                    from: next, of: name, damagedIndex: rebuildIndex, fault: readFault
                ) { record throws(Fault) in
                    try body(record)
                    next = record.offset.advanced(by: 1)
                }
            } catch {
                guard error == repairFault, withdrawal == nil else { throw error }
                disk.clock.machine.pause(UInt32(Self.repairPause / .microseconds(1)))
            }
        }
    }

    /// Runs a call on a thread that may wait for the disk.
    ///
    /// - Returns: Whether it will run: not when the server is stopping.
    public func onReaderThread(_ body: @escaping @Sendable () -> Void) -> Bool {
        disk.readers.submit(body)
    }

    /// The offsets that can be read, from the log start to the high watermark.
    ///
    /// - Throws: The reason if the partition cannot be read.
    public var bounds: Range<Offset> {
        get throws(Fault) {
            let snapshot = try snapshot()
            return snapshot.logStartOffset..<snapshot.highWatermark
        }
    }

    /// Whether the partition can be read, though it may have failed.
    public var isReadable: Bool { published.withLock { $0.snapshot != nil } }

    // MARK: Waiting for records

    /// Returns once the last stable offset is beyond `offset`; does not poll.
    ///
    /// - Throws: ``Faults/ErrorCode/cancelled`` when the task is cancelled;
    ///   ``Faults/ErrorCode/shuttingDown`` or ``Faults/ErrorCode/topicNotFound`` when the partition
    ///   goes away.
    public func waitForRecords(beyond offset: Offset) async throws(Fault) {
        try await waitForRecords(beyond: offset, isolation: .committed)
    }

    /// Waits like ``waitForRecords(beyond:)``, for a kind of reader.
    public func waitForRecords(beyond offset: Offset, isolation: Isolation) async throws(Fault) {
        let waiter = Waiter()
        if try register(waiter, beyond: offset, isolation: isolation) { try await waiter.wait() }
    }

    /// Waits like ``waitForRecords(beyond:)``, but no longer than `limit`.
    ///
    /// - Throws: Also ``Faults/ErrorCode/deadlineExceeded``.
    package func waitForRecords(beyond offset: Offset, atMost limit: Duration) async throws(Fault) {
        let waiter = Waiter()
        guard try register(waiter, beyond: offset) else { return }
        try await waiter.wait(
            atMost: limit,
            orFail: Fault(.deadlineExceeded, "\(name) has no records after \(offset) yet"))
    }

    /// Registers a watch that calls back once the last stable offset is beyond `offset`, the partition gets
    /// another leader, or it ends.
    ///
    /// - Returns: Whether the watch was registered; `false` if that offset is beyond
    ///   already.
    public func watch(_ watch: RecordsWatch, beyond offset: Offset) throws(Fault) -> Bool {
        try register(watch, beyond: offset)
    }

    private func register(
        _ waiter: any RecordsWaiter, beyond offset: Offset, isolation: Isolation = .committed
    ) throws(Fault) -> Bool {
        let result = published.withLock { published -> Result<Bool, Fault> in
            if let refusal = published.refusal { return .failure(refusal) }
            guard let end = published.end(for: isolation), end <= offset else {
                return .success(false)
            }
            // Drop cancelled waiters whenever the count reaches a power of two.
            if published.waiters.count >= 64, published.waiters.count.nonzeroBitCount == 1 {
                published.waiters.removeAll { $0.waiter.isDone }
            }
            published.waiters.append((offset, isolation, waiter))
            return .success(true)
        }
        return try result.get()
    }
}

// MARK: - Deprecated names

extension Partition {
    /// Reads whole batches from the page cache; `nil` at the high watermark, and where the disk is
    /// needed.
    @available(*, deprecated, renamed: "read(from:bytesMax:mayBlock:into:)")
    public func readCached(
        from offset: Offset, bytesMax: Int,
        into memory: @escaping BatchMemory.Source = BatchMemory.heap
    ) throws(Fault) -> FetchedBatches? {
        let found = try read(from: offset, bytesMax: bytesMax, mayBlock: false, into: memory)
        return found?.isEmpty == false ? found : nil
    }

    /// Reads whole batches on the calling thread, which may wait for the disk.
    @available(*, deprecated, renamed: "read(from:bytesMax:mayBlock:into:)")
    public func readBlocking(
        from offset: Offset, bytesMax: Int,
        into memory: @escaping BatchMemory.Source = BatchMemory.heap
    ) throws(Fault) -> FetchedBatches {
        guard let found = try read(from: offset, bytesMax: bytesMax, mayBlock: true, into: memory)
        else {
            throw Fault(
                .invalidArgument, "\(name) has offset \(offset) only in object storage",
                hint: "Read it with read(from:bytesMax:).")
        }
        return found
    }
}
