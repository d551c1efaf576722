// SPDX-License-Identifier: Apache-2.0

internal import Bytes
internal import ClusterCore
internal import CommitLog
internal import Faults
internal import GroupCore
internal import HostCore
internal import Records
internal import Replication

/// The state machine that copies one partition, during one term of its local leader.
///
/// ```
/// inactive ─▶ readingPosition ─▶ findingLeader ─▶ checkingDivergence ─▶ fetchable ⇄ fetching
///                   ▲                  │                  │                 │
///                   │                  └──────────────────┴─────────────────┴─▶ stopping
///                   └── from any active state: after a failure, or after proposing to stop
/// ```
///
/// An ``Attempt`` to copy lasts from `findingLeader` until a failure or a deactivation. Any
/// state becomes `inactive` when the mirror is paused, the partition is stopped or the topic is
/// promoted. The ``MirrorFetcher`` performs all requests, and reports their results to this type.
///
/// Invariants, which ``checkInvariants()`` checks:
/// - at most one write is in flight, and none between reading the position and the first fetch;
/// - only an attempt that has passed its ``DivergenceCheck`` has queued batches;
/// - queued batches ascend and end at the next offset to fetch, which the local log never passes;
/// - an inactive partition reports no failure.
final class PartitionCopier {
    enum State: Equatable {
        /// No records are to be copied.
        case inactive
        /// The partition waits to learn the local log's position: its end offset and mirroring
        /// state.
        case readingPosition
        /// The copy attempt waits for a Metadata response that names the leader at the source.
        case findingLeader
        /// The copy attempt waits for the result of its ``DivergenceCheck``.
        case checkingDivergence
        /// The partition can join the next fetch, once its queue has room.
        case fetchable(FetchCursor)
        /// A fetch is in flight; earlier batches may be appended meanwhile.
        case fetching(FetchCursor)
        /// Copying cannot continue.
        ///
        /// Once the fetched batches are committed, the partition is recorded as stopped in the
        /// metadata log.
        case stopping(PendingStop)
    }

    /// A decision to stop copying the partition, which is not in the metadata log yet.
    struct PendingStop: Equatable {
        var kind: MirrorStop.Kind
        var reason: String
        /// The offset after the last fetched batch.
        var offset: Offset
        /// Whether the reason to stop was found in a fetch response, rather than by the
        /// ``DivergenceCheck``.
        var isFromFetch: Bool
    }

    /// One attempt to copy the partition, from `findingLeader` until a failure or a deactivation.
    ///
    /// Each request to the source remembers its attempt, so that a response to an earlier attempt
    /// can be ignored.
    struct Attempt {
        let copier: PartitionCopier
        fileprivate let number: Int

        var isCurrent: Bool { copier.attemptNumber == number }
    }

    /// A request to the local log or to the metadata log, which the fetcher has to perform.
    enum Write {
        /// Append to the local log, or only read the log's offsets and mirroring state.
        case logRequest(MirrorStep)
        /// Record in the metadata log that copying has stopped.
        case stopProposal(MirrorStop)
    }

    /// The kind of ``Write`` that the fetcher has begun and not yet completed.
    private enum WriteInFlight {
        case positionRead
        case append(AppendQueue.InFlight)
        case stopProposal(MirrorStop)
    }

    /// The milliseconds to wait before the local log's offsets are read again.
    private static let positionReadDelay: Int64 = 50
    /// The milliseconds to wait before retrying an append that the log has refused.
    private static let appendRetryDelay: Int64 = 3
    /// The milliseconds for which the log may refuse appends before the copy attempt fails.
    private static let appendTimeout: Int64 = 1000

    let group: RaftGroupID
    let key: TopicPartition
    let term: Term
    private let creationTime: Timestamp

    private(set) var topic: ClusterState.Topic
    private var tombstones = TombstoneWindow()

