// SPDX-License-Identifier: Apache-2.0

internal import Bytes
package import ClusterCore
package import CommitLog
public import Faults
package import HostCore
internal import Meters
public import Records
package import Replication
internal import Synchronization
internal import Threading
public import Traces

/// One partition of a topic on this node, for appends and reads.
///
/// Any thread may call. Appends wait in the ``Inbox`` until the log thread takes them all at once;
/// reads use the last published ``CommitLog/LogSnapshot``, without the log thread.
public final class Partition: Sendable {
    /// The topic's name.
    public let topic: String
    /// The partition's number, from 0.
    public let number: Int

    /// The partition's Raft group.
    package let group: RaftGroupID
    /// Whether this server has a replica of the partition.
    package let isHere: Bool
    let inbox: Mutex<Inbox>
    /// The latest offsets that were found to have no record for readers of committed records.
    let invisible = Mutex(Offset.zero..<Offset.zero)
    let published: Mutex<Published>
    let limits: Mutex<AppendLimits>
    /// When the records arrived at the replica here; the log thread notes it.
    let arrivals = Mutex(ArrivalTimes())
    /// The shard whose thread owns the replica.
    let shard: LogShard
    let disk: DiskContext
    /// The records that were appended and read since the server started.
    package let traffic = PartitionTraffic()

    struct Published {
        private(set) var snapshot: LogSnapshot?
        /// The offsets of the snapshot, which are read without copying it.
        private(set) var bounds: Range<Offset>?
        private(set) var lastStableOffset = Offset.zero
        private(set) var localStart = Offset.zero
        var term = Term.zero
        /// The term in which this node leads the partition; `nil` if it does not.
        var leadingTerm: Term?
        /// Whether the log had the beginning of a promotion's seal when that term began.
        var isSealing = false
        /// Whether the replica here knows another one that leads.
        var follows = false
        /// Whether the replica here lacks records that its leader committed long ago.
        var isLagging = false
        /// The other servers whose replicas keep up, if this node leads the partition.
        var followers: [UInt32] = []
        /// Whether no other server can know more committed records.
        var isSole = false
        /// Callers whose confirmation of the leadership has not begun.
        var unconfirmed: [LeadershipCallback] = []
        /// Callers that wait until the partition has a leader.
        var leaderWaiters: [Waiter] = []
        var waiters: [(offset: Offset, isolation: Isolation, waiter: any RecordsWaiter)] = []
        var subscribers = Subscribers()
        /// The fault for readers and waiters once the partition was withdrawn.
        var refusal: Fault?
        var state = PartitionState.online
        /// Damage that was found since the log was opened.
        var found: [Damage] = []
        /// The last missing or damaged object that a read has met.
        var remoteDamage: Damage?
        /// When a check of it was last requested, in milliseconds of the monotonic clock.
        var remoteDamageTime: Int64 = 0
        /// Whether other servers have replicas, from which damage is repaired.
        var hasCopies = false
        var readFailures = ReadFailures()

        /// Whether the partition has a leader, here or elsewhere, or has failed.
        var isSettled: Bool { leadingTerm != nil || follows || isWithdrawn }

        var isFollowingClosely: Bool { follows && !isLagging && !isWithdrawn }

        var isWithdrawn: Bool { if case .some = refusal { true } else { false } }

        mutating func show(_ snapshot: consuming LogSnapshot) {
            bounds = snapshot.logStartOffset..<snapshot.highWatermark
            (lastStableOffset, localStart) = (snapshot.lastStableOffset, snapshot.localStart)
            self.snapshot = consume snapshot
        }

        /// The offset at which reads end; `nil` if the partition cannot be read.
        func end(for isolation: Isolation) -> Offset? {
            bounds.map { isolation == .committed ? lastStableOffset : $0.upperBound }
        }

        mutating func hideSnapshot() { (snapshot, bounds) = (nil, nil) }

        mutating func takeLeaderWaiters() -> [Waiter] {
            defer { leaderWaiters = [] }
            return leaderWaiters
        }
    }

    /// Called on the log thread with the term in which this node leads the partition, or `nil` once
    /// it does not.
    private let onLeadership: (@Sendable (Partition, Term?) -> Void)?

