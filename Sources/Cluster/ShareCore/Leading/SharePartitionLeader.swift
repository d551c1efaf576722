// SPDX-License-Identifier: Apache-2.0

internal import ClusterCore
internal import CommitLog
internal import Completions
internal import Faults
internal import GroupCore
internal import Records

/// Leads one share partition during one state epoch.
///
/// It loads and stores the ``SharePartition``, and writes the partition's dead letters. The state
/// epoch fences earlier leaders: it changes with each load, and with each reset of the offsets.
///
/// ```
/// loading ──▶ ready ◀──▶ reading         every phase ──▶ ended
///    │          ▲           │
///    ▼          └─ paused ◀─┘
/// loadFailed
/// ```
///
/// This object ends when the partition's Raft term ends, when the coordinator fences a state write,
/// or when it has no sessions and no work. The next fetch then creates a new
/// `SharePartitionLeader`.
final class SharePartitionLeader {
    private enum Phase {
        case loading
        /// Loading the state has failed.
        ///
        /// Fetches get the error until the given time; only then is loading tried again.
        case loadFailed(Fault, until: Int64)
        /// A session may begin to read records from the log.
        case ready
        /// A session is reading the next deliverable records, so no other session may read.
        case reading
        /// The last log read has failed, and further reads wait until the given time.
        ///
        /// The error is `nil` if the read returned nothing because memory was short.
        case paused(Fault?, until: Int64)
        case ended
    }

    private enum DeadLetterPhase {
        case idle
        /// A write of dead letters is in flight.
        ///
        /// If it has not ended by the given time, it is reported as blocked.
        case writing(blockedAt: Int64)
        /// The last write of dead letters has failed.
        case failed(retryAt: Int64)
    }

    /// The estimated memory of one in-flight record, in bytes.
    ///
    /// The estimate assumes the worst case, in which no adjacent records share a state.
    private static let recordSize = 96
    /// The number of records that may always be in flight, even if the memory budget is used up.
    private static let guaranteedRecordCount = 16
    /// Milliseconds before a failed load or read is retried.
    private static let retryDelay: Int64 = 250
    /// The delay of work that is not urgent, in milliseconds.
    ///
    /// Examples are storing a change that no client waits for, and retrying a write of dead
    /// letters.
    private static let backgroundDelay: Int64 = 1000
    /// The milliseconds after which an unfinished write of dead letters is reported as blocked.
    ///
    /// This is longer than the timeout of a ``DeadLettersCall``.
    private static let deadLetterTimeout: Int64 = 15_000

    let key: ShareKey
    /// This leader's id in the scheduler.
    private(set) var id: UInt64 = 0
    /// The sessions that consume the partition, in the order in which they get records.
    var sessions: [ShareSession] = [] { didSet { wake() } }

    private unowned let context: ShareContext
    /// The partition's term and offsets, as last read from the host.
    private var log: LeaderLogState
    /// The delivery state of the partition's records; `nil` until the state is loaded.
    private var records: SharePartition?
    private var writer = ShareStateWriter()
    /// The estimated memory of this leader's in-flight records, which counts towards
    /// ``ShareContext/recordFootprint``.
    private(set) var recordFootprint = 0
    private var phase = Phase.loading
    private var deadLetterPhase = DeadLetterPhase.idle
    /// The average bytes per offset in the last log read, used to estimate the size of the next
    /// read.
    private(set) var bytesPerOffset = 256

    init(_ key: ShareKey, _ log: LeaderLogState, _ context: ShareContext) {
        self.key = key
        self.log = log
        self.context = context
        id = context.agenda.add { [self] in runDueWork() }
        context.sessionAndLeaderFootprint += Self.baseSize(of: key)
        ShareStateLoader(key: key, term: log.term, context: context).run(then: handleLoadResult)
    }

    var hasEnded: Bool { if case .ended = phase { true } else { false } }

    /// The error of the last state load or log read; `nil` once the wait before a retry is over.
    var fault: Fault? {
        switch phase {
        case .loadFailed(let fault, _): fault
        case .paused(let fault, _): fault
        case .loading, .ready, .reading, .ended: nil
        }
    }

