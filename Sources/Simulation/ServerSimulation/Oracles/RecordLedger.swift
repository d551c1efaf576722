// SPDX-License-Identifier: Apache-2.0

internal import ClusterCore
internal import CommitLog
internal import Faults
internal import HostCore
internal import RaftCore
internal import Records
internal import Replication

/// The acknowledged records and the issued producer ids; checks the logs against them.
final class RecordLedger {
    /// An acknowledged record.
    private struct Entry {
        var offset: Offset
        var serial: UInt64
        /// When the record was first sent, which is its timestamp too.
        var time: Int64
        var term: Term
        /// The machine whose power cut may take it, since it was not synced.
        var unsyncedAt: Int?
    }

    /// A time in which a topic had a retention.
    private struct Period {
        var age: Int64
        var bytes: Int64
        var end = Int64.max
    }

    /// The limit of the constant clock errors; a jump is large enough to suspend retention.
    private let skewMax: Int64
    private let timeline: Timeline
    private let compactions: CompactionLedger
    /// The records of each partition that should still be there, ascending.
    private var entries: [RaftGroupID: [Entry]] = [:]
    private var periods: [TopicID: [Period]] = [:]
    /// The partitions that may have lost acknowledged records.
    private var damaged: Set<RaftGroupID> = []
    /// By machine, the partitions whose log start has passed records that were not synced there.
    private var deletedUnsynced: [Int: Set<RaftGroupID>] = [:]
    /// The highest offset before which an operator has asked to delete each partition's records.
    private(set) var trims: [RaftGroupID: Offset] = [:]
    /// The highest durable log start of each partition, and the term in which it was seen first.
    private var starts: [RaftGroupID: (offset: Offset, term: Term)] = [:]
    private var producerIDs: Set<Int64> = []
    /// The records that were repeated after their first copy could be evicted.
    var lateSerials: Set<UInt64> = []

    init(_ timeline: Timeline, skewMax: Int64, compactions: CompactionLedger) {
        self.compactions = compactions
        self.timeline = timeline
        self.skewMax = skewMax
    }

    func mayHaveLostRecords(_ group: RaftGroupID) -> Bool { damaged.contains(group) }

    func noteProducerID(_ id: Int64) {
        if !producerIDs.insert(id).inserted { timeline.fail("producer id \(id) is issued twice") }
    }

    func noteAcknowledgement(
        of serial: UInt64, sentAt time: Int64, _ appended: ReplicaCallers.Appended,
        in group: RaftGroupID,
        at machine: Machine
    ) {
        let entry = Entry(
            offset: appended.offsets.lowerBound, serial: serial, time: time, term: appended.term,
            unsyncedAt: appended.isRelaxed ? machine.index : nil)
        let index = entries[group]?.lastIndex { $0.offset <= entry.offset }
        if let index, let other = entries[group]?[index], other.offset == entry.offset {
            guard other.serial != serial else { return }
            return timeline.fail("two records are acknowledged at offset \(entry.offset)")
        }
        entries[group, default: []].insert(entry, at: index.map { $0 + 1 } ?? 0)
        timeline.report.records += 1
    }

    // MARK: Permitted losses

    /// Takes the retention settings of a committed state.
    func noteSettings(of state: ClusterState, configured: TopicDefaults) {
        let defaults = TopicDefaults(of: state, configured: configured)
        for topic in state.topics {
            let settings = defaults.settings(of: topic).values
            var period =
                settings.cleanupPolicy.deletes
                ? Period(age: settings.retentionMilliseconds, bytes: settings.retentionBytes)
                : Period(age: -1, bytes: -1)
            if settings.logSettings.archive.mode == .deleting { period.bytes = 0 }
            var known = periods[topic.id] ?? []
            if let last = known.last {
                guard (last.age, last.bytes) != (period.age, period.bytes) else { continue }
                known[known.count - 1].end = timeline.now
            }
            periods[topic.id] = known + [period]
        }
    }

    func noteTrim(of group: RaftGroupID, before offset: Offset) {
        trims[group] = max(offset, trims[group] ?? .zero)
    }

    func notePowerCut(of machine: Int) {
        for group in entries.keys.sorted() { forgive(group) { $0.unsyncedAt == machine } }
        // The producers' sequence numbers are lost with such records, although nobody misses them.
        damaged.formUnion(deletedUnsynced.removeValue(forKey: machine) ?? [])
    }