    init(topic: String, group: RaftGroupID, isHere: Bool = true, shard: LogShard, batchSizeMax: Int)
    {
        self.topic = topic
        number = Int(group.partition)
        self.group = group
        self.isHere = isHere
        self.shard = shard
        disk = shard.disk
        onLeadership = group.topic == GroupsTopic.id ? shard.hooks.leadership : nil
        inbox = Mutex(Inbox(within: shard.disk.queues))
        published = Mutex(Published())
        var settings = TopicSettings()
        settings.messageBytesMax = batchSizeMax
        limits = Mutex(AppendLimits(settings))
    }

    /// `topic-number`, for messages.
    public var name: String { "\(topic)-\(number)" }

    /// The most bytes that a batch may have.
    public var batchSizeMax: Int { limits.withLock { $0.batchSizeMax } }

    /// Applies a topic's settings to later appends.
    package func apply(_ settings: TopicSettings) {
        func rule(_ side: SchemaTag.Side, _ validation: SchemaValidation) -> SchemaRule? {
            guard validation.isEnabled else { return nil }
            return SchemaRule(side) { [topic, judge = shard.hooks.judgeSchema] in
                judge($0, side, topic, validation.strategy)
            }
        }
        let schemas = (rule(.key, settings.keySchemas), rule(.value, settings.valueSchemas))
        limits.withLock { $0 = AppendLimits(settings, schemas: schemas) }
    }

    /// The fault for all requests to delete records, if the topic's policy forbids them.
    package var deletionRefusal: Fault? {
        guard limits.withLock({ $0.policy }) == .compact else { return nil }
        return Fault(
            .invalidArgument, "records of \(name) cannot be deleted: its cleanup.policy is compact",
            hint: "Produce a tombstone for each key, or set cleanup.policy to compact,delete.")
    }

    /// Whether the partition copies another one, which may be ahead: readers wait beyond its end.
    package var isMirror: Bool { limits.withLock { $0.mirrorPhase?.refusal != nil } }

    /// The offset of the first record in the log.
    public var logStartOffset: Offset {
        published.withLock { $0.bounds?.lowerBound ?? .zero }
    }

    /// The term under which records are appended: the leader epoch of Kafka's clients.
    public var term: Term { published.withLock { $0.term } }

    func setTerm(_ term: Term) { set(\.term, to: term) }

    /// Changes a part of the ``readState`` that ends no wait.
    func set<Value: Equatable & Sendable>(
        _ part: WritableKeyPath<Published, Value>, to value: Value
    ) {
        published.withLock { published in
            guard published[keyPath: part] != value else { return }
            published[keyPath: part] = value
            published.subscribers.noteChange(isUrgent: false)
        }
    }

    /// Whether this node leads the partition and takes its records.
    public var isLeading: Bool { published.withLock { $0.leadingTerm != nil } }

    /// Notes the term in which this node leads the partition and takes its records; `nil` if it does
    /// not.
    func setLeading(inTerm term: Term?, isSealing: Bool = false) {
        guard published.withLock({ $0.leadingTerm != term }) else { return }
        if term != nil { disk.meters.countLeadership() }
        onLeadership?(self, term)
        change {
            ($0.leadingTerm, $0.isSealing) = (term, isSealing)
            $0.followers = []
        }
    }

    /// Notes whether the replica here knows another one that leads.
    func setFollowing(_ follows: Bool) {
        guard published.withLock({ $0.follows != follows }) else { return }
        change { $0.follows = follows }
    }

    private func change(_ body: (inout Published) -> Void) {
        var callbacks: [ChangeQueue.Callback] = []
        let (woken, watches) = published.withLock { published -> ([Waiter], [any RecordsWaiter]) in
            body(&published)
            // Readers wait for the end of an election, so that they can name the new leader.
            callbacks = published.subscribers.noteChange(isUrgent: published.isSettled)
            guard published.isSettled else { return ([], []) }
            let watches = published.waiters.map(\.waiter).filter(\.wantsLeader)
            published.waiters.removeAll { $0.waiter.wantsLeader }
            return (published.takeLeaderWaiters(), watches)
        }
        for waiter in woken { waiter.wake(.success(())) }
        for watch in watches { watch.wake(.success(())) }
        for callback in callbacks { callback() }
    }

    /// Whether the partition has a leader, here or elsewhere, or has failed.
    package var isSettled: Bool { published.withLock { $0.isSettled } }

    /// How long callers wait for a leader: several elections.
    package static let leadershipWaitMax = Duration.seconds(10)