    /// Returns the estimated fixed memory of a share partition leader, in bytes.
    ///
    /// It includes room for `guaranteedRecordCount` in-flight records.
    static func baseSize(of key: ShareKey) -> Int {
        1024 + key.group.utf8.count + guaranteedRecordCount * recordSize
    }

    private var settings: ShareSettings {
        var settings = context.settings(of: key.group)
        // A topic cannot be its own dead-letter topic: rejected dead letters would loop forever.
        if settings.deadLetterTopic == log.topic { settings.deadLetterTopic = nil }
        return settings
    }

    func refreshSettings() {
        let current = settings
        records?.updateSettings(current, at: context.now)
        wake()
    }

    /// Schedules this share partition leader to run, so that it does any work that is due.
    func wake() { context.agenda.wake(id) }

    // MARK: Loading

    private func handleLoadResult(_ result: Result<ShareStateLoader.LoadedState, Fault>) {
        guard case .loading = phase else {
            return precondition(hasEnded, "\(key) is loaded a second time")
        }
        switch result {
        case .success(let loaded):
            records = SharePartition(
                loaded.state, truncatedAt: loaded.truncationOffset, settings, at: context.now)
            writer.durableState = loaded.state
            phase = .ready
        case .failure(let fault):
            phase = .loadFailed(fault, until: retryTime(after: fault))
            wakeSessions()
        }
        wake()
    }

    private func retryTime(after fault: Fault?) -> Int64 {
        context.now + (fault?.code == .groupNotFound ? Self.backgroundDelay : Self.retryDelay)
    }

    // MARK: Turns

    /// Does the work that is due, sets the timers, and tells waiting sessions of deliverable
    /// records.
    private func runDueWork() {
        let now = context.now
        guard refreshLogState() else { return }
        switch phase {
        case .loadFailed(_, let retryTime) where retryTime <= now:
            return end(because: Fault(.unreachable, "the share partition was not loaded"))
        case .paused(_, let retryTime) where retryTime <= now: phase = .ready
        default: break
        }
        if records != nil { maintainRecords(at: now) }
        let deadline = records?.nextDeadline
        if sessions.isEmpty, writer.isIdle, deadline == nil, writer.durableState.archivingCount == 0
        {
            return end(because: Fault(.cancelled, "the share partition is not in use"))
        }
        for case let time? in [deadline, writer.deadline, retryDeadline, deadLetterDeadline]
        where time > now {
            context.agenda.wake(id, at: time)
        }
        for session in sessions where session.isWaiting {
            guard nextDeliverableRange != nil else { break }
            session.notifyOfRecords()
        }
    }

    /// The time at which the wait after a failed state load or log read ends.
    private var retryDeadline: Int64? {
        switch phase {
        case .loadFailed(_, let time), .paused(_, let time): time
        case .loading, .ready, .reading, .ended: nil
        }
    }

    /// The time at which a write of dead letters is retried, or is reported as blocked.
    private var deadLetterDeadline: Int64? {
        switch deadLetterPhase {
        case .writing(let time), .failed(let time): time
        case .idle: nil
        }
    }

    /// Reloads the partition's term and offsets.
    ///
    /// If the partition's leadership has changed, this share partition leader ends.
    ///
    /// - Returns: `false` if this share partition leader has ended.
    private func refreshLogState() -> Bool {
        guard !hasEnded else { return false }
        do throws(Fault) {
            let current = try context.host.logState(of: key.partition)
            guard current.term == log.term, current.bounds.upperBound >= log.bounds.upperBound
            else {
                throw Fault(.notLeader, "\(log.topic)-\(key.partition.partition) has a new leader")
            }
            log = current
        } catch {
            end(because: error)
        }
        return !hasEnded
    }

    /// Does the periodic work of a loaded share partition.
    ///
    /// It expires locks, skips deleted records, and starts the writes that are due. It then answers
    /// the callers whose state write is durable or has timed out.
    private func maintainRecords(at now: Int64) {
        if records?.expireLocksAndBackoffs(at: now) == true { writer.requestWrite(at: now) }
        if records?.skipOffsets(0..<log.bounds.lowerBound.rawValue) == true {
            writer.requestWrite(at: now + Self.backgroundDelay)
        }
        advanceDeadLetters(at: now)
        if let records, let state = writer.beginWrite(records, at: now) { writeState(state) }
        while let waiter = writer.takeFinishedWaiter(at: now) {
            waiter.callback(waiter.isDurable ? nil : writeTimeoutFault)
        }
        updateFootprint()
    }