    private(set) var state = State.inactive
    /// The number of the current copy attempt.
    private var attemptNumber = 0
    /// The offsets and the mirroring state of the local log, after the last read or append.
    ///
    /// It is `nil` until the log has been read in this term.
    private(set) var position: MirrorPosition?
    private(set) var queue = AppendQueue()
    private var writeInFlight: WriteInFlight?
    /// Tracks the time up to which the local log has all records of the source.
    private(set) var catchUpTracker = CatchUpTracker()

    /// The reason for the last failure, and the time at which the current series of failures began.
    private(set) var failure: (reason: String, since: Int64)?
    /// The earliest time of the next ``Write``; `nil` if no write has been delayed yet.
    private(set) var nextWriteTime: Int64?
    private var backoff = Backoff<Int64>(first: 50, limit: 5000)

    /// The sort key of the partition in a fetch request.
    ///
    /// A partition that has received records gets the highest rank, and so is listed last.
    private(set) var fetchRank = 0
    /// Whether the partition is fetched alone, because a response that included it was too large.
    private(set) var needsOwnFetch = false
    /// The last fetch offset that the source rejected as out of range, and the source's leader
    /// epoch at that time.
    private var outOfRange: (offset: Offset, epoch: Int32?)?
    /// The offsets up to the source's end for which the last responses had no batch.
    private var emptyTail: EmptyTail?

    init(_ partition: Int, of topic: ClusterState.Topic, term: Term, at now: Timestamp) {
        group = RaftGroupID(topic: topic.id, partition: partition)
        key = TopicPartition(topic: topic.name, partition: Int32(partition))
        self.topic = topic
        self.term = term
        creationTime = now
    }

    /// The current copy attempt.
    var attempt: Attempt { Attempt(copier: self, number: attemptNumber) }

    /// Whether a request to the local log, or a proposal to stop the partition, is in flight.
    var isWriting: Bool { writeInFlight != nil }

    /// Whether an append to the local log is in flight.
    var isAppending: Bool { if case .append = writeInFlight { true } else { false } }

    /// The latest reason why copying of this partition stopped, as the metadata log records it.
    ///
    /// Copying may have resumed since, if an operator has accepted the loss of records.
    var lastStop: MirrorStop? { topic.mirror?.stop(of: Int(key.partition)) }

    /// Whether the log may begin at the mirror's start time; call only during a copy attempt.
    ///
    /// A compacted topic may not: the latest value of a key can be of any age.
    var mayStartAtTime: Bool { attemptPosition.hasCopiedNothing && tombstones.retention == nil }

    /// The isolation of the fetches, which is the same throughout a copy attempt.
    var isolation: Isolation { tombstones.isBrief ? .committed : .uncommitted }

    /// Returns the source's end at the last fetch, or else the recorded one if the log lacks it.
    func sourceEnd(beyond logEnd: Offset) -> Offset? {
        catchUpTracker.sourceEnd ?? (recordedSourceEnd > logEnd ? recordedSourceEnd : nil)
    }

    /// The source's end, if neither the metadata log nor the fetched batches have reached it.
    var unrecordedSourceEnd: Offset? {
        guard topic.mirror?.phase == .copying, let end = catchUpTracker.sourceEnd else {
            return nil
        }
        let fetchedEnd =
            switch state {
            case .fetchable(let cursor), .fetching(let cursor): cursor.nextOffset
            default: position?.end ?? .zero
            }
        return end > max(fetchedEnd, recordedSourceEnd) ? end : nil
    }

    private var recordedSourceEnd: Offset {
        Offset(topic.mirror?.knownEnd(of: Int(key.partition)) ?? 0)
    }

