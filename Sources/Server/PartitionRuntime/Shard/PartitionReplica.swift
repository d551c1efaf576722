// SPDX-License-Identifier: Apache-2.0

internal import CommitLog
internal import DequeModule
internal import Disk
internal import Faults
internal import HostCore
internal import Meters
internal import Participation
internal import RaftCore
internal import Records
internal import Replication
internal import Synchronization
internal import Traces

/// The log thread's state for a partition's replica: its callers.
///
/// Owned by the log thread.
final class PartitionReplica: ShardReplica {
    let partition: Partition
    let replica: Replica
    var log: Log { replica.log }
    /// Batches that the node was given and has not answered, in order.
    private var unanswered: Deque<Unanswered> = []
    /// Batches that wait for the coordinators of their transactions; they still count in the inbox.
    ///
    /// `nil` until the first batch of a transaction, since calls of a generic type are slow.
    private var admissions: TransactionalBatchGate<Inbox.Entry>?
    /// An empty array for the inbox.
    private var spare: [Inbox.Entry] = []
    /// Measures how long the batches take.
    var watch = AppendWatch()
    /// Deletions of records that are not committed yet.
    var deletions: [PendingDeletion] = []
    /// Whether batches stay in the inbox until the node takes them.
    private(set) var isHeldBack = false
    private var hasReportedFailure = false
    var spec: ReplicaSpec
    private var publisher: ReplicaPublisher
    /// Callers that wait until the replica's leadership is confirmed.
    var confirmations = LeadershipConfirmations()
    /// Finds out which replicas keep up with the leader.
    var followerWatch = FollowerWatch()
    private var arrivals: ArrivalWatch
    /// The latest timestamp in the last appended batches.
    private(set) var latestTime = Timestamp.none

    /// The most batches for which an idle partition keeps memory.
    private static let spareCountMax = 4

    /// A batch that waits for its outcome.
    private struct Unanswered {
        var reply: AppendReply
        var appended: Appended
        var byteCount: Int
        var start: AppendWatch.Start
        /// The traced requests that the batch came with.
        var traces: [TraceContext]
    }

    init(partition: Partition, replica: Replica, spec: ReplicaSpec, replacesEarlierReplica: Bool) {
        self.spec = spec
        publisher = ReplicaPublisher(of: replica, replacesEarlierReplica: replacesEarlierReplica)
        self.partition = partition
        self.replica = replica
        arrivals = ArrivalWatch(replica, of: partition)
        partition.setTerm(replica.log.term)
        if replica.raft.isRebuilding { partition.suspendForRebuild() }
    }

    // MARK: Appending

    /// Gives all batches in the partition's inbox to the node, which appends them with one write.
    ///
    /// - Parameter beforeRefusing: Called with a failure before the waiting callers learn of it.
    /// - Returns: The bytes that were taken, and the failure, if any.
    func appendWaiting(
        to node: ReplicaNode, beforeRefusing: (LogError) -> Void = { _ in }
    ) -> (bytes: Int, failure: LogError?) {
        let hasGrants = admissions?.hasGrants == true
        var entries = partition.inbox.withLock { inbox -> [Inbox.Entry] in
            // A replica that has failed will not lead: it refuses what waits for that.
            isHeldBack =
                (inbox.hasBatches || hasGrants) && failure == nil
                && !node.takesBatches(of: inbox.byteCountWhenTaken, for: replica)
            guard !isHeldBack else { return [] }
            defer { spare = [] }
            return inbox.takeAll(reusing: spare)
        }
        defer { askCoordinators() }
        if hasGrants, !isHeldBack {
            entries = (admissions?.takeGranted(at: replica) ?? []) + entries
        }
        guard !entries.isEmpty else { return (0, nil) }
        let outcome = append(entries, to: node, beforeRefusing)
        entries.removeAll(keepingCapacity: entries.capacity <= Self.spareCountMax)
        spare = entries
        return outcome
    }

    private func askCoordinators() {
        guard let questions = admissions?.takeCoordinatorRequests(), !questions.isEmpty else {
            return
        }
        partition.shard.hooks.callCoordinators(questions) { [partition] call, reply in
            partition.shard.submit(.admitted(partition, call, reply))
        }
    }

    /// Takes a coordinator's reply to a question about waiting batches.
    func note(_ reply: TransactionReply, to call: TransactionCall) {
        refuse(
            admissions?.handle(reply, to: call) ?? [],
            Fault(reply.error ?? .unavailable, of: call.id)
        )
    }

    /// Fails the batches that wait for the coordinators of their transactions.
    func refuseUnadmitted(_ fault: Fault) { refuse(admissions?.takeStale(at: nil) ?? [], fault) }

