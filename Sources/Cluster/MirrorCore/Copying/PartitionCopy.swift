// SPDX-License-Identifier: Apache-2.0

internal import ClusterCore
internal import CommitLog
internal import Faults
internal import GroupCore
internal import HostCore
internal import Records
internal import Replication

/// The copying of one partition, during one term of its leader here.
///
/// ```
/// no run ──position of the log──▶ run ──the source has that history──▶ verified ──▶ fetch ⇄ append
///    ▲                                                                                │
///    └────────────── any error, another leader of the source, a stop ─────────────────┘
/// ```
final class PartitionCopy {
    /// The work from one position of the log on.
    ///
    /// A late response finds its run replaced.
    final class Run {
        /// The offset after the last batch that was fetched.
        var next: Offset
        /// Whether the log has never had an offset of the source, so that it cannot miss one.
        var isNew: Bool
        /// The leader whose history continues the log, and its log start offset.
        var verified: (leader: SourceLayout.Leader, start: Offset)?
        /// Whether a request to the source is under way.
        var isAsking = false
        /// The batches that wait for their append, and the memory of their response.
        var queue: [SourceBatch] = []
        var claims: [any Sendable] = []
        var padEnd = Offset.zero
        var sourceStart = Offset.zero
        /// Whether the log has to hear of the source, even without batches.
        var hasNews = false
        /// Since when the log has taken none of the batches.
        var blockedSince: Int64?
        /// The stop that waits until all before it is committed.
        var stop: (kind: MirrorStop.Kind, reason: String)?

        init(at position: MirrorPosition) {
            next = max(position.end, position.mark?.padEnd ?? .zero)
            isNew =
                position.mark.map { position.end < $0.padEnd && $0.missed.isEmpty }
                ?? (next == .zero)
        }
    }

    /// The first and the longest pause after a failure, in milliseconds.
    private static let pauses: ClosedRange<Int64> = 50...5000
    /// The milliseconds between two attempts of an append, and after which its batches are dropped.
    private static let (appendPause, patience): (Int64, Int64) = (3, 1000)

    let group: GroupID
    let key: TopicPartition
    let term: Term
    var topic: ClusterState.Topic
    /// See ``ClusterCore/MirroredTopic/tombstoneRetention``.
    var tombstoneRetention: Int64?
    /// Whether records are to be copied: the mirror is not paused, nor the partition stopped or promoted.
    var isActive = false { didSet { if !isActive { (run, failure) = (nil, nil) } } }

    private(set) var run: Run?
    private(set) var position: MirrorPosition?
    private(set) var clock = CatchUpClock()
    private(set) var failure: (text: String, since: Int64)?
    /// Whether a step, or the proposal of a stop, is under way.
    var isWriting = false
    /// The time before which nothing is tried.
    private(set) var due = Int64.min
    /// Orders the partitions of a fetch: those that had records last come last.
    var turn = 0
    /// Whether a response with this partition was too large, so that it is fetched alone.
    var isSuspect = false
    /// The offset that the source has called out of range, and the epoch in which it did.
    var refused: (offset: Offset, epoch: Int32)?
    private var pause = pauses.lowerBound
    private let began: Timestamp

    init(_ number: Int, of topic: ClusterState.Topic, term: Term, at now: Timestamp) {
        group = GroupID(topic: topic.id, partition: number)
        key = TopicPartition(topic: topic.name, partition: Int32(number))
        (self.topic, self.term, began) = (topic, term, now)
    }

    private var lastStop: MirrorStop? { topic.mirror?.stop(of: Int(key.partition)) }

    /// The source's epoch of the last offset here.
    var lastEpoch: Int32 {
        position.flatMap { $0.mark?.lastEpoch(before: $0.end) } ?? MirrorMark.noEpoch
    }

    /// The milliseconds by which the partition is behind its source, at most.
    ///
    /// - Parameter mark: The log's, for a copy that has not read its position yet.
    func lag(at now: Timestamp, mark: MirrorMark? = nil) -> Int64 {
        let time = max(clock.time, mark?.caughtUp ?? .none)
        let lag = max(0, now.milliseconds(since: time > .none ? time : began))
        // A fetch that waits at the end would have returned a new record.
        let isAtEnd = failure == nil && run?.verified != nil && position?.end == clock.sourceEnd
        return isAtEnd && lag <= 3 * Int64(Fetcher.waitMax) ? 0 : lag
    }

    /// Ends the run, and tries again later.
    func fail(_ reason: String, at now: Int64) {
        guard isActive else { return }
        (run, due, failure) = (nil, now + pause, (reason, failure?.since ?? now))
        pause = min(2 * pause, Self.pauses.upperBound)
    }

    private func recover() { (failure, pause) = (nil, Self.pauses.lowerBound) }

    // MARK: The log

    /// Returns the next step for the log, if there is one.
    func nextStep() -> MirrorStep? {
        guard let run, let position else {
            return isActive || position == nil ? MirrorStep(group) : nil
        }
        guard run.hasNews || !run.queue.isEmpty else {
            return run.stop != nil && position.highWatermark < position.end
                ? MirrorStep(group) : nil
        }
        var append = MirrorStep.Append(after: position)
        (append.batches, append.padEnd, append.sourceStart) = (
            run.queue, run.padEnd, run.sourceStart
        )
        append.caughtUp = clock.time
        (run.queue, run.claims, run.hasNews) = ([], [], false)
        return MirrorStep(group, append)
    }