    /// Returns an upper bound of the milliseconds by which the partition is behind its source.
    ///
    /// - Parameter storedTime: The last catch-up time that is stored in the log. Pass it if
    ///   `position` may not have been read yet.
    func lag(at now: Timestamp, storedTime: Timestamp? = nil) -> Int64 {
        let caughtUpTime = [catchUpTracker.caughtUpTime, storedTime].compactMap(\.self).max()
        let lag = max(0, now.milliseconds(since: caughtUpTime ?? creationTime))
        // Report a short lag as zero if the log has reached the source's end: the long poll would
        // have returned any new record.
        let isAtEnd =
            failure == nil && hasPassedDivergenceCheck && position?.end == catchUpTracker.sourceEnd
        return isAtEnd && lag <= 3 * Int64(MirrorFetcher.fetchWaitMax) ? 0 : lag
    }

    /// Whether the current copy attempt has passed its ``DivergenceCheck``.
    private var hasPassedDivergenceCheck: Bool {
        switch state {
        case .inactive, .readingPosition, .findingLeader, .checkingDivergence: false
        case .fetchable, .fetching: true
        case .stopping(let stop): stop.isFromFetch
        }
    }

    /// The offsets and the mirroring state of the local log; call only during a copy attempt.
    var attemptPosition: MirrorPosition {
        guard let position else { preconditionFailure("\(key) has no position in \(state)") }
        return position
    }

    // MARK: Activation and failures

    /// Applies the topic's current state, which starts or ends the copying of the partition.
    func update(topic: ClusterState.Topic, tombstoneRetention: Int64?, isPaused: Bool) {
        let formerIsolation = isolation
        self.topic = topic
        tombstones.update(retention: tombstoneRetention, lastStop: lastStop)
        guard !isPaused, topic.mirror?.phase == .copying, lastStop?.holds != true else {
            return deactivate()
        }
        if state == .inactive || isolation != formerIsolation { transition(to: .readingPosition) }
    }

    /// Ends the copying of the partition, and forgets any failure.
    func deactivate() {
        transition(to: .inactive)
        failure = nil
    }

    /// Ends the copy attempt, and delays the next attempt with exponential backoff.
    func failAttempt(_ reason: String, at now: Int64) {
        guard state != .inactive else { return }
        transition(to: .readingPosition)
        failure = (reason, failure?.since ?? now)
        nextWriteTime = now + backoff.next()
    }

    private func clearFailure() {
        failure = nil
        backoff.reset()
    }

    /// Changes the state, and traps on a transition that the type's diagram does not show.
    ///
    /// Ending a copy attempt drops its queued batches.
    private func transition(to next: State) {
        switch (state, next) {
        case (_, .inactive), (_, .readingPosition):
            attemptNumber += 1
            queue = AppendQueue()
            emptyTail = nil
        case (.readingPosition, .findingLeader), (.findingLeader, .checkingDivergence),
            (.checkingDivergence, .fetchable), (.fetchable, .fetching), (.fetching, .fetchable),
            (.fetchable, .fetchable), (.findingLeader, .stopping), (.checkingDivergence, .stopping),
            (.fetchable, .stopping):
            break
        default: preconditionFailure("\(key) cannot go from \(state) to \(next)")
        }
        state = next
    }

    // MARK: Writes

    /// Begins the next request to the local log or the metadata log, if the state needs one.
    ///
    /// - Parameter sizeMax: The most bytes to append, unless the first batch is larger.
    func beginWrite(sizeMax: Int = .max) -> Write? {
        precondition(!isWriting, "\(key) has a write in flight")
        switch state {
        case .inactive:
            // The metrics of an inactive partition need its position too.
            return position == nil ? beginPositionRead() : nil
        case .readingPosition:
            return beginPositionRead()
        case .findingLeader, .checkingDivergence:
            return nil
        case .fetchable, .fetching:
            return queue.isDrained ? nil : beginAppend(sizeMax: sizeMax)
        case .stopping(let stop):
            guard queue.isDrained else { return beginAppend(sizeMax: sizeMax) }
            let isCommitted = attemptPosition.highWatermark == attemptPosition.end
            return isCommitted ? beginStopProposal(of: stop) : beginPositionRead()
        }
    }

