// SPDX-License-Identifier: Apache-2.0

internal import ArchiveCore
internal import ClusterCore
internal import CommitLog
internal import GroupCore
internal import Records
internal import Replication
internal import ShareCore
internal import SimulationCore

/// The deliveries, locks, acknowledgements and dead letters of the share group, seen at the servers.
///
/// No result depends on the order of its dictionaries.
final class ShareLedger {
    /// A share session at one server.
    final class Session {
        let connection: UInt64
        var isOpen = true

        init(_ connection: UInt64) { self.connection = connection }
    }

    /// A record that was delivered.
    fileprivate final class Entry {
        let (record, term): (Record, Int32)
        /// The times of its dead letters, and of the acceptances that were not refused.
        var settled: [Int64] = []
        /// Whether it was rejected, or has had its last delivery.
        var mayBeArchived = false
        /// The time of its first confirmed outcome or dead letter, by the number of resets before that.
        var finished: [Int: Int64] = [:]

        init(_ record: Record, term: Int32) { (self.record, self.term) = (record, term) }
    }

    /// The last delivery of a record by one share leader.
    fileprivate final class Lock {
        let (entry, session, resetCount): (Entry, Session, Int)
        /// The time before which no other delivery may follow; `nil` after a release.
        var end: Int64?

        init(_ entry: Entry, _ session: Session, resetCount: Int, end: Int64) {
            (self.entry, self.session, self.resetCount, self.end) = (
                entry, session, resetCount, end
            )
        }
    }

    /// A request on its way through a node.
    struct Call {
        fileprivate let (session, time): (Session, Int64)
        /// The acknowledged records, each with its lock if that was the session's.
        fileprivate var outcomes: [(ShareConsumer.Outcome, Lock?)] = []
    }

    private struct History {
        var entries: [Int64: Entry] = [:]
        /// The locks, by state epoch and offset.
        var locks: [UInt64: [Int64: Lock]] = [:]
        /// The number of loads that have found a reset: so far, and up to each state epoch.
        var (resetCount, resetCounts) = (0, [UInt64: Int]())
        /// The highest offset that a reset has named, and the time of the last confirmed one.
        var (floor, resetTime): (Int64, Int64) = (0, 0)
        var leaderTerm = Term.zero
        /// The log start of each term's leader; a loss can bring deleted records back.
        var starts: [Term: Offset] = [:]
    }

    /// The group's settings; `nil` before they are set, and if `recover` has lost them.
    var settings: ShareSettings?
    private unowned let world: World
    private var histories: [GroupPartition: History] = [:]
    /// The records of each batch of dead letters.
    private var letters: [[UInt8]: [(entry: Entry, resetCount: Int)]] = [:]

    init(in world: World) { self.world = world }

    private var timeline: Timeline { world.timeline }

    private subscript(partition: GroupPartition) -> History {
        get { histories[partition] ?? History() }
        _modify { yield &histories[partition, default: History()] }
    }

    /// Whether `recover` may have lost states, or brought back a topic whose states were deleted.
    private var mayHaveLostStates: Bool {
        world.records.mayHaveLostRecords(
            CoordinatorHost.log(of: ShareWorkload.group, hasPeers: true))
            || timeline.report.marks.contains(.metadataLost)
    }

    // MARK: States

    func note(_ call: ShareStateCall, _ answer: ShareStateRequest.Answer) {
        let partition = call.key.partition
        timeline.trace("share state of \(partition.name): \(call.step) -> \(answer)")
        if case .write(let state) = call.step, state.leaderTerm < self[partition].leaderTerm,
            answer.error == .fencedState
        {
            timeline.mark(.lateShareWriteFenced)
        }
        guard let state = answer.state else { return }
        if state.archivingCount > 0 { timeline.mark(.deadLettersInherited) }
        let count = self[partition].resetCount + (state.term == nil ? 1 : 0)
        (self[partition].resetCount, self[partition].leaderTerm) = (count, state.leaderTerm)
        self[partition].resetCounts[state.epoch] = count
    }