    /// Returns once the partition has a leader, here or elsewhere, or has failed.
    ///
    /// Appends at a partition's only replica need not wait for that: they are queued until then.
    ///
    /// - Throws: ``Faults/ErrorCode/notLeader`` if no leader is elected within 10 s.
    package func waitForLeadership() async throws(Fault) {
        let waiter = Waiter()
        let mustWait = published.withLock { published -> Bool in
            guard !published.isSettled else { return false }
            published.leaderWaiters.removeAll(where: \.isDone)
            published.leaderWaiters.append(waiter)
            return true
        }
        guard mustWait else { return }
        try await waiter.wait(
            atMost: Self.leadershipWaitMax,
            orFail: Fault(.notLeader, "\(name) currently has no leader"))
    }

    /// The offset after the last committed record; readers see the records before it.
    public var highWatermark: Offset {
        published.withLock { $0.bounds?.upperBound ?? .zero }
    }

    // MARK: Appending

    /// Validates a batch and queues it.
    ///
    /// The call blocks while a batch that decompresses to more than 2 MiB waits for its turn;
    /// ``append(_:trace:)`` never blocks.
    ///
    /// The completion runs on a storage thread once the batch has the topic's durability, or at
    /// once with a fault. Batches of one caller keep their order. The caller must not touch the
    /// buffer afterwards.
    ///
    /// - Parameter trace: The trace of the request that the batch came with.
    public func append(
        _ batch: BatchBuffer, trace: TraceContext? = nil,
        completion: @escaping @Sendable (Result<Appended, Fault>) -> Void
    ) {
        append(batch, inTerm: nil, trace: trace, completion: completion)
    }

    /// Appends a batch only if the partition is led here in a given term.
    ///
    /// - Parameters:
    ///   - part: The part that the batch plays in a transaction.
    ///   - claim: The batch's right to the space on a full disk. A full queue does not refuse an
    ///     essential batch either.
    ///   - pipeline: The stream that the batch came with.
    package func append(
        _ batch: BatchBuffer, inTerm term: Term?, trace: TraceContext? = nil,
        as part: TransactionPart? = nil, claim: ReserveClaim = .ordinary,
        in pipeline: AppendPipeline? = nil,
        completion: @escaping @Sendable (Result<Appended, Fault>) -> Void
    ) {
        append(
            checkBlocking(batch, as: part), inTerm: term, trace: trace, claim: claim, in: pipeline,
            completion: completion)
    }

    /// Appends a batch that this partition has validated.
    package func append(
        _ batch: CheckedBatch, inTerm term: Term? = nil, trace: TraceContext?,
        claim: ReserveClaim = .ordinary, in pipeline: AppendPipeline? = nil,
        completion: @escaping @Sendable (Result<Appended, Fault>) -> Void
    ) {
        let reply = AppendReply(receiver: PendingBatch(completion), pipeline: pipeline)
        if queue(batch, inTerm: term, trace: trace, claim: claim, reply: reply) { announce() }
    }

    /// Adds a batch to the inbox; returns whether the caller has to tell the log thread.
    func queue(
        _ batch: CheckedBatch, inTerm term: Term?, trace: TraceContext?,
        claim: ReserveClaim = .ordinary, reply: AppendReply
    ) -> Bool {
        do throws(Fault) {
            let (accepted, rejection) = try batch.verdict.get()
            let recordCount = Int(BatchHeader(reading: accepted.bytes).recordCount)
            return try inbox.withLock { inbox throws(Fault) -> Bool in
                // Use the size before compression: callers waited for that much room.
                let size = rejection == nil ? batch.receivedSize : accepted.count
                if let refusal = self.refusal(inbox, size: size, claim: claim) { throw refusal }
                inbox.add(
                    accepted, recordCount: recordCount, inTerm: term, trace: trace, as: batch.part,
                    rejection: rejection, reply: reply)
                return inbox.beginAnnouncement()
            }
        } catch {
            reply.complete(.failure(error))
            return false
        }
    }

    /// The fault for records in a phase of a mirror.
    ///
    /// After a start the phase may be outdated, so only a leader's log confirms the one that clients do not retry.
    func refusal(in phase: MirroredTopic.Phase) -> Fault? {
        guard let refusal = phase.refusal else { return nil }
        let (leads, isSealing) = published.withLock { ($0.leadingTerm != nil, $0.isSealing) }
        guard leads else { return notLeader }
        return Fault(isSealing ? .promoting : refusal, topic: topic)
    }