    /// Begins a request that reads the local log's offsets and mirroring state.
    private func beginPositionRead() -> Write {
        writeInFlight = .positionRead
        return .logRequest(MirrorStep(group))
    }

    private func beginAppend(sizeMax: Int) -> Write {
        let inFlight = queue.beginAppend(
            after: attemptPosition, caughtUp: catchUpTracker.caughtUpTime, sizeMax: sizeMax)
        writeInFlight = .append(inFlight)
        return .logRequest(MirrorStep(group, inFlight.append))
    }

    /// Begins the request that records the partition as stopped in the metadata log.
    private func beginStopProposal(of pending: PendingStop) -> Write {
        var stop = MirrorStop(
            pending.kind, of: group.partition, at: pending.offset.rawValue,
            hasOpenTransaction: attemptPosition.hasOpenTransaction, pending.reason)
        if stop.kind == .stale, tombstones.isBrief, stop.isAcceptable {
            stop = stop.awaitingComparison()
        }
        writeInFlight = .stopProposal(stop)
        return .stopProposal(stop)
    }

    /// Handles the result of an append to the local log, or of a read of the log's offsets.
    ///
    /// - Parameter found: The log's state afterwards; `nil` if the local replica is not the leader.
    func endLogRequest(with found: MirrorPosition?, at now: Int64) {
        let step = writeInFlight.take()
        guard let found, found.term == term else {
            position = nil
            if state != .inactive { transition(to: .readingPosition) }
            nextWriteTime = now + Self.positionReadDelay
            return
        }
        position = found
        if let storedTime = found.caughtUpTime { catchUpTracker.markCaughtUp(at: storedTime) }
        observe(found)
        switch (state, step) {
        case (.inactive, .positionRead), (.inactive, .append), (.readingPosition, .append):
            // The copy attempt that sent this request has ended.
            break
        case (.readingPosition, .positionRead):
            if let obstacle = found.obstacle { return failAttempt(obstacle, at: now) }
            transition(to: .findingLeader)
        case (.stopping, .positionRead):
            nextWriteTime = now + Self.positionReadDelay
        case (.fetchable, .append(let inFlight)), (.fetching, .append(let inFlight)),
            (.stopping, .append(let inFlight)):
            endAppend(inFlight, with: found, at: now)
        default: preconditionFailure("\(key) has begun no such step in \(state)")
        }
    }

    private func endAppend(
        _ inFlight: AppendQueue.InFlight, with found: MirrorPosition, at now: Int64
    ) {
        guard let takenCount = found.takenCount else {
            return failAttempt(found.obstacle ?? "the log has changed", at: now)
        }
        let isComplete = queue.endAppend(inFlight, takenCount: takenCount, position: found, at: now)
        if isComplete || found.end > inFlight.append.end { clearFailure() }
        guard let blockedSince = queue.blockedSince else { return }
        guard now - blockedSince <= Self.appendTimeout else {
            return failAttempt(found.obstacle ?? "the log waits for a commit", at: now)
        }
        nextWriteTime = now + Self.appendRetryDelay
    }

    /// Ends the proposal to record the partition as stopped, whatever its result.
    ///
    /// If the proposal was committed, the new cluster state deactivates the partition, or lets it
    /// pass its gaps. Otherwise the next copy attempt finds the same reason to stop.
    func endStopProposal(at now: Int64) {
        guard case .stopProposal(let stop) = writeInFlight.take() else {
            preconditionFailure("\(key) has proposed no stop")
        }
        failAttempt(stop.reason, at: now)
    }

    // MARK: The divergence check

    func beginDivergenceCheck() { transition(to: .checkingDivergence) }

    /// Stops copying the partition, because the source no longer has the records that the local log
    /// has copied.
    func stopAsDiverged(_ reason: String) {
        let offset = attemptPosition.nextSourceOffset
        let stop = PendingStop(kind: .diverged, reason: reason, offset: offset, isFromFetch: false)
        transition(to: .stopping(stop))
    }