    /// Allows the loss of a partition's records from an offset on.
    func noteLoss(of group: RaftGroupID, from offset: Offset) {
        damaged.insert(group)
        forgive(group) { $0.offset >= offset }
    }

    private func forgive(_ group: RaftGroupID, where isLost: (Entry) -> Bool) {
        guard entries[group]?.contains(where: isLost) == true else { return }
        timeline.mark(.recordsLost)
        damaged.insert(group)
        entries[group]?.removeAll(where: isLost)
    }

    // MARK: Checks

    /// Checks that retention permits a log's start: by settings that held after a record was sent.
    func checkStart(of replica: Replica) {
        let (group, start) = (replica.group, replica.log.logStartOffset)
        for entry in entries[group]?.prefix(while: { $0.offset < start }) ?? [] {
            if let machine = entry.unsyncedAt {
                deletedUnsynced[machine, default: []].insert(group)
            }
            guard entry.offset >= trims[group] ?? .zero else {
                timeline.mark(.recordsTrimmed)
                continue
            }
            // A segment expires by the records that compaction has left in it.
            if compactions.mayRemove(entry.offset, of: group) { continue }
            let age = timeline.now - entry.time + skewMax
            let isExpired = periods[group.topic]?.contains { period in
                period.end >= entry.time && (period.bytes >= 0 || (0...age).contains(period.age))
            }
            guard isExpired == true else {
                return timeline.fail(
                    "retention does not permit the deletion of offset \(entry.offset) of "
                        + "\(replica.name), sent at \(entry.time) ms")
            }
            timeline.mark(.recordsExpired)
        }
        entries[group]?.removeAll { $0.offset < start }
    }

    /// Takes the log start that a replica's group has agreed on, or that an only replica has synced.
    func noteStart(of replica: Replica) {
        let log = replica.log
        guard replica.hasCopies || log.archive == nil || replica.isSynced else { return }
        let start = replica.hasCopies ? log.agreedStart : min(log.durable.start, log.logStartOffset)
        guard start > starts[replica.group]?.offset ?? .zero else { return }
        starts[replica.group] = (start, replica.raft.term)
    }

    /// Checks that a log has no record whose deletion was durable before a term.
    private func checkDeleted(in replica: Replica, before term: Term) {
        guard let start = starts[replica.group], start.term < term,
            replica.log.logStartOffset < start.offset, !mayHaveLostRecords(replica.group)
        else { return }
        timeline.fail("\(replica.name) has the deleted offset \(replica.log.logStartOffset) again")
    }

    /// Checks that a new leader has the acknowledged records and the deletions of earlier terms.
    func checkLeader(_ replica: Replica) {
        checkDeleted(in: replica, before: replica.raft.term)
        guard let last = entries[replica.group]?.last(where: { $0.term < replica.raft.term }),
            last.offset >= replica.log.highWatermark
        else { return }
        timeline.fail("the leader of \(replica.name) lacks the acknowledged offset \(last.offset)")
    }

    /// Checks that a log has the acknowledged records, and each producer's in order and once.
    ///
    /// - Parameter removed: The serial numbers of the records that compaction was allowed to remove.
    func checkContent(of replica: Replica, besides removed: [Offset: UInt64]) {
        checkStart(of: replica)
        checkDeleted(in: replica, before: Term(.max))
        var serials = removed
        var latest: [[UInt8]: UInt64] = [:]
        do throws(Fault) {
            try replica.forEachRecord(from: .zero) {
                record in
                let (producer, serial) = record.origin
                serials[record.offset] = serial
                if latest.updateValue(serial, forKey: producer) ?? 0 >= serial,
                    !lateSerials.contains(serial)
                {
                    timeline.fail("offset \(record.offset) of \(replica.name) is out of order")
                }
            }
        } catch {
            return timeline.fail("\(replica.name) cannot be read: \(error)")
        }
        for entry in entries[replica.group] ?? [] where serials[entry.offset] != entry.serial {
            return timeline.fail(
                "the acknowledged offset \(entry.offset) of \(replica.name) is lost")
        }
    }
}

extension Replica {
    /// `topic-number at server 2`, for messages.
    var name: String { "\(callers?.spec.name ?? "a log") at server \(id.server)" }
}