    /// Takes the outcome of a step that a run has taken with the memory of a response.
    func note(
        _ found: MirrorPosition?, after step: MirrorStep, of earlier: Run?, claims: [any Sendable],
        at now: Int64
    ) {
        guard let found, found.term == term else {
            (position, run, due) = (nil, nil, now + Self.pauses.lowerBound)
            return
        }
        position = found
        clock.raise(to: found.mark?.caughtUp ?? .none)
        clock.note(end: found.end)
        guard let run, run === earlier else {
            guard isActive, run == nil, step.append == nil else { return }
            if let obstacle = found.obstacle { return fail(obstacle, at: now) }
            run = Run(at: found)
            return
        }
        guard let append = step.append else {
            due = now + Self.pauses.lowerBound
            return
        }
        guard let count = found.takenCount else {
            return fail(found.obstacle ?? "the log has changed", at: now)
        }
        guard
            count < append.batches.count || found.mark == nil
                || found.mark?.padEnd ?? .zero < run.padEnd
        else {
            run.blockedSince = nil
            return recover()
        }
        run.queue = append.batches[count...] + run.queue
        (run.claims, run.hasNews, due) = (claims + run.claims, true, now + Self.appendPause)
        if found.end > append.end { recover() }
        run.blockedSince = found.end > append.end ? now : run.blockedSince ?? now
        guard now - (run.blockedSince ?? now) > Self.patience else { return }
        fail(found.obstacle ?? "the log waits for a commit", at: now)
    }

    /// The stop to propose, once all that precedes it is committed.
    var dueStop: MirrorStop? {
        guard let run, let (kind, reason) = run.stop, let position, run.queue.isEmpty, !run.hasNews,
            position.highWatermark == position.end
        else { return nil }
        return MirrorStop(
            kind, of: group.partition, at: run.next.rawValue,
            hasOpenTransaction: position.hasOpenTransaction, reason)
    }

    // MARK: The source

    /// Takes the rows of a successful fetch.
    ///
    /// - Parameter asked: When the fetch was sent; its response may have been long on its way.
    /// - Returns: The number of batches that were taken.
    func take(
        _ records: UnsafeRawBufferPointer, bounds: Range<Offset>, in run: Run,
        claim: (any Sendable)?,
        countMax: Int, asked: Timestamp, at time: NodeTime
    ) -> Int {
        (isSuspect, refused) = (false, nil)
        if run.isNew { clock.raise(to: asked) }
        let start = run.verified?.start ?? .zero
        if start > run.next {
            // The source's start may lie inside of a batch, and an empty response proves nothing.
            guard
                let first = unsafe FetchedRecords.firstOffset(in: records)
                    ?? (bounds.upperBound == start ? start : nil)
            else { return 0 }
            guard skip(to: min(first, start), in: run, at: time.milliseconds) else { return 0 }
            // A second padding would pass the batches of this response.
            run.verified?.start = run.next
        }
        let fetched = unsafe FetchedRecords(
            records, after: run.next, takesRemoved: !isStale(at: time.wall), countMax: countMax)
        if let flaw = fetched.flaw, fetched.batches.isEmpty {
            note(flaw, in: run, at: time.milliseconds)
            return 0
        }
        if !fetched.batches.isEmpty {
            run.queue += fetched.batches
            if let claim { run.claims.append(claim) }
        }
        run.hasNews = run.hasNews || bounds.lowerBound > run.sourceStart || position?.mark == nil
        (run.next, run.sourceStart, run.isNew) = (
            fetched.end, max(run.sourceStart, bounds.lowerBound), false
        )
        clock.note(sourceEnd: bounds.upperBound, at: asked)
        if let position { clock.note(end: position.end) }
        // With batches, only their append shows that the copy works again.
        if run.queue.isEmpty, !isWriting { recover() }
        return fetched.batches.count
    }

    /// Passes over offsets that the source has deleted; returns whether the run goes on.
    private func skip(to offset: Offset, in run: Run, at now: Int64) -> Bool {
        guard offset > run.next else { return true }
        guard offset.distance(from: run.next) <= MirroredTopic.gapMax else {
            fail("the source starts more than 2^42 offsets after \(run.next)", at: now)
            return false
        }
        let isAccepted = lastStop?.kind == .overtaken && lastStop?.offset == run.next.rawValue
        guard run.isNew || isAccepted || topic.mirrorSettings?.followsSource == true else {
            run.stop = (
                .overtaken,
                "the source has deleted offsets \(run.next) to \(offset.rawValue - 1) before they were copied"
            )
            return false
        }
        (run.padEnd, run.next, run.hasNews) = (offset, offset, true)
        return true
    }

    /// Whether the source may have purged tombstones or markers since the partition last caught up.
    private func isStale(at now: Timestamp) -> Bool {
        let accepted = lastStop?.acceptTime.map { Timestamp(rawValue: $0) } ?? .none
        return now.milliseconds(since: max(clock.time, accepted)) > tombstoneRetention ?? .max
    }

    private func note(_ flaw: FetchedRecords.Flaw, in run: Run, at now: Int64) {
        switch flaw {
        case .invalid(let reason): fail(reason, at: now)
        case .straddles(let offsets):
            run.stop = (
                .diverged,
                "the source has a batch from offset \(offsets.lowerBound) to \(offsets.upperBound.rawValue - 1), across the end here at \(run.next)"
            )
        case .removed(let offset):
            run.stop = (
                .stale,
                "the source has compacted offset \(offset), and the mirror was behind for longer than delete.retention.ms, so it may miss tombstones or transaction markers"
            )
        }
    }
}