    /// Lets fetching begin after a ``DivergenceCheck`` has found no divergence in the leader
    /// epochs.
    func endDivergenceCheck(leader: SourceMetadata.Leader, sourceStart: Offset) {
        precondition(state == .checkingDivergence, "\(key) has no divergence check in \(state)")
        let nextOffset = attemptPosition.nextSourceOffset
        // Without leader epochs, only an out-of-range error of the last fetch reveals that the
        // source's log is shorter than the local log.
        if attemptPosition.lastSourceEpoch == nil, let outOfRange, outOfRange.epoch == leader.epoch,
            outOfRange.offset == nextOffset, sourceStart <= nextOffset
        {
            return stopAsDiverged("the source ends before offset \(nextOffset)")
        }
        let cursor = FetchCursor(
            leader: leader, sourceStart: sourceStart, nextOffset: nextOffset,
            isLogNew: attemptPosition.hasCopiedNothing)
        transition(to: .fetchable(cursor))
    }

    // MARK: Fetches

    private var cursor: FetchCursor {
        guard case .fetchable(let cursor) = state else {
            preconditionFailure("\(key) is not fetchable in \(state)")
        }
        return cursor
    }

    func beginFetch() -> FetchCursor {
        precondition(queue.hasRoom, "\(key) is fetched while its batches wait")
        let cursor = cursor
        transition(to: .fetching(cursor))
        return cursor
    }

    /// Marks the fetch as no longer in flight.
    ///
    /// The caller then reports the partition's records or error in a separate call.
    func endFetch() {
        guard case .fetching(let cursor) = state else {
            preconditionFailure("\(key) has no fetch in flight in \(state)")
        }
        transition(to: .fetchable(cursor))
    }

    /// Fails the copy attempt, because the whole fetch request has failed.
    func handleFetchFailure(_ fault: Fault, at now: Int64) {
        if fault.code == .batchTooLarge { needsOwnFetch = true }
        failAttempt(fault.message, at: now)
    }

    /// Fails the copy attempt, because the source has rejected the fetch offset as out of range.
    ///
    /// The next attempt's ``DivergenceCheck`` finds the cause.
    func handleOffsetOutOfRange(at now: Int64) {
        outOfRange = (cursor.fetchOffset, cursor.leader.epoch)
        failAttempt("offset \(cursor.nextOffset) is out of range at the source", at: now)
    }

    /// Lists the partition last in later fetch requests.
    ///
    /// This rotation keeps the size limit of responses from starving the other partitions.
    func moveToEndOfFetch(rank: Int) {
        precondition(rank > fetchRank, "rank \(rank) is not after \(fetchRank)")
        fetchRank = rank
    }