    /// Sends the share partition's state to the coordinator; ends this leader if the coordinator
    /// fences the write.
    private func writeState(_ state: ShareState) {
        context.host.callCoordinator(ShareStateCall(key: key, step: .write(state))) {
            [self] result in
            let error: GroupError? =
                switch result {
                case .success(let answer): answer.error
                case .failure: .notCoordinator
                }
            guard error != .fencedState, error != .groupIDNotFound else {
                return end(
                    because: Fault(
                        .notLeader, "the share group \(key.group) was reset or has another leader"))
            }
            writer.endWrite(error == nil ? state : nil, at: context.now)
            wake()
        }
    }

    private var writeTimeoutFault: Fault {
        Fault(
            .deadlineExceeded, "the coordinator of \(key.group) has not stored the acknowledgements"
        )
    }

    /// Recomputes the memory of the in-flight records, and updates the server's total.
    private func updateFootprint() {
        let count = max(0, (records?.inFlight.recordCount ?? 0) - Self.guaranteedRecordCount)
        let size = count * Self.recordSize
        context.recordFootprint += size - recordFootprint
        recordFootprint = size
    }

    private func wakeSessions() {
        for session in sessions { context.agenda.wake(session.id) }
    }

    /// Ends this share partition leader: drops all acquisition locks, and fails the
    /// acknowledgements that are not durable yet.
    func end(because fault: Fault) {
        guard !hasEnded else { return }
        phase = .ended
        records = nil
        updateFootprint()
        context.sessionAndLeaderFootprint -= Self.baseSize(of: key)
        context.remove(self)
        while let waiter = writer.takeWaiter() { waiter.callback(waiter.isDurable ? nil : fault) }
        wakeSessions()
        sessions = []
    }

    // MARK: Dead letters

    /// Starts or retries a write of dead letters, or reports a write that takes too long.
    private func advanceDeadLetters(at now: Int64) {
        switch deadLetterPhase {
        case .idle: writeDeadLetters()
        case .failed(let retryTime): if retryTime <= now { writeDeadLetters() }
        case .writing(let blockedTime):
            guard blockedTime <= now else { return }
            context.deadLetterErrors[key] =
                "a write has not ended; it may be waiting for memory.responses"
        }
    }

    /// Writes the dead letters of records that were rejected or have reached the delivery limit.
    ///
    /// A dead letter is written only after the coordinator has stored the record's status.
    /// Otherwise a new leader could redeliver a record that already has a dead letter.
    private func writeDeadLetters() {
        guard let current = records else { return }
        let spans = writer.durableState.spans.lazy.filter(\.status.isArchiving).flatMap { span in
            current.inFlight.overlapping(span.offsets).map {
                ShareState.Span(
                    $0.offsets.clamped(to: span.offsets), span.status, deliveries: span.deliveries)
            }
        }
        let due = Array(spans)
        guard !due.isEmpty else { return }
        guard let target = current.settings.deadLetterTopic else {
            return archiveRecords(due.map(\.offsets), hasDeadLetters: false)
        }
        deadLetterPhase = .writing(blockedAt: context.now + Self.deadLetterTimeout)
        let letters = DeadLetters(
            key: key, deadLetterTopic: target, sourceTopic: log.topic,
            copiesRecords: current.settings.deadLettersCopy, spans: due)
        context.host.writeDeadLetters(letters) { [self] in handleDeadLetterResult(of: due, $0) }
    }

    /// Handles the result of a write of dead letters.
    ///
    /// Records whose dead letters were written are no longer in flight. A failed write is retried
    /// later.
    ///
    /// - Parameter result: The offset after the last record whose dead letter was written.
    private func handleDeadLetterResult(of spans: [ShareState.Span], _ result: Result<Int64, Fault>)
    {
        guard !hasEnded else { return }
        switch result {
        case .success(let end):
            archiveRecords(spans.map { $0.offsets.clamped(to: 0..<end) }, hasDeadLetters: true)
        case .failure(let fault):
            context.deadLetterErrors[key] = fault.message
            deadLetterPhase = .failed(retryAt: context.now + Self.backgroundDelay)
            // Write the share state too: only the coordinator's response reveals whether the group
            // was deleted.
            writer.requestWrite(at: context.now + 5 * Self.backgroundDelay)
        }
        wake()
    }

