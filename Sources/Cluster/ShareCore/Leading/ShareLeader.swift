// SPDX-License-Identifier: Apache-2.0

internal import ClusterCore
internal import CommitLog
internal import Completions
internal import Faults
internal import GroupCore
internal import Records

/// Runs a ``SharePartition`` for one state epoch: loads it, stores it and writes its dead letters.
///
/// It ends with the term, when a write is fenced, and when nothing needs it; a session then opens
/// another one.
final class ShareLeader {
    /// The estimated memory of a record in flight in bytes, assuming that it has its own span.
    private static let recordSize = 96
    /// The number of records that may be in flight even if the node's memory is used up.
    private static let reservedCount = 16
    /// Milliseconds before a failed load or read is retried.
    private static let retryDelay: Int64 = 250
    /// Milliseconds before storing a change that no client waits for, and before retrying dead letters.
    private static let idleDelay: Int64 = 1000
    /// Milliseconds after which a write of dead letters is reported as blocked; above its call's
    /// timeout.
    private static let letterPatience: Int64 = 15_000

    let key: ShareKey
    private(set) var id: UInt64 = 0
    private(set) var hasEnded = false
    /// The reason why the last load or read has failed, until it may be repeated.
    private(set) var fault: Fault?
    /// The sessions that consume the partition, in the order in which they are offered records.
    var sessions: [ShareSession] = [] { didSet { wake() } }

    private unowned let context: ShareContext
    private var log: ShareLog
    /// `nil` until the state is loaded.
    private var records: SharePartition?
    private var writer = StateWriter()
    private var recordFootprint = 0
    /// The time from which a read may begin; ``Int64/max`` during a load or a read.
    private var readTime = Int64.max
    /// The same for a write of dead letters.
    private var letterTime = Int64.min
    /// The time at which the write of dead letters in flight counts as blocked.
    private var letterAlarm = Int64.max
    /// The average bytes per offset in the last read, from which the size of the next read is
    /// estimated.
    private(set) var offsetSize = 256

    init(_ key: ShareKey, _ log: ShareLog, _ context: ShareContext) {
        self.key = key
        self.log = log
        self.context = context
        id = context.agenda.add { [self] in advance() }
        context.footprint += Self.baseSize(of: key)
        StateLoader(key: key, term: log.term, context: context) { [self] result in
            switch result {
            case .failure(let fault): pause(because: fault)
            case .success(let (state, cut)):
                records = SharePartition(state, cutAt: cut, settings, at: context.now)
                (writer.durable, readTime) = (state, .min)
            }
            wake()
        }.begin()
    }

    /// The memory of a leader in bytes, including its reserved records.
    static func baseSize(of key: ShareKey) -> Int {
        1024 + key.group.utf8.count + reservedCount * recordSize
    }

    private var settings: ShareSettings {
        var settings = context.settings(of: key.group)
        // A topic cannot be its own dead-letter topic: rejected dead letters would loop forever.
        if settings.deadLetterTopic == log.topic { settings.deadLetterTopic = nil }
        return settings
    }

    func followSettings() {
        let current = settings
        records?.follow(current, at: context.now)
        wake()
    }

    func wake() { context.agenda.wake(id) }

    // MARK: Upkeep

    private func advance() {
        let now = context.now
        guard followLog() else { return }
        if readTime <= now { fault = nil }
        if records != nil {
            maintain(at: now)
        } else if readTime <= now {
            return end(because: Fault(.unreachable, "the share partition was not loaded"))
        }
        let deadline = records?.deadline ?? .max
        if sessions.isEmpty, writer.isIdle, deadline == .max, writer.durable.archivingCount == 0 {
            return end(because: Fault(.cancelled, "the share partition is not in use"))
        }
        for time in [deadline, writer.deadline, readTime, letterTime, letterAlarm] where time > now
        {
            context.agenda.wake(id, at: time)
        }
        for session in sessions where session.isWaiting {
            guard offer != nil else { break }
            session.noteOffer()
        }
    }