    /// Fails batches that were taken from the inbox.
    private func refuse(_ entries: [Inbox.Entry], _ fault: @autoclosure () -> Fault) {
        guard !entries.isEmpty else { return }
        let fault = fault()
        for entry in entries { entry.reply.complete(.failure(fault)) }
        release(entries.reduce(0) { $0 + $1.buffer.count })
    }

    private func release(_ bytes: Int) {
        let waiters = partition.inbox.withLock { $0.release(bytes) }
        for waiter in waiters { waiter() }
    }

    private func append(
        _ taken: [Inbox.Entry], to node: ReplicaNode, _ beforeRefusing: (LogError) -> Void
    ) -> (bytes: Int, failure: LogError?) {
        var entries = taken.contains(where: isLate) ? refuseLate(taken) : taken
        if entries.contains(where: mayOvertake) { entries = refuseEarly(entries) }
        guard !entries.isEmpty else { return (0, nil) }
        let taken = Moment.now
        let bytes = entries.reduce(0) { $0 + $1.buffer.count }
        // Read the timestamps before the log takes over the buffers.
        latestTime =
            log.settings.stampsAppendTime
            ? node.now.wall
            : entries.reduce(.none) {
                $1.rejection == nil
                    ? max($0, BatchHeader(reading: $1.buffer.bytes).maxTimestamp) : $0
            }
        var failure: LogError?
        var parkedBytes = 0
        do throws(ProposalRefusal) {
            let result = try write(entries, bytes: bytes, to: node)
            failure = result.failure
            if let failure { beforeRefusing(failure) }
            parkedBytes = settle(entries, result, taken: taken, now: node.now.wall)
        } catch {
            let fault = fault(for: error)
            for entry in entries { entry.reply.complete(.failure(fault)) }
        }
        release(bytes - parkedBytes)
        return (bytes, failure)
    }

    private func write(
        _ entries: [Inbox.Entry], bytes: Int, to node: ReplicaNode
    ) throws(ProposalRefusal) -> Log.AppendResult {
        if admissions == nil, entries.contains(where: { $0.part != nil }) {
            admissions = TransactionalBatchGate()
        }
        if let result = try admissions?.append(entries, bytes: bytes, to: replica, of: node) {
            return result
        }
        return try node.append(entries.map { $0.buffer }, bytes: bytes, to: replica)
    }

    /// Whether a batch was meant for an earlier term.
    private func isLate(_ entry: Inbox.Entry) -> Bool {
        entry.term.map { $0 != replica.raft.term } ?? false
    }

    /// Fails the batches that were meant for an earlier term, and returns the others.
    private func refuseLate(_ entries: [Inbox.Entry]) -> [Inbox.Entry] {
        refuse(entries.filter(isLate), notLeader)
        return entries.filter { !isLate($0) }
    }

    /// Whether an earlier batch of the producer may have been refused, here or by another server.
    private func mayFollowRefusal(_ entry: Inbox.Entry) -> Bool {
        let producer = BatchHeader(reading: entry.buffer.bytes).producerID
        guard producer >= 0, let pipeline = entry.reply.pipeline else { return false }
        return pipeline.hasRefusal
            || partition.shard.hasPeers && !log.hasBatchInTerm(of: producer)
    }

    /// Whether the log would take a batch although one before it was refused.
    private func mayOvertake(_ entry: Inbox.Entry) -> Bool {
        entry.rejection == nil && mayFollowRefusal(entry) && replica.raft.role == .leader
            && !log.knowsSequence(for: BatchHeader(reading: entry.buffer.bytes))
    }

    /// Fails the batches that could overtake a refused one, and returns the others.
    private func refuseEarly(_ entries: [Inbox.Entry]) -> [Inbox.Entry] {
        // The log checks a producer's further batches against its first.
        var begun: Set<Int64> = []
        return entries.filter { entry in
            let producer = BatchHeader(reading: entry.buffer.bytes).producerID
            guard mayOvertake(entry), !begun.contains(producer) else { return true }
            guard isEarly(entry) else { return begun.insert(producer).inserted }
            entry.reply.refuseAsEarly()
            release(entry.buffer.count)
            return false
        }
    }

    /// Whether a batch may be in flight behind one that its producer will send again.
    private func isEarly(_ entry: Inbox.Entry) -> Bool {
        let header = BatchHeader(reading: entry.buffer.bytes)
        let round = entry.reply.pipeline?.round
        // A batch from before the last refusal tells nothing about the attempts after it.
        guard entry.reply.round == round else { return header.baseSequence > 0 }
        return partition.disk.earlyBatches.withLock {
            $0.isEarly(header, of: partition.group, term: log.term, in: round)
        }
    }