    /// Finishes records that are waiting for their dead letters.
    ///
    /// It also requests a state write, to store that change.
    private func archiveRecords(_ ranges: [Range<Int64>], hasDeadLetters: Bool) {
        for offsets in ranges { records?.archiveRecords(offsets, hasDeadLetters: hasDeadLetters) }
        context.deadLetterErrors[key] = nil
        deadLetterPhase = .idle
        writer.requestWrite(at: context.now)
    }

    // MARK: Sessions

    /// Requests a state write, which verifies that the state epoch is still current.
    ///
    /// - Returns: The write's sequence number; the epoch is verified once that write is durable.
    func verifyEpoch() -> UInt64 {
        wake()
        return writer.requestWrite(at: context.now)
    }

    /// Whether the state write with this sequence number, or a later write, is durable.
    func isDurable(_ sequence: UInt64) -> Bool { sequence <= writer.durableState.sequence }

    /// The maximum number of records in flight, given the group's setting and the free memory.
    private var inFlightLimit: Int {
        // Deliver no new records while state writes fail: members could not acknowledge them.
        guard let records, !writer.hasFailed else { return 0 }
        let room = context.freeRecordBytes / Self.recordSize
        // Take only half of the free memory, so that some is left for other partitions.
        return min(
            records.settings.inFlightLimit,
            max(Self.guaranteedRecordCount, records.inFlight.recordCount + room / 2))
    }

    private var mayBeginRead: Bool {
        switch phase {
        case .ready: true
        case .paused(_, let retryTime): retryTime <= context.now
        case .loading, .loadFailed, .reading, .ended: false
        }
    }

    /// The next offsets that a session may read and acquire; `nil` if none are deliverable now.
    var nextDeliverableRange: SharePartition.DeliverableRange? {
        guard mayBeginRead, let isolation = records?.settings.isolation else { return nil }
        let end = log.end(for: isolation)
        return records?.nextDeliverableRange(before: end.rawValue, inFlightLimit: inFlightLimit)
    }

    /// Reserves the next deliverable records for a session's log read, so that no other session
    /// reads the same records.
    func beginRead(by session: ShareSession) {
        precondition(mayBeginRead, "a read of \(key) begins in the phase \(phase)")
        phase = .reading
        // Move the session to the back of the list, so that the sessions get records in turn.
        if let index = sessions.firstIndex(where: { $0 === session }) {
            sessions.append(sessions.remove(at: index))
        }
    }

    /// Acquires the records that a log read has returned, and returns the batches that contain
    /// them.
    func endRead(
        _ read: ShareLogRead, _ result: Result<FetchedBatches, Fault>,
        into acquisition: inout Acquisition
    ) -> FetchedBatches? {
        guard refreshLogState() else { return nil }
        guard case .reading = phase else {
            preconditionFailure("a read of \(key) ends in the phase \(phase)")
        }
        phase = .ready
        wake()
        switch result {
        case .success(let found) where found.nextOffset > read.offset:
            writer.requestWrite(at: context.now + Self.backgroundDelay)
            defer { updateFootprint() }
            return acquireBatches(
                found.filtered(for: read.isolation), from: read.offset.rawValue, &acquisition)
        // An empty read means that other reads have used up the memory.
        case .success: if acquisition.recordCount == 0 { pauseReads(because: nil) }
        case .failure(let fault):
            if read.offset >= log.bounds.lowerBound { pauseReads(because: fault) }
        }
        return nil
    }

    /// Suspends log reads for a short time, after a read has failed or got no memory.
    private func pauseReads(because fault: Fault?) {
        phase = .paused(fault, until: retryTime(after: fault))
        wakeSessions()
    }

