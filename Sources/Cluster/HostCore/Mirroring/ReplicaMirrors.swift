// SPDX-License-Identifier: Apache-2.0

internal import ClusterCore
internal import CommitLog
internal import RaftCore
internal import Records
internal import Replication

/// Appends to mirrored partitions at their leaders: source batches, gaps, marks and the seal.
///
/// ```
/// copying   mark ─▶ padding ─▶ forget, once the log starts after it ─▶ mark of an epoch ─▶ batches, gaps
/// sealing   mark ─▶ padding ─▶ abort markers ─▶ sealed
/// ```
///
/// It stores no progress: each step follows from the log's last mark, so any leader can continue.
final class ReplicaMirrors {
    /// Milliseconds by which the `caughtUp` time in the last mark may lag before a new mark is written.
    private static let markInterval: Int64 = 600_000
    /// The target size of one write, in bytes.
    private static let writeSize = 1 << 20
    /// The most gaps in one step, because every second gap starts a new segment.
    private static let gapsMax = 16

    /// Whether the disk has free space, and the shard is not stopping.
    var mayWrite = true

    private let node: ReplicaNode
    private var settings: [GroupID: TopicMirrorSettings] = [:]
    private var gapsLeft = 0

    init(_ node: ReplicaNode) { self.node = node }

    func configure(_ group: GroupID, _ settings: TopicMirrorSettings?) {
        self.settings[group] = settings
    }

    /// Continues padding and sealing the logs; called once a second.
    func tick() {
        for replica in node.sortedReplicas where replica.log.isMirroring { _ = advance(replica) }
    }

    /// Performs a step; `nil` unless the replica leads.
    func perform(_ step: MirrorStep) -> MirrorPosition? {
        guard let replica = node.replica(of: step.group), replica.isReady else { return nil }
        let log = replica.log
        var takenCount: Int?
        if let append = step.append {
            // Accept an end within the padding, which grows between steps.
            let padded = append.end...max(append.end, log.mirrorMark?.padEnd ?? .zero)
            if append.term == replica.raft.term, padded.contains(log.nextOffset), isCopying(replica)
            {
                takenCount = copy(append, to: replica)
            }
        } else if log.isMirroring {
            _ = advance(replica)
        }
        return MirrorPosition(
            group: step.group, term: replica.raft.term, start: log.logStartOffset,
            lastStableOffset: log.lastStableOffset, highWatermark: log.highWatermark,
            end: log.nextOffset, mark: log.mirrorMark,
            isSealed: log.mirrorMark?.phase == .sealed && log.isMirrorSettled,
            hasOpenTransaction: log.openTransactionCount > 0, obstacle: obstacle(of: replica),
            takenCount: takenCount)
    }

    private func isCopying(_ replica: Replica) -> Bool {
        settings[replica.group]?.phase == .copying
            && replica.log.mirrorMark?.phase ?? .copying == .copying
    }

    private func obstacle(of replica: Replica) -> String? {
        guard isCopying(replica) else { return "the log is sealed for its promotion" }
        guard mayWrite else { return "the disk takes no records" }
        guard node.takesCopies(of: Self.writeSize, for: replica) else {
            return "the leader waits for its followers"
        }
        return replica.log.hasTooManyTransactions
            ? "the source has too many open transactions" : nil
    }

    // MARK: Copying

    /// Returns the number of batches that were appended.
    private func copy(_ append: MirrorStep.Append, to replica: Replica) -> Int {
        let log = replica.log
        log.sourceStart = append.sourceStart
        guard markPadding(of: append, in: replica), advance(replica), !log.hasTooManyTransactions
        else { return 0 }
        var rest = append.batches[...]
        while let first = rest.first, prepare(replica, for: first, caughtUp: append.caughtUp) {
            let entries = entries(of: rest, in: log)
            guard entries.isEmpty || write(entries, to: replica) else { break }
            rest = rest.dropFirst(max(1, entries.count))
        }
        return append.batches.count - rest.count
    }

    /// Appends the log's first mark, or a mark that skips the records which the source has deleted.
    private func markPadding(of append: MirrorStep.Append, in replica: Replica) -> Bool {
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

    /// Appends the mark and the gaps that precede or replace a batch; returns whether all were
    /// appended.
    private func prepare(_ replica: Replica, for batch: SourceBatch, caughtUp: Timestamp) -> Bool {
        let log = replica.log
        guard var mark = log.mirrorMark else {
            preconditionFailure("records before the first mark")
        }
        let isOld = caughtUp.milliseconds(since: mark.caughtUp) >= Self.markInterval
        if batch.epoch != mark.epoch || isOld && log.isMirrorSettled {
            if batch.epoch != mark.epoch { mark.begin(epoch: batch.epoch, at: log.nextOffset) }
            mark.caughtUp = caughtUp
            guard write(mark, to: replica) else { return false }
        }
        return pad(
            replica, to: batch.buffer == nil ? batch.offsets.upperBound : batch.offsets.lowerBound)
    }

    /// The entries for the leading batches that fit into one write.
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

    // MARK: Padding and sealing

    /// Continues padding or sealing; returns whether the log accepts further records from the source.
    private func advance(_ replica: Replica) -> Bool {
        let log = replica.log
        gapsLeft = Self.gapsMax
        guard replica.isReady else { return false }
        // A log without mirror settings belongs to a promoted topic whose seal a restore or
        // recovery has lost.
        let isPromoted = settings[replica.group]?.phase ?? .promoted >= .sealing
        guard !isPromoted, log.mirrorMark?.phase != .sealing else {
            seal(replica)
            return false
        }
        guard let mark = log.mirrorMark else { return true }
        guard pad(replica, to: mark.padEnd) else { return false }
        guard let open = log.firstOpenOffset, open < mark.padEnd else { return true }
        // Open transactions may have lost their markers. Forget them only once readers cannot reach
        // their records.
        guard log.logStartOffset >= mark.padEnd else { return false }
        return write(mark, to: replica, forgetting: true)
    }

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
        guard pad(replica, to: mark.padEnd) else { return }
        let markers = log.abortMarkers(at: node.now.wall)
        guard markers.isEmpty || write(markers, to: replica) else { return }
        mark.phase = .sealed
        _ = write(mark, to: replica, forgetting: true)
    }

    // MARK: Writing

    /// Appends gaps one by one, so that the segment can roll; returns whether the log has reached
    /// `end`.
    private func pad(_ replica: Replica, to end: Offset) -> Bool {
        while replica.log.nextOffset < end {
            let gap = replica.log.gap(before: end)
            if gap.endOffset < end { gapsLeft -= 1 }
            guard gapsLeft >= 0, write([gap], to: replica) else { return false }
        }
        return true
    }

    private func write(_ mark: MirrorMark, to replica: Replica, forgetting: Bool = false) -> Bool {
        var mark = mark
        mark.forgetsProducers = forgetting
        return replica.log.isMirrorSettled && write([replica.log.entry(for: mark)], to: replica)
    }

    private func write(_ entries: [LogEntry], to replica: Replica) -> Bool {
        mayWrite && node.append(copies: entries, to: replica)
    }
}
