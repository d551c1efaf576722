// SPDX-License-Identifier: Apache-2.0

internal import ClusterCore
internal import CommitLog
internal import Faults
internal import GroupCore
internal import HostCore
internal import Participation
internal import Records
internal import Replication
internal import TransactionCore

/// The transactions as their producers know them; checks what readers of committed records see.
final class TransactionLedger {
    /// One transaction of a producer.
    final class Entry {
        /// The acknowledged records, by their serial numbers.
        var records: [(serial: UInt64, group: RaftGroupID, offset: Offset)] = []
        /// The acknowledged offset of a consumer group.
        var offset: (group: String, topic: TopicID, value: Offset)?
        /// Whether the producer has asked for the commit, which it does only after all acknowledgements.
        var mayCommit = false
        /// Whether the commit was acknowledged, or any part was seen.
        fileprivate(set) var isCommitted = false
    }

    /// Whether servers were lost together with their data, after which transactions only have to end.
    var mayHaveLost = false
    /// The transactions of which a group has had only offsets of deleted topics.
    var voidTickets: Set<TransactionTicket> = []
    private let timeline: Timeline
    private let compactions: CompactionLedger
    private var entries: [Entry] = []
    /// The transaction of each serial number, which records and offsets share; never iterated.
    private var owners: [UInt64: Entry] = [:]
    private var outcomes: [TransactionTicket: TransactionOutcome] = [:]

    init(_ timeline: Timeline, compactions: CompactionLedger) {
        self.timeline = timeline
        self.compactions = compactions
    }

    func begin() -> Entry {
        entries.append(Entry())
        return entries[entries.count - 1]
    }

    /// A number for a record or an offset of a transaction, above all earlier ones.
    func nextSerial(in entry: Entry) -> UInt64 {
        let serial = 1 << 48 + UInt64(owners.count)
        owners[serial] = entry
        return serial
    }

    func has(_ serial: UInt64) -> Bool { owners[serial] != nil }

    /// The acknowledged records of the transaction that has committed an offset.
    func records(besides serial: UInt64) -> [(serial: UInt64, group: RaftGroupID, offset: Offset)] {
        owners[serial]?.records ?? []
    }

    func noteCommit(of entry: Entry) {
        entry.isCommitted = true
        timeline.report.transactions += 1
    }

    private func expect(_ holds: Bool, _ message: @autoclosure () -> String) {
        if !holds, !mayHaveLost { timeline.fail(message()) }
    }

    /// Takes the outcome with which a participant has closed a transaction.
    func noteEnd(of transaction: TransactionIdentity, _ outcome: TransactionOutcome) {
        let earlier = outcomes.updateValue(outcome, forKey: transaction.ticket)
        expect(earlier ?? outcome == outcome, "a transaction of \(transaction.id) has two outcomes")
    }

    func note(_ observation: TransactionObservation) {
        switch observation {
        case .decided(_, .commit, _): timeline.mark(.transactionCommitted)
        case .decided(_, _, .timeout): timeline.mark(.transactionTimedOut)
        case .decided: timeline.mark(.transactionAborted)
        case .orphanEnded(let transaction, _, let participant):
            timeline.mark(.orphanEnded)
            expect(
                participant.groupID != nil && voidTickets.contains(transaction.ticket),
                "a participant has a transaction of \(transaction.id) that its coordinator does not know"
            )
        }
    }

    /// Takes a record or an offset that a reader of committed ones has seen.
    func noteVisible(_ serial: UInt64, in location: @autoclosure () -> String) {
        guard let entry = owners[serial] else { return }
        expect(entry.mayCommit, "\(location()) shows a transaction that was not committed")
        entry.isCommitted = entry.mayCommit
    }

    /// Reads a replica from an offset up to its last stable offset, and returns the offset reached.
    func read(_ replica: Replica, from start: Offset) -> Offset {
        let snapshot = replica.log.snapshot
        expect(
            snapshot.lastStableOffset >= start || !replica.log.damagedEntries.isEmpty,
            "the last stable offset of \(replica.name) has fallen")
        // A damaged log is read again after its repair.
        let end = try? replica.forEachRecord(from: start) { record in
            noteVisible(record.origin.serial, in: "offset \(record.offset) of \(replica.name)")
        }
        return min(end ?? start, snapshot.lastStableOffset)
    }

    /// Checks at rest that each transaction is visible everywhere or nowhere.
    func check(_ replicas: [Replica], _ coordinators: [GroupCore], in state: ClusterState) {
        var serials: [[Offset: UInt64]] = []
        for replica in replicas {
            var found: [Offset: UInt64] = [:]
            // The check of the acknowledged records reports a log that is unreadable.
            _ = try? replica.forEachRecord(from: .zero) { record in
                found[record.offset] = record.origin.serial
                noteVisible(record.origin.serial, in: "offset \(record.offset) of \(replica.name)")
            }
            serials.append(found)
        }
        var offsets: [(group: String, topic: UInt128, value: Offset)] = []
        for core in coordinators {
            core.walkOffsets { offsets.append(($0, $2.topicID, $2.offset)) }
        }
        for offset in offsets {
            noteVisible(UInt64(offset.value.rawValue), in: "the group \(offset.group)")
        }

        for entry in entries where entry.isCommitted {
            for record in entry.records {
                for (replica, found) in zip(replicas, serials) where replica.group == record.group {
                    expect(
                        found[record.offset] == record.serial
                            || record.offset < replica.log.logStartOffset
                            || compactions.mayRemove(record.offset, of: record.group),
                        "a committed transaction lacks offset \(record.offset) of \(replica.name)")
                }
            }
            guard let own = entry.offset, state.topic(id: own.topic) != nil else { continue }
            timeline.mark(.transactionOffsetsChecked)
            expect(
                offsets.contains {
                    $0.group == own.group && $0.topic == own.topic.number && $0.value >= own.value
                },
                "a committed transaction lacks its offset of the group \(own.group)")
        }
    }
}