    /// Acquires the deliverable records in `found`, and returns the batches with acquired records.
    private func acquireBatches(
        _ found: FetchedBatches, from start: Int64, _ acquisition: inout Acquisition
    ) -> FetchedBatches? {
        let inFlightLimit = inFlightLimit
        var next = start
        var kept = [Range<Int>]()
        var offsetCount = 0
        for slice in found.slices {
            let header = found.header(slice)
            guard header.recordCount > 0, header.endOffset.rawValue > next else { continue }
            offsetCount += header.endOffset.distance(from: header.baseOffset)
            let before = acquisition.recordCount
            let isWanted = acquisition.hasRoom(forBatchOf: slice.count)
            let whole = header.baseOffset.rawValue..<header.endOffset.rawValue
            let isCompacted = isWanted && header.recordCount < whole.count
            // Leave out offsets that compaction has removed. If they were acquired, librdkafka
            // might never acknowledge them, because they come without any record.
            let ranges = isCompacted ? found.keeping([slice]).recordOffsetRanges : nil
            for index in ranges?.indices ?? 0..<1 {
                let range = (ranges?[index] ?? whole).clamped(to: next..<Int64.max)
                if next < range.lowerBound { records?.skipOffsets(next..<range.lowerBound) }
                next = range.upperBound
                guard isWanted, acquisition.hasRoom(forBatchOf: 0) else { continue }
                records?.acquire(range, inFlightLimit: inFlightLimit, into: &acquisition)
            }
            guard acquisition.recordCount > before else { continue }
            kept.append(slice)
            acquisition.bytesLeft -= slice.count
        }
        records?.skipOffsets(next..<max(next, found.nextOffset.rawValue))
        records?.noteDelivery(of: acquisition.acquired)
        // Read more bytes next time if this read found only transaction markers and aborted
        // batches.
        bytesPerOffset = min(
            offsetCount > 0 ? found.byteCount / offsetCount + 1 : 4 * bytesPerOffset, 1 << 20)
        return kept.isEmpty ? nil : found.keeping(kept)
    }

    /// Applies a session's acknowledgements, and calls `callback` once they are durable or have
    /// failed.
    ///
    /// `callback` is never called before this method returns.
    func acknowledge(
        _ ranges: [Acknowledgement.ValidatedRange], by sessionID: UInt64,
        then callback: @escaping ShareStateWriter.Callback
    ) throws(ShareError) {
        guard try records?.acknowledge(ranges, by: sessionID, at: context.now) != nil else {
            throw .locksLost
        }
        writer.waitForWrite(at: context.now, then: callback)
        wake()
    }

    /// Whether the share session with the id `sessionID` holds any acquisition lock.
    func hasLocks(of sessionID: UInt64) -> Bool {
        records?.inFlight.spans.contains { $0.state.lockOwner == sessionID } ?? false
    }

    /// Releases the records that a session has acquired, and increases their delivery count.
    func releaseRecords(of sessionID: UInt64) {
        if records?.releaseRecords(of: sessionID, at: context.now) == true { _ = verifyEpoch() }
    }

    /// Makes a session's acquired records available again without increasing their delivery count.
    func unlockRecords(of sessionID: UInt64) {
        records?.unlockRecords(of: sessionID)
        wake()
    }

    // MARK: Invariants

    /// Checks the invariants that hold after ``ShareNode/endTurn()``.
    ///
    /// - Parameter openSessions: The ids of the open share sessions.
    func checkInvariants(openSessions: Set<UInt64>) {
        switch phase {
        case .loading, .loadFailed:
            precondition(records == nil, "\(key) has records before it is loaded")
        case .ready, .reading, .paused: precondition(records != nil, "\(key) is not loaded")
        case .ended: preconditionFailure("the leader of \(key) has ended, but is still registered")
        }
        writer.checkInvariants()
        records?.checkInvariants(at: context.now)
        precondition(
            sessions.allSatisfy { openSessions.contains($0.id) },
            "\(key) offers records to a closed session")
        for span in records?.inFlight.spans ?? [] {
            precondition(
                span.state.lockOwner.map(openSessions.contains) ?? true,
                "a closed session still locks the offsets \(span.offsets) of \(key)")
        }
    }
}

extension ShareError {
    /// The error for an acknowledgement that arrives while the share partition is not loaded.
    static let locksLost = invalidRecordState("the member holds no record of the partition")
}
