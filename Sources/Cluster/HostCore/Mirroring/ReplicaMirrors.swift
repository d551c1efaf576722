// SPDX-License-Identifier: Apache-2.0

internal import ClusterCore
internal import CommitLog
internal import RaftCore
internal import Records
internal import Replication

/// Appends the records of a source cluster to the mirrored partitions that a shard leads, and ends
/// the mirroring when a topic is promoted.
///
/// Besides batches, a mirrored log has two kinds of entries. A gap entry covers a range of offsets
/// but has no records, so that later records keep their offsets from the source. A state entry, a
/// `MirrorMark`, records the progress of the mirror.
///
/// To copy records, the leader appends:
///
/// 1. A state entry, if the log has none or the source has deleted records that were not copied.
/// 2. Gap entries for the offsets of the deleted records. This is called padding.
/// 3. A state entry that clears the producer state, if a transaction that began before the padding
///    is still open. The leader delays this entry until the log start offset has passed the
///    padding.
/// 4. The batches, with gap entries for the offsets between them, and a state entry for each new
///    leader epoch of the source.
///
/// To seal a log, which ends the mirroring, the leader appends a state entry, gap entries up to the
/// offset at which producers will start, abort markers for the open transactions, and a final state
/// entry.
///
/// This type stores no progress. Each step follows from the log's last state entry, so any leader
/// can continue.
final class ReplicaMirrors {
    /// Milliseconds between two log entries that record when the mirror was last caught up.
    ///
    /// A mirror is caught up when it has all of the source's records.
    private static let stateEntryInterval: Int64 = 600_000
    /// The target size of one write, in bytes.
    private static let writeSize = 1 << 20
    /// The most gap entries that one request appends.
    ///
    /// The limit is needed because a long run of gap entries creates many files: one segment for
    /// every two entries.
    private static let gapEntriesMax = 16

    /// Whether the disk has free space, and the shard is not stopping.
    var mayWrite = true

    private let node: ReplicaNode
    private var settings: [RaftGroupID: TopicMirrorSettings] = [:]
    /// The number of gap entries that the current request may still append; see ``gapEntriesMax``.
    private var gapEntriesLeft = 0

    init(_ node: ReplicaNode) { self.node = node }

    func configure(_ group: RaftGroupID, _ settings: TopicMirrorSettings?) {
        self.settings[group] = settings
    }

    /// Continues the unfinished work on each mirrored log; called once a second.
    ///
    /// The leader appends the remaining gap entries for offsets that the source has deleted. If the
    /// topic was promoted, the leader continues to end the mirroring instead.
    func tick() {
        for replica in node.sortedReplicas where replica.log.isMirroring {
            _ = continuePaddingOrSealing(of: replica)
        }
    }

    /// Performs the requested append, if any, and returns the state of the log; `nil` unless the
    /// replica leads.
    func perform(_ step: MirrorStep) -> MirrorPosition? {
        guard let replica = node.replica(of: step.group), replica.isReady else { return nil }
        let log = replica.log
        var takenCount: Int?
        if let append = step.append {
            // The log must end where the request expects. It may have grown only by gap entries up
            // to `padEnd`, which the leader also appends between requests.
            let padded = append.end...max(append.end, log.mirrorMark?.padEnd ?? .zero)
            if append.term == replica.raft.term, padded.contains(log.nextOffset), isCopying(replica)
            {
                takenCount = copy(append, to: replica)
            }
        } else if log.isMirroring {
            _ = continuePaddingOrSealing(of: replica)
        }
        return MirrorPosition(
            group: step.group, term: replica.raft.term, start: log.logStartOffset,
            lastStableOffset: log.lastStableOffset, highWatermark: log.highWatermark,
            end: log.nextOffset, mark: log.mirrorMark,
            isSealed: log.mirrorMark?.phase == .sealed && log.isMirrorSettled,
            hasOpenTransaction: log.openTransactionCount > 0, obstacle: refusalReason(of: replica),
            takenCount: takenCount,
            openProducers: step.listsOpenProducers ? openProducers(in: log) : [])
    }