    func noteStart(_ start: Offset, of partition: GroupPartition, in term: Term) {
        self[partition].starts[term] = start
    }

    /// Takes a request for a reset, and returns the callback for its success.
    func beginReset(to starts: [GroupPartition: Int64]) -> () -> Void {
        for (partition, start) in starts where start > self[partition].floor {
            self[partition].floor = start
        }
        return { [self, time = timeline.now] in
            timeline.mark(.shareGroupReset)
            for partition in starts.keys { self[partition].resetTime = time }
        }
    }

    // MARK: Requests

    func begin(
        _ outcomes: [ShareConsumer.Outcome], in session: Session, epochs: [GroupPartition: UInt64]
    ) -> Call {
        var call = Call(session: session, time: timeline.now)
        for outcome in outcomes where outcome.kind != .gap {
            let last = self[outcome.partition].locks[epochs[outcome.partition] ?? 0]?[
                outcome.offset]
            let lock = last?.session === session ? last : nil
            if last !== lock { timeline.mark(.lockMoved) }
            if outcome.kind == .accept { lock?.entry.settled.append(call.time) }
            if outcome.kind == .reject { lock?.entry.mayBeArchived = true }
            if outcome.kind == .release { lock?.end = nil }
            call.outcomes.append((outcome, lock))
        }
        return call
    }

    func end(_ call: Call, _ response: ShareResponse, epochs: [GroupPartition: UInt64]) {
        if response.error == .sessionLimitReached { call.session.isOpen = false }
        for (outcome, lock) in call.outcomes {
            let error =
                response.error ?? response.partitions[outcome.partition]?.acknowledgementError
            let name = "offset \(outcome.offset) of \(outcome.partition.name)"
            timeline.trace("\(outcome.kind) \(name): \(error.map { "\($0)" } ?? "confirmed")")
            switch (error, lock, outcome.kind) {
            case (nil, nil, _): timeline.fail("a session has acknowledged \(name) without its lock")
            case (nil, let lock?, .renew):
                timeline.mark(.lockRenewed)
                lock.end = lock.end.map { max($0, call.time + response.lockDuration) }
            case (nil, let lock?, .accept), (nil, let lock?, .reject):
                finish(lock.entry, lock.resetCount)
            case (.invalidRecordState, let lock?, .accept):
                if let index = lock.entry.settled.firstIndex(of: call.time) {
                    lock.entry.settled.remove(at: index)
                }
            default: break
            }
        }
        for (partition, row) in response.partitions.sorted(by: { $0.key < $1.key }) {
            for (record, term) in row.batches?.records ?? [] {
                guard
                    let run = row.acquired.first(where: {
                        $0.offsets.contains(record.offset.rawValue)
                    })
                else { continue }
                let entry = entry(of: record, term: term, in: partition)
                if run.deliveryCount >= settings?.deliveryLimit ?? 0 { entry.mayBeArchived = true }
                deliver(
                    entry, of: partition, epoch: epochs[partition] ?? 0, in: call,
                    for: response.lockDuration)
            }
        }
    }

    private func finish(_ entry: Entry, _ resetCount: Int) {
        if entry.finished[resetCount] == nil { entry.finished[resetCount] = timeline.now }
    }

    private func entry(of record: Record, term: Int32, in partition: GroupPartition) -> Entry {
        if let known = self[partition].entries[record.offset.rawValue] {
            if known.record == record, known.term == term { return known }
            timeline.mark(.shareOffsetReused)
        }
        let entry = Entry(record, term: term)
        self[partition].entries[record.offset.rawValue] = entry
        return entry
    }