    /// Fails the batches that stay in the inbox, as on a full disk.
    func refuseWaiting(_ fault: Fault) {
        refuseUnadmitted(fault)
        refuse(partition.inbox.withLock { $0.takeAll() }, fault)
        isHeldBack = false
    }

    /// Keeps the batches that the node will answer or that wait for admission, and fails the others.
    ///
    /// - Returns: The size of those that wait for admission.
    private func settle(
        _ entries: [Inbox.Entry], _ result: Log.AppendResult, taken: Moment, now: Timestamp
    ) -> Int {
        let written = Moment.now
        var parkedBytes = 0
        for (number, entry) in entries.enumerated() {
            guard number < result.outcomes.count else {
                entry.reply.complete(.failure(fault(for: result.failure ?? .closed)))
                continue
            }
            switch result.outcomes[number] {
            case .appended(let offset), .duplicate(let offset):
                let isDuplicate =
                    if case .duplicate = result.outcomes[number] { true } else { false }
                let appended = Appended(
                    baseOffset: offset, recordCount: entry.recordCount, term: log.term,
                    appendTime: now, isDuplicate: isDuplicate,
                    recordTime: log.settings.stampsAppendTime && !isDuplicate ? now : nil)
                watch.noteWritten()
                unanswered.append(
                    Unanswered(
                        reply: entry.reply, appended: appended, byteCount: entry.buffer.count,
                        start: .init(arrived: entry.arrived, taken: taken, written: written),
                        traces: entry.traces))
            case .refused(let error):
                if admissions?.park(entry, after: error, at: replica) == true {
                    parkedBytes += entry.buffer.count
                    continue
                }
                refuse(entry, after: error)
            }
        }
        return parkedBytes
    }

    /// Fails a batch that the log has refused.
    private func refuse(_ entry: Inbox.Entry, after error: ProducerError) {
        if let rejection = entry.rejection { return refuseIfLeading(entry.reply, rejection.fault) }
        let fault =
            log.isMirroring
            ? Fault(.promoting, topic: partition.topic) : Fault(error, of: partition.name)
        guard fault.code == .outOfOrderSequence else {
            return entry.reply.complete(.failure(fault))
        }
        guard !(mayFollowRefusal(entry) && isEarly(entry)) else {
            return entry.reply.refuseAsEarly()
        }
        refuseIfLeading(entry.reply, fault)
    }

    /// Fails a batch for good once no newer leader can have stored it, or the batches before it.
    private func refuseIfLeading(_ reply: AppendReply, _ fault: Fault) {
        partition.confirmLeadership { result in
            if case .failure(let doubt) = result { return reply.complete(.failure(doubt)) }
            reply.complete(.failure(fault))
        }
    }

    /// Completes the first appends that have no outcome yet.
    func answer(_ count: Int, areCommitted: Bool) {
        let fault = areCommitted ? nil : uncertainty
        if areCommitted { measure(count) }
        for _ in 0..<count {
            guard let batch = unanswered.popFirst() else {
                preconditionFailure("an outcome for each append, once")
            }
            if !areCommitted { _ = watch.answerNext() }
            batch.reply.complete(fault.map { .failure($0) } ?? .success(batch.appended))
        }
    }

    /// Counts the first batches without an outcome, which are committed now, and their times.
    private func measure(_ count: Int) {
        let now = Moment.now
        var counts = PartitionTraffic.Counts()
        var traced: [(batch: Unanswered, times: AppendWatch.Times)] = []
        let isAlone = replica.isAlone
        for index in 0..<count {
            let batch = unanswered[index]
            if !batch.appended.isDuplicate {
                counts.recordsIn += batch.appended.recordCount
                counts.bytesIn += batch.byteCount
                counts.batchesIn += 1
                counts.nanosecondsIn += Int(now - batch.start.arrived)
            }
            let times = AppendWatch.Times(
                start: batch.start, synced: watch.answerNext(), committed: now)
            partition.disk.meters.add(times, isAlone: isAlone)
            if !batch.traces.isEmpty { traced.append((batch, times)) }
        }
        partition.traffic.addAppended(counts)
        if !traced.isEmpty { trace(traced) }
    }

    /// Adds the spans of committed batches to their traces.
    private func trace(_ traced: [(batch: Unanswered, times: AppendWatch.Times)]) {
        let raft = replica.raft
        let followers = raft.followers.filter { $0.match >= raft.commit }
        var spans = AppendSpans(
            topic: partition.topic, partition: partition.number,
            followers: followers.compactMap { UInt32(exactly: $0.id.node) })
        for (batch, times) in traced {
            for trace in batch.traces { spans.add(batch.appended, times, for: trace) }
        }
        partition.disk.traces.add(spans.records)
    }