    /// Validates the records of a successful fetch, and queues them for the log.
    ///
    /// - Parameters:
    ///   - bounds: The source's log start offset and high watermark.
    ///   - outcomes: The transactions' outcomes, if the ``isolation`` is `committed`.
    ///   - hadRoom: Whether the source had to send a batch if it had one.
    ///   - sendTime: When the fetch was sent. The arrival time is not used, because a response may
    ///     be delayed long after the source has built it.
    /// - Returns: The number of queued batches.
    func enqueueRecords(
        _ records: UnsafeRawBufferPointer, bounds: Range<Offset>, outcomes: TransactionOutcomes?,
        hadRoom: Bool, memoryReservation: (any Sendable)?, countMax: Int, sendTime: Timestamp,
        at time: NodeTime
    ) -> Int {
        needsOwnFetch = false
        outOfRange = nil
        if cursor.isLogNew { catchUpTracker.markCaughtUp(at: sendTime) }
        catchUpTracker.observe(sourceEnd: bounds.upperBound, at: sendTime)
        let isEmpty = unsafe records.isEmpty
        if !isEmpty { emptyTail = nil }
        let readableEnd = outcomes?.end ?? bounds.upperBound
        let tail = isEmpty && hadRoom ? observeEmptyTail(upTo: readableEnd, at: time) : nil
        if cursor.sourceStart > cursor.nextOffset {
            // The start may lie inside a batch, so skip no further than to the first fetched batch.
            // If the response has no batch, skip only if the source has none.
            let start = cursor.sourceStart
            let first = unsafe FetchedRecords.firstOffset(in: records)
            guard first != nil || bounds.upperBound == start || tail != nil else { return 0 }
            skipDeletedOffsets(to: min(first ?? start, start), at: time.milliseconds)
        }
        guard case .fetchable(let cursor) = state else { return 0 }
        let allowsCompaction = tombstones.allowsGap(
            at: tail?.since.wall ?? time.wall, caughtUp: catchUpTracker.caughtUpTime,
            hasOpenTransaction: attemptPosition.hasOpenTransaction)
        var fetched =
            if let tail {
                FetchedRecords(gap: tail.offsets, allowsCompaction: allowsCompaction)
            } else {
                unsafe FetchedRecords(
                    records, after: cursor.nextOffset, allowsCompaction: allowsCompaction,
                    countMax: countMax)
            }
        if let outcomes { fetched.decideTransactions(by: outcomes, after: cursor.nextOffset) }
        if let rejection = fetched.rejection, fetched.batches.isEmpty {
            stopOrFail(for: rejection, at: time.milliseconds)
            return 0
        }
        queue.add(fetched.batches, memoryReservation: memoryReservation)
        // The offsets before a start time are as good as deleted.
        queue.raiseSourceStart(to: max(bounds.lowerBound, attemptPosition.mark?.padEnd ?? .zero))
        advance(to: fetched.end, sendTime: sendTime)
        return fetched.batches.count
    }

    /// Continues after a fetch whose batches are queued.
    private func advance(to end: Offset, sendTime: Timestamp) {
        if attemptPosition.mark == nil { queue.requestMirrorMark() }
        var cursor = cursor
        cursor.nextOffset = end
        cursor.isLogNew = false
        transition(to: .fetchable(cursor))
        tombstones.observe(fetchedEnd: end, at: sendTime, caughtUp: catchUpTracker.caughtUpTime)
        observe(attemptPosition)
        // Keep reporting an earlier failure until the queued batches have been appended.
        if queue.batches.isEmpty, !isWriting { clearFailure() }
    }

    private func observe(_ position: MirrorPosition) {
        catchUpTracker.observe(logEnd: position.end)
        tombstones.observe(decidedEnd: position.decidedEnd)
    }

    /// Skips the offsets that the source deleted before they were copied.
    ///
    /// Copying of the partition stops instead, except in three cases:
    /// - the local log is new;
    /// - an operator has accepted the loss;
    /// - the local topic is configured to follow the source's log start offset.
    private func skipDeletedOffsets(to offset: Offset, at now: Int64) {
        var cursor = cursor
        let next = cursor.nextOffset
        if offset > next {
            guard offset.distance(from: next) <= MirroredTopic.gapMax else {
                return failAttempt(
                    "the source starts more than 2^42 offsets after \(next)", at: now)
            }
            let isAccepted = lastStop?.kind == .overtaken && lastStop?.offset == next.rawValue
            guard cursor.isLogNew || isAccepted || topic.mirrorSettings?.followsSource == true
            else {
                return stopFetching(
                    .overtaken,
                    "the source has deleted offsets \(next) to \(offset.rawValue - 1) before they were copied"
                )
            }
            queue.skipDeletedOffsets(to: offset)
            cursor.nextOffset = offset
        }
        // Skip only once per copy attempt: a second skip would pass over the batches of this
        // response.
        cursor.sourceStart = cursor.nextOffset
        transition(to: .fetchable(cursor))
    }