    var notLeader: Fault { Fault(.notLeader, "\(name) has a different leader, or currently none") }

    /// Appends a batch and waits until it has the topic's durability.
    public func append(
        _ batch: BatchBuffer, trace: TraceContext? = nil
    ) async throws(Fault) -> Appended {
        let checked = try await admit(batch)
        let result = await withUnsafeContinuation {
            (continuation: UnsafeContinuation<Result<Appended, Fault>, Never>) in
            append(checked, trace: trace) { continuation.resume(returning: $0) }
        }
        return try result.get()
    }

    /// Queues a record; records of all callers share batches, writes and syncs.
    ///
    /// Never blocks.
    ///
    /// A record without a timestamp gets the cluster's time.
    ///
    /// - Throws: ``Faults/ErrorCode/overloaded`` when the queue is full; ``waitForRoom()`` then
    ///   waits. ``Faults/ErrorCode/batchTooLarge`` for a record over the limit.
    public func append(
        _ record: Record, trace: TraceContext? = nil
    ) throws(Fault) -> PendingRecord {
        var record = record
        if record.timestamp == .none { record.timestamp = disk.clock.now }
        let size = record.encodedSizeMax
        // Most topics have no other limit, and a copy of all limits would slow down each call.
        let (batchSizeMax, limitsOnlySize) = limits.withLock {
            ($0.batchSizeMax, $0.limitsOnlySize)
        }
        if !limitsOnlySize || size + BatchHeader.size > batchSizeMax {
            let limits = limits.withLock { $0 }
            try check(record, against: limits)
            if limits.packsRecords { return try appendAlone(record, trace) }
        }
        let (pending, mustAnnounce) = try inbox.withLock {
            inbox throws(Fault) -> (PendingRecord, Bool) in
            if let refusal = self.refusal(inbox, size: size) { throw refusal }
            let pending = inbox.add(record, size: size, batchSizeMax: batchSizeMax, trace: trace)
            return (pending, inbox.beginAnnouncement())
        }
        if mustAnnounce { announce() }
        return pending
    }

    /// Throws unless the topic accepts a record.
    private func check(_ record: Record, against limits: AppendLimits) throws(Fault) {
        if let phase = limits.mirrorPhase, let fault = refusal(in: phase) { throw fault }
        let size = record.encodedSizeMax + BatchHeader.size
        guard size <= limits.batchSizeMax else {
            throw Fault(
                .batchTooLarge, "the record has \(size) bytes, the limit is \(limits.batchSizeMax)",
                hint: Fault.batchSizeHint)
        }
        let violation = limits.rules(at: disk.clock.time).violation(in: record)
        if let violation { throw Fault([violation]) }
    }

    /// Queues a record in a batch of its own, compressed on the calling thread.
    ///
    /// The log thread finishes shared batches, and must not spend its time on compression.
    private func appendAlone(
        _ record: Record, _ trace: TraceContext?
    ) throws(Fault) -> PendingRecord {
        var builder = BatchBuilder(capacity: BatchHeader.size + record.encodedSizeMax)
        builder.append(record)
        let pending = PendingBatch()
        append(builder.finish(), trace: trace) { pending.complete($0) }
        if case .failure(let fault) = pending.outcome { throw fault }
        return PendingRecord(batch: pending, offsetDelta: 0)
    }

    /// Waits until there is room in the partition's queue again.
    ///
    /// - Parameter bytes: The size of the next append; other callers may take the room first.
    public func waitForRoom(for bytes: Int = 0) async throws(Fault) {
        let waiter = Waiter()
        let mustWait = inbox.withLock { inbox -> Bool in
            let bytesMax = disk.queues.bytesMax
            let isFull = inbox.byteCount > bytesMax / 2 || inbox.byteCount + bytes > bytesMax
            // Any single append fits an empty queue.
            guard inbox.refusal == nil, inbox.byteCount > 0, isFull else { return false }
            inbox.roomWaiters.append { waiter.wake(.success(())) }
            return true
        }
        if mustWait { try await waiter.wait() }
    }

    /// Calls back once the partition's queue has room again.
    ///
    /// - Returns: Whether the callback was registered; `false` if there is no need to wait.
    public func onRoom(
        for bytes: Int, _ callback: @escaping @Sendable () -> Void
    ) -> Bool {
        inbox.withLock { inbox -> Bool in
            guard lacksRoom(inbox, for: bytes) else { return false }
            inbox.roomWaiters.append(callback)
            return true
        }
    }