    /// Reloads the log's term and bounds; returns `false` if the leader has ended.
    private func followLog() -> Bool {
        guard !hasEnded else { return false }
        do throws(Fault) {
            let current = try context.host.log(of: key.partition)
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

    private func maintain(at now: Int64) {
        if records?.expire(at: now) == true { writer.request(at: now) }
        if records?.skip(0..<log.bounds.lowerBound.rawValue) == true {
            writer.request(at: now + Self.idleDelay)
        }
        if letterTime <= now { writeDeadLetters() }
        if letterAlarm <= now {
            context.blocked[key] = "a write has not ended; it may be waiting for memory.responses"
        }
        if let records, let state = writer.begin(records, at: now) { write(state) }
        answerWaiters(
            at: now,
            Fault(
                .deadlineExceeded,
                "the coordinator of \(key.group) has not stored the acknowledgements"))
        account()
    }

    private func write(_ state: ShareState) {
        context.host.call(ShareStateCall(key: key, step: .write(state))) { [self] result in
            let error =
                if case .success(let answer) = result { answer.error } else {
                    GroupError.notCoordinator
                }
            guard error != .fencedState, error != .groupIDNotFound else {
                return end(
                    because: Fault(
                        .notLeader, "the share group \(key.group) was reset or has another leader"))
            }
            writer.end(error == nil ? state : nil, at: context.now)
            wake()
        }
    }

    private func answerWaiters(at now: Int64, _ fault: @autoclosure () -> Fault) {
        while let waiter = writer.takeWaiter(at: now) {
            waiter.callback(waiter.isDurable ? nil : fault())
        }
    }

    private func account() {
        let count = max(0, (records?.spans.recordCount ?? 0) - Self.reservedCount)
        let size = count * Self.recordSize
        context.recordFootprint += size - recordFootprint
        recordFootprint = size
    }

    private func pause(because fault: Fault?) {
        let delay = fault?.code == .groupNotFound ? Self.idleDelay : Self.retryDelay
        (self.fault, readTime) = (fault, context.now + delay)
        for session in sessions { context.agenda.wake(session.id) }
    }

    func end(because fault: Fault) {
        guard !hasEnded else { return }
        (hasEnded, records) = (true, nil)
        account()
        context.footprint -= Self.baseSize(of: key)
        context.remove(self)
        answerWaiters(at: .max, fault)
        for session in sessions { context.agenda.wake(session.id) }
        sessions = []
    }

    // MARK: Dead letters

    /// Writes dead letters for the records that the durable state marks as archiving.
    ///
    /// The mark must be durable first, or a new leader could redeliver a record that has a dead letter.
    private func writeDeadLetters() {
        guard let current = records else { return }
        let spans = writer.durable.spans.lazy.filter(\.status.isArchiving).flatMap { span in
            current.spans.overlapping(span.offsets).map {
                ShareState.Span(
                    $0.offsets.clamped(to: span.offsets), span.status, deliveries: span.deliveries)
            }
        }
        let due = Array(spans)
        guard !due.isEmpty else { return }
        guard let target = current.settings.deadLetterTopic else {
            return archive(due, before: .max, hasDeadLetters: false)
        }
        (letterTime, letterAlarm) = (.max, context.now + Self.letterPatience)
        let letters = DeadLetters(
            key: key, target: target, source: log.topic,
            copiesRecords: current.settings.deadLettersCopy, spans: due)
        context.host.write(letters) { [self] result in
            guard !hasEnded else { return }
            letterAlarm = .max
            switch result {
            case .success(let end): archive(due, before: end, hasDeadLetters: true)
            case .failure(let fault):
                (context.blocked[key], letterTime) = (fault.message, context.now + Self.idleDelay)
                // Only a write tells whether the group was deleted meanwhile.
                writer.request(at: context.now + 5 * Self.idleDelay)
            }
            wake()
        }
    }

    private func archive(_ spans: [ShareState.Span], before end: Int64, hasDeadLetters: Bool) {
        for span in spans {
            records?.archive(span.offsets.clamped(to: 0..<end), hasDeadLetters: hasDeadLetters)
        }
        (context.blocked[key], letterTime) = (nil, .min)
        writer.request(at: context.now)
    }

    // MARK: Sessions

    /// Requests a state write, which verifies that the state epoch is still current.
    ///
    /// - Returns: The write's sequence number; the epoch is verified once that write is durable.
    func confirm() -> UInt64 {
        wake()
        return writer.request(at: context.now)
    }

    func isDurable(_ sequence: UInt64) -> Bool { sequence <= writer.durable.sequence }

    /// The limit of records in flight, from the group's setting and the node's free memory.
    private var countMax: Int {
        // Deliver no new records while state writes fail: members could not acknowledge them.
        guard let records, !writer.hasFailed else { return 0 }
        let room = context.recordRoom / Self.recordSize
        // Take only half of the free memory, so that other partitions get a share.
        return min(
            records.settings.inFlightLimit,
            max(Self.reservedCount, records.spans.recordCount + room / 2))
    }

    /// The records that a session may read now.
    var offer: SharePartition.Offer? {
        guard readTime == .min || readTime <= context.now,
            let isolation = records?.settings.isolation
        else { return nil }
        let end = isolation == .committed ? log.lastStableOffset : log.bounds.upperBound
        return records?.offer(before: end.rawValue, countMax: countMax)
    }

    /// Reserves the offer, so that no other session reads the same records.
    func beginRead(by session: ShareSession) {
        readTime = .max
        if let place = sessions.firstIndex(where: { $0 === session }) {
            sessions.append(sessions.remove(at: place))
        }
    }

    /// Locks the records that a read has returned, and returns the batches that contain them.
    func endRead(
        _ read: ShareRead, _ result: Result<FetchedBatches, Fault>,
        into acquisition: inout Acquisition
    ) -> FetchedBatches? {
        guard followLog() else { return nil }
        readTime = .min
        wake()
        switch result {
        case .success(let found) where found.nextOffset > read.offset:
            writer.request(at: context.now + Self.idleDelay)
            defer { account() }
            return acquire(
                found.filtered(for: read.isolation), from: read.offset.rawValue, &acquisition)
        // An empty read means that other reads have used up the memory.
        case .success: if acquisition.recordCount == 0 { pause(because: nil) }
        case .failure(let fault): if read.offset >= log.bounds.lowerBound { pause(because: fault) }
        }
        return nil
    }

    private func acquire(
        _ found: FetchedBatches, from start: Int64, _ acquisition: inout Acquisition
    ) -> FetchedBatches? {
        let countMax = countMax
        var (next, kept, offsetCount) = (start, [Range<Int>](), 0)
        for slice in found.slices {
            let header = found.header(slice)
            guard header.recordCount > 0, header.endOffset.rawValue > next else { continue }
            offsetCount += header.endOffset.distance(from: header.baseOffset)
            let (before, isWanted) = (acquisition.recordCount, acquisition.takes(size: slice.count))
            let whole = header.baseOffset.rawValue..<header.endOffset.rawValue
            let isThinned = isWanted && header.recordCount < whole.count
            // Leave out offsets that compaction has removed: librdkafka never acknowledges a
            // delivery without records.
            let runs = isThinned ? found.keeping([slice]).recordRuns : nil
            for place in runs?.indices ?? 0..<1 {
                let run = (runs?[place] ?? whole).clamped(to: next..<Int64.max)
                if next < run.lowerBound { records?.skip(next..<run.lowerBound) }
                next = run.upperBound
                guard isWanted, acquisition.takes(size: 0) else { continue }
                records?.acquire(run, countMax: countMax, into: &acquisition)
            }
            guard acquisition.recordCount > before else { continue }
            kept.append(slice)
            acquisition.bytesLeft -= slice.count
        }
        records?.skip(next..<max(next, found.nextOffset.rawValue))
        // Read more next time if this read found only markers and aborted batches.
        offsetSize = min(
            offsetCount > 0 ? found.byteCount / offsetCount + 1 : 4 * offsetSize, 1 << 20)
        return kept.isEmpty ? nil : found.keeping(kept)
    }

    /// Applies acknowledgements, and calls back once they are durable; never before returning.
    func acknowledge(
        _ runs: [Acknowledgement.Run], by owner: UInt64,
        then callback: @escaping StateWriter.Callback
    ) throws(ShareError) {
        guard try records?.acknowledge(runs, by: owner, at: context.now) != nil else {
            throw .locksLost
        }
        writer.wait(at: context.now, then: callback)
        wake()
    }

    func hasLocks(of owner: UInt64) -> Bool {
        records?.spans.all.contains { $0.state.owner == owner } ?? false
    }

    func release(of owner: UInt64) {
        if records?.release(of: owner, at: context.now) == true { _ = confirm() }
    }

    func unlock(of owner: UInt64) {
        records?.unlock(of: owner)
        wake()
    }
}

extension ShareError {
    static let locksLost = invalidRecordState("the member holds no record of the partition")
}