    /// Handles a fetched batch that was rejected.
    ///
    /// An invalid batch fails the copy attempt, which is retried. Any other rejection stops the
    /// copying of the partition.
    private func stopOrFail(for rejection: FetchedRecords.Rejection, at now: Int64) {
        switch rejection {
        case .invalid(let reason): failAttempt(reason, at: now)
        case .straddlesLogEnd(let offsets):
            stopFetching(
                .diverged,
                "the source has a batch from offset \(offsets.lowerBound) to \(offsets.upperBound.rawValue - 1), across the end here at \(cursor.nextOffset)"
            )
        case .compacted(let offset):
            stopFetching(
                .stale,
                "the source has compacted offset \(offset), and the mirror was behind for longer than delete.retention.ms, so it may miss tombstones or transaction markers"
            )
        }
    }

    /// Decides to stop copying the partition, for a reason that a fetch response has shown.
    private func stopFetching(_ kind: MirrorStop.Kind, _ reason: String) {
        let stop = PendingStop(
            kind: kind, reason: reason, offset: cursor.nextOffset, isFromFetch: true)
        transition(to: .stopping(stop))
    }

    // MARK: Offsets without a batch

    /// Records an empty response, and returns the tail once its offsets may be skipped.
    private func observeEmptyTail(upTo sourceEnd: Offset, at time: NodeTime) -> EmptyTail? {
        if let tail = emptyTail, tail.offsets.upperBound <= sourceEnd {
            return tail.phase == .confirmed ? emptyTail.take() : nil
        }
        let start = cursor.fetchOffset
        let isMissing = sourceEnd > start && sourceEnd.distance(from: start) <= MirroredTopic.gapMax
        emptyTail = isMissing ? EmptyTail(offsets: start..<sourceEnd, since: time) : nil
        return nil
    }

    /// Begins the check of the ``EmptyTail``, if the partition has had one for long enough.
    func beginTailCheck(at now: Int64) -> EmptyTail.Check? {
        guard case .fetchable(let cursor) = state, let tail = emptyTail, tail.phase == .observed,
            now - tail.since.milliseconds >= EmptyTail.waitTime
        else { return nil }
        emptyTail?.phase = .checking
        let last = tail.offsets.upperBound.advanced(by: -1)
        return EmptyTail.Check(
            offsets: tail.offsets,
            probe: SourceFetch.Item(attempt: attempt, leader: cursor.leader, offset: last))
    }

    func endTailCheck(of offsets: Range<Offset>, isEmpty: Bool) {
        guard emptyTail?.offsets == offsets, emptyTail?.phase == .checking else { return }
        if isEmpty { emptyTail?.phase = .confirmed } else { emptyTail = nil }
    }

    // MARK: Invariants

    func checkInvariants() {
        catchUpTracker.checkInvariants()
        if let position {
            precondition(position.term == term, "\(key) has a position of term \(position.term)")
        }
        if state != .inactive {
            precondition(topic.mirror?.phase == .copying, "\(key) is copied during a promotion")
            precondition(lastStop?.holds != true, "\(key) is copied although it is stopped")
        }
        precondition(
            hasPassedDivergenceCheck || queue.isDrained, "\(key) has queued appends in \(state)")
        if queue.blockedSince != nil {
            precondition(!queue.isDrained || isWriting, "\(key) is blocked without an append")
        }
        switch state {
        case .inactive:
            precondition(failure == nil, "\(key) is inactive, and reports a failure")
        case .readingPosition: break
        case .findingLeader, .checkingDivergence:
            precondition(position != nil, "\(key) has no position in \(state)")
            precondition(!isWriting, "\(key) has a write in flight in \(state)")
        case .fetchable(let cursor), .fetching(let cursor):
            queue.checkInvariants(nextOffset: cursor.nextOffset)
            precondition(
                attemptPosition.end <= cursor.nextOffset,
                "\(key) ends at \(attemptPosition.end), after the next offset \(cursor.nextOffset)")
        case .stopping(let stop):
            precondition(position != nil, "\(key) has no position in \(state)")
            queue.checkInvariants(nextOffset: stop.offset)
        }
    }
}