    /// Whether ``onRoom(for:_:)`` would wait; a caller need not make its callback otherwise.
    package func lacksRoom(for bytes: Int) -> Bool { inbox.withLock { lacksRoom($0, for: bytes) } }

    private func lacksRoom(_ inbox: borrowing Inbox, for bytes: Int) -> Bool {
        guard inbox.byteCount > 0, inbox.byteCount + bytes > disk.queues.bytesMax else {
            return false
        }
        return inbox.refusal == nil
    }

    private func refusal(_ inbox: borrowing Inbox, size: Int, claim: ReserveClaim = .ordinary)
        -> Fault?
    {
        if let refusal = inbox.refusal { return refusal }
        if let refusal = disk.takeSpace(size, for: claim) { return refusal }
        if case .essential = claim { return nil }
        // A single batch always fits an empty queue.
        guard inbox.byteCount == 0 || inbox.byteCount + size <= disk.queues.bytesMax else {
            return Fault(
                .overloaded,
                "the write queue of \(name) is full: \(inbox.byteCount) bytes are pending")
        }
        return nil
    }

    /// Tells the log thread of queued batches, outside of the inbox's lock, which it takes first.
    func announce() { shard.queue.push(.ready([self])) }

    // MARK: Queries

    /// Deletes records by raising the log start offset.
    ///
    /// - Parameter offset: The new log start offset; `nil` for the high watermark.
    /// - Returns: The log start offset now.
    public func deleteRecords(before offset: Offset?) async throws(Fault) -> Offset {
        let result = await withUnsafeContinuation {
            (continuation: UnsafeContinuation<Result<Offset, Fault>, Never>) in
            deleteRecords(before: offset) { continuation.resume(returning: $0) }
        }
        return try result.get()
    }

    /// Deletes records like ``deleteRecords(before:)``, and calls back once that is committed.
    package func deleteRecords(
        before offset: Offset?, then complete: @escaping @Sendable (Result<Offset, Fault>) -> Void
    ) {
        if let deletionRefusal { return complete(.failure(deletionRefusal)) }
        let isTaken = shard.submit(.deleteRecords(of: self, before: offset, then: complete))
        if !isTaken { complete(.failure(.stopping)) }
    }

    /// Has the damaged index of a segment rebuilt; takes the segment's base offset.
    package func rebuildIndex(of segment: Offset) {
        shard.submit(.rebuildIndex(of: self, segment: segment))
    }

    /// The bytes that wait to be written.
    package var queuedBytes: Int { inbox.withLock { $0.byteCount } }

    /// The size of the log in bytes; 0 if it cannot be read.
    package var size: UInt64 { published.withLock { $0.snapshot?.size ?? 0 } }

    /// The state of a partition at one moment.
    package struct Glance: Sendable {
        package var snapshot: LogSnapshot?
        package var state: PartitionState
        package var isLeading: Bool
        package var isDamaged: Bool
    }

    package var glance: Glance {
        published.withLock { published in
            Glance(
                snapshot: published.snapshot, state: published.state,
                isLeading: published.leadingTerm != nil,
                isDamaged: !published.found.isEmpty || published.snapshot?.damages.isEmpty == false)
        }
    }

    /// The partition's bounds, size and state.
    public func describe() async -> PartitionDescription {
        published.withLock { published in
            var description = PartitionDescription(
                number: number, logStartOffset: published.snapshot?.logStartOffset ?? .zero,
                highWatermark: published.snapshot?.highWatermark ?? .zero,
                sizeBytes: published.snapshot?.size ?? 0,
                segmentCount: published.snapshot?.segmentCount ?? 0,
                state: published.state.rawValue,
                damaged: ((published.snapshot?.damages ?? []) + published.found).map(\.offsets),
                cleanOffset: published.snapshot?.cleanOffset ?? .zero)
            if let damage = published.retainedRemoteDamage {
                description.damaged.insert(damage.offsets, at: 0)
            }
            description.tiers = published.snapshot.flatMap(PartitionDescription.Tiers.init)
            return description
        }
    }

    /// The last published state of the log.
    package func snapshot() throws(Fault) -> LogSnapshot {
        try published.withLock { published throws(Fault) -> LogSnapshot in
            if let snapshot = published.snapshot { return snapshot }
            throw published.refusal ?? Fault(.internalError, "\(name) has no readable snapshot")
        }
    }
}

// MARK: - Calls of the log thread