    private func deliver(
        _ entry: Entry, of partition: GroupPartition, epoch: UInt64, in call: Call,
        for duration: Int64
    ) {
        let (offset, resetCount) = (
            entry.record.offset.rawValue, self[partition].resetCounts[epoch] ?? 0
        )
        let name = "offset \(offset) of \(partition.name)"
        timeline.trace(
            "delivers \(name) in epoch \(epoch) to connection \(call.session.connection)")
        timeline.report.deliveries += 1
        if let time = entry.finished[resetCount], time < call.time, !mayHaveLostStates {
            timeline.fail("\(name) was finished at \(time) ms, and is delivered again")
        }
        if let lock = self[partition].locks[epoch]?[offset], lock.session.isOpen, let end = lock.end
        {
            if timeline.now < end { timeline.fail("\(name) is delivered while a session holds it") }
            timeline.mark(.lockExpired)
        }
        self[partition].locks[epoch, default: [:]][offset] = Lock(
            entry, call.session, resetCount: resetCount, end: timeline.now + duration)
        guard settings?.readsCommitted == true else { return }
        world.transactions.noteVisible(entry.record.origin.serial, in: "the delivery of \(name)")
    }

    // MARK: Dead letters

    /// Checks a batch of dead letters that a leader is about to send.
    func noteLetters(_ batch: [UInt8], of partition: GroupPartition, epoch: UInt64) {
        // A batch that cannot be decoded settles no record.
        for letter in (try? batch.withUnsafeBytes { try RecordBatch.decode($0) }) ?? [] {
            let offset = Int64(String(decoding: letter.headers[2].value ?? [], as: UTF8.self)) ?? -1
            // A hole in a thinned batch is exhausted like a record, unless a member reports it.
            guard let entry = self[partition].entries[offset] else { continue }
            let isCopy = (letter.key, letter.value) == (entry.record.key, entry.record.value)
            if isCopy { timeline.mark(.deadLetterCopied) }
            if letter.key != nil && !isCopy {
                timeline.fail(
                    "the dead letter of offset \(offset) of \(partition.name) has another record")
            }
            guard entry.mayBeArchived else { continue }
            letters[batch, default: []].append((entry, self[partition].resetCounts[epoch] ?? 0))
        }
    }

    func noteWritten(_ batch: [UInt8]) {
        for (entry, resetCount) in letters[batch] ?? [] {
            timeline.trace("offset \(entry.record.offset) has a dead letter")
            entry.settled.append(timeline.now)
            finish(entry, resetCount)
        }
    }

    // MARK: At rest

    /// Throws while a visible record lacks an acceptance or a dead letter since the last reset.
    func checkSettled(_ partition: GroupPartition, in log: UnifiedLog) throws(Convergence
        .Difference)
    {
        guard let settings else { return }
        let history = self[partition]
        // An earlier leader may have removed aborted, superseded and deleted records that this one has.
        let isolation: Isolation =
            settings.readsCommitted || world.plan.compaction != nil ? .committed : .uncommitted
        func isOwed(_ offset: Offset, _ term: Int32) -> Bool {
            offset.rawValue >= history.floor
                && !world.compactions.mayRemove(offset, of: partition.log)
                && !history.starts.contains { $0.rawValue >= term && $1 > offset }
        }
        let since = mayHaveLostStates ? 0 : history.resetTime
        var next = log.logStartOffset
        while next < log.highWatermark {
            // The check of the acknowledged records reports the reason.
            guard let found = try? log.read(from: next, bytesMax: 1 << 20),
                found.nextOffset > next
            else { throw Convergence.Difference(text: "\(partition.name) cannot be read") }
            for (record, term) in found.filtered(for: isolation).records
            where isOwed(record.offset, term) {
                guard let entry = history.entries[record.offset.rawValue], entry.record == record,
                    entry.settled.last ?? -1 >= since
                        || entry.mayBeArchived && settings.deadLetterTopic == nil
                else {
                    throw Convergence.Difference(
                        text:
                            "offset \(record.offset) of \(partition.name) is not accepted, and has no dead letter"
                    )
                }
            }
            next = found.nextOffset
        }
    }
}

extension FetchedBatches {
    /// The records, each with the term of its batch.
    var records: [(record: Record, term: Int32)] {
        var all: [(record: Record, term: Int32)] = []
        forEachBatch { bytes in
            let term = BatchHeader(reading: bytes).leaderEpoch
            // The read has verified the batch.
            all += ((try? RecordBatch.decode(bytes)) ?? []).map { ($0, term) }
        }
        return all
    }
}