    /// The fault for batches that may be committed or not.
    var uncertainty: Fault {
        failure.map { fault(for: .failed($0)) } ?? notLeader
    }

    /// The error after which the replica takes no records.
    private var failure: FileError? { publisher.failure(of: replica) }

    var notLeader: Fault { partition.notLeader }

    /// The fault for batches that the log did not take.
    ///
    /// If the disk has failed, another replica will lead, and clients should look for it.
    private func fault(for error: LogError) -> Fault {
        guard case .failed(let cause) = error, !replica.isAlone else {
            return Fault(error, of: partition.name)
        }
        return Fault(.notLeader, "the leader of \(partition.name) is stepping down: \(cause)")
    }

    func fault(for refusal: ProposalRefusal) -> Fault {
        switch refusal {
        case .storageFailed:
            guard failure == nil, replica.isAlone else { return uncertainty }
            return Fault(
                .storageFailed, "\(partition.name): the vote journal has failed",
                hint: "Check the device (dmesg), and restart the server.")
        case .notLeader, .staleTerm:
            if replica.isDamaged {
                return Fault(.readOnly(log.recovery.damages), of: partition.name)
            }
            return uncertainty
        case .transferring, .tooMuchUncommitted:
            return Fault(.overloaded, "\(partition.name) is waiting for its followers")
        }
    }

    // MARK: Publishing

    /// Publishes committed records to readers, and whether this replica leads.
    func publish() {
        var readers: [ChangeQueue.Callback] = []
        publish(wakingLater: &readers)
        for wake in readers { wake() }
    }

    /// Publishes like ``publish()``, but leaves it to the caller to wake the readers of many partitions.
    func publish(wakingLater readers: inout [ChangeQueue.Callback]) {
        arrivals.look(at: replica, of: partition)
        refuse(admissions?.takeStale(at: replica) ?? [], notLeader)
        let next = publisher.nextPublication(of: replica, after: partition.highWatermark)
        let state: PartitionState =
            next.failure != nil ? .failed : log.isReadOnly ? .readOnly : .online
        if next.snapshot == .reopenedLog { partition.resume(log.snapshot, state: state) }
        if next.snapshot != .oldLog {
            readers += partition.publish(
                log.snapshot, state: state, isSole: isSole, hasCopies: replica.hasCopies)
        }
        if let failure = next.failure { fail(failure) }
        partition.setLeading(
            inTerm: next.term, isSealing: log.mirrorMark?.phase ?? .copying != .copying)
    }

    /// Whether no other server can know more committed records.
    ///
    /// The last other replica may have led the group until just now; then this one has its records,
    /// but not all of them are known to be committed.
    var isSole: Bool {
        replica.isAlone
            && (replica.isReady || failure != nil || replica.isDamaged
                || replica.raft.commit == replica.raft.lastIndex)
    }

    /// Publishes whether the partition has a leader elsewhere.
    func note(_ report: RoleReport) {
        if report.role != .leader { partition.setLeading(inTerm: nil) }
        partition.setFollowing(report.role == .follower && report.leader != nil)
    }

    // MARK: Ending

    /// Fails the partition after an error of the journal: terms and votes cannot be saved.
    func failJournal(_ error: FileError) {
        publisher.journalFailure = error
        fail(error)
        refuseWaiting(uncertainty)
    }

    /// Refuses appends after a failed write or sync; the node answers those that it has.
    private func fail(_ error: FileError) {
        partition.withdraw(
            fault(for: .failed(error)), state: .failed, keepingSnapshot: true)
    }

    /// Ends the partition, whose replica was removed from the node, and fails its pending appends.
    func abandon(_ fault: Fault) {
        partition.end(because: fault)
        failUnanswered(fault)
    }

    /// Fails the calls that the node had not answered when the replica was removed.
    func failUnanswered(_ fault: Fault? = nil) {
        let fault = fault ?? uncertainty
        refuseUnadmitted(fault)
        while let batch = unanswered.popFirst() {
            _ = watch.answerNext()
            batch.reply.complete(.failure(fault))
        }
        failDeletions(fault)
        for callback in confirmations.endAll() { callback(.failure(fault)) }
    }

    /// Returns the log's failure once, to be reported in the server's log.
    func takeFailure() -> FileError? {
        guard let failure = log.failure, !hasReportedFailure else { return nil }
        hasReportedFailure = true
        return failure
    }
}

extension Replica {
    /// The log thread's state for the replica; `nil` once it was removed.
    var partitionReplica: PartitionReplica? { owner as? PartitionReplica }
}