extension Partition {
    /// Publishes a snapshot to readers, and wakes the waiters whose offset it passes.
    ///
    /// - Parameter isSole: Whether no other server can know more committed records.
    /// - Returns: The callbacks of the readers of many partitions, which the caller runs.
    func publish(
        _ snapshot: LogSnapshot, state: PartitionState, isSole: Bool, hasCopies: Bool
    ) -> [ChangeQueue.Callback] {
        var callbacks: [ChangeQueue.Callback] = []
        let woken = published.withLock { published -> [any RecordsWaiter] in
            let (before, stableBefore) = (published.bounds, published.lastStableOffset)
            precondition(
                snapshot.highWatermark >= before?.upperBound ?? .zero, "the high watermark fell")
            published.show(snapshot)
            let hasRecords =
                snapshot.highWatermark != before?.upperBound
                || snapshot.lastStableOffset != stableBefore
            if hasRecords || snapshot.logStartOffset != before?.lowerBound {
                callbacks = published.subscribers.noteChange(isUrgent: hasRecords)
            }
            published.state = state
            published.isSole = isSole
            published.hasCopies = hasCopies
            guard !published.waiters.isEmpty else { return [] }
            var woken: [any RecordsWaiter] = []
            published.waiters.removeAll { entry in
                let end =
                    entry.isolation == .committed
                    ? snapshot.lastStableOffset : snapshot.highWatermark
                guard entry.offset < end else { return false }
                woken.append(entry.waiter)
                return true
            }
            return woken
        }
        for waiter in woken { waiter.wake(.success(())) }
        return callbacks
    }

    /// Records damage that was found while the log is open; returns whether it is new.
    func note(_ damage: Damage) -> Bool {
        published.withLock { published in
            guard !published.found.contains(damage), published.found.count < 1000 else {
                return false
            }
            published.found.append(damage)
            return true
        }
    }

    /// Refuses all further appends, and wakes callers that wait for room.
    func refuseAppends(_ fault: Fault) {
        let waiters = inbox.withLock { inbox in
            inbox.refusal = inbox.refusal ?? fault
            return inbox.release(0)
        }
        for waiter in waiters { waiter() }
    }

    /// The fault that the partition was withdrawn with, if it was.
    package var withdrawal: Fault? { published.withLock { $0.refusal } }

    /// Accepts appends and reads again after the log was reopened.
    ///
    /// If acknowledged records were lost because they were not synced yet, the high watermark
    /// falls, as after a restart.
    func resume(_ snapshot: LogSnapshot, state: PartitionState) {
        published.withLock { published in
            published.show(snapshot)
            published.state = state
            published.refusal = nil
            published.subscribers.noteChange(isUrgent: false)
        }
        inbox.withLock { $0.refusal = nil }
    }

    /// Ends the partition and fails its queued appends.
    func end(because fault: Fault) {
        setLeading(inTerm: nil)
        withdraw(fault, state: .failed)
        for entry in inbox.withLock({ $0.takeAll() }) { entry.reply.complete(.failure(fault)) }
    }

    /// Refuses appends and fails all waiters; reads go on only with `keepingSnapshot`.
    func withdraw(_ fault: Fault, state: PartitionState, keepingSnapshot: Bool = false) {
        refuseAppends(fault)
        var callbacks: [ChangeQueue.Callback] = []
        let woken = published.withLock { published -> [any RecordsWaiter] in
            callbacks = published.subscribers.noteChange(isUrgent: true)
            published.refusal = published.refusal ?? fault
            published.state = state
            if !keepingSnapshot { published.hideSnapshot() }
            defer { published.waiters = [] }
            return published.waiters.map(\.waiter) + published.takeLeaderWaiters()
        }
        for waiter in woken { waiter.wake(.failure(fault)) }
        for callback in callbacks { callback() }
    }
}

/// The availability of a partition.
///
/// Servers tell each other the place of a case, so new ones come last.
package enum PartitionState: String, Sendable, CaseIterable {
    case online
    case readOnly = "read-only"
    case failed
    /// The replicas are on other servers.
    case elsewhere
}

extension Record {
    /// The most bytes that the record takes in a batch.
    package var encodedSizeMax: Int {
        var size = 40 + (key?.count ?? 0) + (value?.count ?? 0)
        for header in headers {
            size += 10 + header.name.utf8.count + (header.value?.count ?? 0)
        }
        return size
    }
}