    private func openProducers(in log: Log) -> [ProducerIdentity] {
        guard log.isMirroring, log.openTransactionCount > 0 else { return [] }
        return log.producerDescriptions.compactMap { $0.open?.transaction.producer }
    }

    private func isCopying(_ replica: Replica) -> Bool {
        settings[replica.group]?.phase == .copying
            && replica.log.mirrorMark?.phase ?? .copying == .copying
    }

    /// The reason why the log accepts no records from the source; `nil` if it accepts them.
    private func refusalReason(of replica: Replica) -> String? {
        guard isCopying(replica) else { return "the log is sealed for its promotion" }
        guard mayWrite else { return "the disk takes no records" }
        guard node.takesCopies(of: Self.writeSize, for: replica) else {
            return "the leader waits for its followers"
        }
        return replica.log.hasTooManyTransactions
            ? "the source has too many open transactions" : nil
    }

    // MARK: Copying

    /// Appends batches from the source, and returns the number of batches that were appended.
    private func copy(_ append: MirrorStep.Append, to replica: Replica) -> Int {
        let log = replica.log
        log.sourceStart = append.sourceStart
        guard appendStateBeforePadding(of: append, in: replica),
            continuePaddingOrSealing(of: replica),
            !log.hasTooManyTransactions
        else { return 0 }
        var rest = append.batches[...]
        while let first = rest.first,
            prepareAppend(to: replica, for: first, caughtUp: append.caughtUp)
        {
            let entries = entries(of: rest, in: log)
            guard entries.isEmpty || write(entries, to: replica) else { break }
            rest = rest.dropFirst(max(1, entries.count))
        }
        return append.batches.count - rest.count
    }

    /// Appends a mirror state entry if the log has none, or if the log must skip records that the
    /// source has deleted.
    ///
    /// - Returns: `false` if the entry was needed but could not be appended.
    private func appendStateBeforePadding(of append: MirrorStep.Append, in replica: Replica) -> Bool
    {
        let last = replica.log.mirrorMark
        let end = replica.log.nextOffset
        var mark = last ?? MirrorMark(caughtUp: append.caughtUp)
        guard append.padEnd > max(end, mark.padEnd) else {
            return last != nil || write(mark, to: replica)
        }
        let isPadding = end < mark.padEnd
        if isPadding ? !mark.missed.isEmpty : last != nil || end > .zero {
            mark.missed = (isPadding ? mark.missed.lowerBound : end)..<append.padEnd
        }
        mark.padEnd = append.padEnd
        mark.begin(epoch: MirrorMark.noEpoch, at: end)
        return write(mark, to: replica)
    }

    /// Prepares the log for a batch from the source; returns `false` if an append has failed.
    ///
    /// It appends a mirror state entry if one is due, and then gap entries up to the batch. If the
    /// batch is not copied, the gap entries also cover the batch's offsets.
    private func prepareAppend(to replica: Replica, for batch: SourceBatch, caughtUp: Timestamp)
        -> Bool
    {
        let log = replica.log
        guard var mark = log.mirrorMark else {
            preconditionFailure("records before the first mark")
        }
        let isOld = caughtUp.milliseconds(since: mark.caughtUp) >= Self.stateEntryInterval
        if batch.epoch != mark.epoch || isOld && log.isMirrorSettled {
            if batch.epoch != mark.epoch { mark.begin(epoch: batch.epoch, at: log.nextOffset) }
            mark.caughtUp = caughtUp
            guard write(mark, to: replica) else { return false }
        }
        return appendGapEntries(
            in: replica,
            upTo: batch.buffer == nil ? batch.offsets.upperBound : batch.offsets.lowerBound)
    }

    /// Converts the first batches to log entries, as many as fit into one write.
    private func entries(of batches: ArraySlice<SourceBatch>, in log: Log) -> [LogEntry] {
        var entries: [LogEntry] = []
        var end = log.nextOffset
        var room = min(Self.writeSize, log.settings.segmentSizeMax)
        for batch in batches {
            guard let buffer = batch.buffer, entries.isEmpty || buffer.count <= room,
                entries.isEmpty
                    || batch.offsets.lowerBound == end && batch.epoch == log.mirrorMark?.epoch
            else { break }
            precondition(
                batch.offsets.lowerBound == end, "a batch at \(batch.offsets) after \(end)")
            entries.append(log.entry(copying: buffer, at: end))
            end = batch.offsets.upperBound
            room = room - FrameHeader.size - buffer.count
        }
        return entries
    }

    // MARK: Skipping offsets and ending the mirroring

    /// Appends the gap entries that the log still lacks, or continues to end the mirroring of a
    /// promoted topic.
    ///
    /// - Returns: Whether the log accepts further records from the source.
    private func continuePaddingOrSealing(of replica: Replica) -> Bool {
        let log = replica.log
        gapEntriesLeft = Self.gapEntriesMax
        guard replica.isReady else { return false }
        // If a mirrored log has no mirror settings, its topic was already promoted. In that case, a
        // restore or a recovery has lost the log entry that ended the mirroring.
        let isPromoted = settings[replica.group]?.phase ?? .promoted >= .sealing
        guard !isPromoted, log.mirrorMark?.phase != .sealing else {
            seal(replica)
            return false
        }
        guard let mark = log.mirrorMark else { return true }
        guard appendGapEntries(in: replica, upTo: mark.padEnd) else { return false }
        guard let open = log.firstOpenOffset, open < mark.padEnd else { return true }
        // The commit or abort markers of open transactions may be among the skipped records. Forget
        // these transactions only once readers cannot reach their records.
        guard log.logStartOffset >= mark.padEnd else { return false }
        return write(mark, to: replica, forgettingProducers: true)
    }

    /// Ends the mirroring: skips to the offset at which producers will start, aborts the open
    /// transactions, and opens the log to producers.
    private func seal(_ replica: Replica) {
        let log = replica.log
        var mark = log.mirrorMark ?? MirrorMark(caughtUp: .none)
        if mark.phase == .copying {
            let settings = settings[replica.group]
            let number = Int(replica.group.partition)
            let floor = settings?.floors.dropFirst(number).first ?? 0
            let end = max(log.nextOffset, mark.padEnd).rawValue
            mark.padEnd = Offset(
                max(end, min(floor, end + MirroredTopic.gapMax)) + (settings?.gap ?? 0))
            mark.phase = .sealing
            guard write(mark, to: replica) else { return }
        }
        guard appendGapEntries(in: replica, upTo: mark.padEnd) else { return }
        let markers = log.abortMarkers(at: node.now.wall)
        guard markers.isEmpty || write(markers, to: replica) else { return }
        mark.phase = .sealed
        _ = write(mark, to: replica, forgettingProducers: true)
    }

    // MARK: Writing

    /// Appends gap entries one by one, so that the segment can roll; returns whether the log has
    /// reached `end`.
    private func appendGapEntries(in replica: Replica, upTo end: Offset) -> Bool {
        while replica.log.nextOffset < end {
            let gap = replica.log.gap(before: end)
            if gap.endOffset < end { gapEntriesLeft -= 1 }
            guard gapEntriesLeft >= 0, write([gap], to: replica) else { return false }
        }
        return true
    }

    private func write(_ mark: MirrorMark, to replica: Replica, forgettingProducers: Bool = false)
        -> Bool
    {
        var mark = mark
        mark.forgetsProducers = forgettingProducers
        return replica.log.isMirrorSettled && write([replica.log.entry(for: mark)], to: replica)
    }

    private func write(_ entries: [LogEntry], to replica: Replica) -> Bool {
        mayWrite && node.append(copies: entries, to: replica)
    }
}
