// SPDX-License-Identifier: Apache-2.0

internal import ArchiveCore
internal import ClusterCore
internal import CommitLog
internal import Coordination
internal import Faults
internal import GroupCore
internal import HostCore
internal import RaftCore
internal import Records
internal import Replication

/// Compares a restored cluster with what its source had committed before the point's round began.
struct RestoreCheck {
    let source: World
    let heir: World
    let point: RestorePoint

    private var timeline: Timeline { source.timeline }

    /// Whether the source has lost committed records, so that its offsets have had several.
    private var isAmbiguous: Bool {
        source.archives?.mayHaveLost == true || source.plan.relaxesDurability
    }

    /// The time on the timeline before which a row has everything; `nil` if it promises nothing.
    private func promise(of row: PointRow) -> Int64? {
        guard row.time != .none else { return nil }
        let time = row.time.rawValue - World.epoch - source.plan.skewMax
        // The controller's clock may have jumped.
        return time < timeline.now ? time : nil
    }

    func run() {
        let restored = heir.history.state
        for topic in point.state.topics where !TopicName.isInternal(topic.name) {
            // The heir finishes a promotion, which turns copied settings into overrides.
            guard let found = restored.topic(id: topic.id),
                found.mirror?.source == topic.mirror?.source,
                found.overrides == topic.overrides || topic.isMirror && !found.isMirror
            else {
                return timeline.fail("topic \(topic.name) is not restored")
            }
        }
        if restored.registry.entries != point.state.registry.entries {
            timeline.fail("the schemas are not restored")
        }
        var serials: [GroupID: Set<UInt64>] = [:]
        for row in point.partitions
        where !MirrorWorkload.owns(point.state.topic(id: row.log.topic)?.name ?? "") {
            for replica in heir.running.compactMap({ $0.shards.replica(of: row.log.group) }) {
                let records = read(replica)
                serials[replica.group] = Set(records.values.map(\.origin.serial))
                // The points of the first heir need not have a log that is no longer uploaded.
                guard row.time != .none || restored.remote.ancestors.last == point.cluster else {
                    continue
                }
                check(replica, records, against: row)
            }
        }
        if !isAmbiguous { checkOffsets(besides: serials) }
        timeline.mark(.clusterRestored)
    }

    private func read(_ replica: Replica) -> [Offset: Record] {
        var records: [Offset: Record] = [:]
        do throws(Fault) {
            try replica.forEachRecord(from: .zero) { records[$0.offset] = $0 }
        } catch {
            timeline.fail("the restored \(replica.name) cannot be read: \(error)")
        }
        return records
    }

    // MARK: Records

    private func check(_ replica: Replica, _ records: [Offset: Record], against row: PointRow) {
        let (name, start) = ("the restored \(replica.name)", replica.log.logStartOffset)
        if replica.log.highWatermark < row.end || replica.raft.term <= row.term {
            timeline.fail("\(name) has an earlier end or term than its point")
        }
        if start < row.start { timeline.fail("\(name) has deleted records again") }
        if !deletesRecords(replica), start > source.archives?.starts[row.log] ?? .zero {
            timeline.fail("\(name) begins at offset \(start), which its source has retained")
        }
        guard !isAmbiguous else { return }
        let history = source.compactions.history(of: replica.group)
        for (offset, record) in records.sorted(by: { $0.key < $1.key }) {
            source.transactions.noteVisible(record.origin.serial, in: "offset \(offset) of \(name)")
            if history.contains(where: { $0.record.offset == offset && $0.record != record }) {
                timeline.fail("offset \(offset) of \(name) has changed")
            }
        }
        for (record, time) in history where record.offset >= start && records[record.offset] == nil
        {
            let isPromised = time < promise(of: row) ?? .min
            // A transaction that was open at the point is aborted.
            guard
                isPromised
                    || record.offset < row.end && !source.transactions.has(record.origin.serial)
            else { continue }
            let others = history.map(\.record).filter {
                $0.key == record.key && $0.offset < row.end
            }
            let isRemovable =
                others.last?.offset ?? .zero > record.offset
                || record.value == nil && others.allSatisfy { records[$0.offset] == nil }
            guard !source.compactions.mayRemove(record.offset, of: replica.group) || !isRemovable,
                !mayHaveUnknownSuccessor(record.offset, in: replica)
            else { continue }
            timeline.fail("\(name) lacks offset \(record.offset)")
        }
    }

    /// Whether a restored replica may have compacted an offset for a record that the history lacks.
    ///
    /// The history stops at an open transaction, which the restore aborts. The source may have deleted the
    /// records behind it, or the whole topic, before that transaction ended there.
    private func mayHaveUnknownSuccessor(_ offset: Offset, in replica: Replica) -> Bool {
        let (group, end) = (replica.group, replica.log.highWatermark)
        guard replica.log.settings.compaction != nil, offset < end else { return false }
        return source.history.state.topic(id: group.topic) == nil
            || source.compactions.hasGap(from: offset, upTo: end, of: group)
    }

    private func deletesRecords(_ replica: Replica) -> Bool {
        let settings = replica.log.settings
        return settings.retentionSize != nil || settings.retentionAge ?? .max < 1_000_000
            || settings.archive.mode == .deleting
    }

    // MARK: Offsets

    /// Checks that the promised commits are there, and that no restored input lacks its output.
    private func checkOffsets(besides serials: [GroupID: Set<UInt64>]) {
        // An offset is clamped to its partition's end, so the clients repeat it as metadata.
        var restored: [String: [UInt128: Int64]] = [:]
        for log in (0..<GroupsTopic.partitionCount).map({
            GroupID(topic: GroupsTopic.id, partition: $0)
        }) {
            for core in heir.running.compactMap({ $0.coordinators.core(of: log) }) {
                core.groups.walkOffsets { group, _, committed in
                    guard !SimulatedSource.groups.contains(group) else { return }
                    restored[group, default: [:]][committed.topicID] =
                        Int64(committed.metadata) ?? -1
                    let end = heir.running.compactMap {
                        $0.shards.replica(
                            of: GroupID(topic: TopicID(number: committed.topicID), partition: 0))
                    }.map(\.log.highWatermark).max()
                    if committed.offset > end ?? .zero {
                        timeline.fail("a restored offset of \(group) is beyond the end")
                    }
                }
            }
        }
        let promised = point.offsets.map { promise(of: $0) ?? .min }.min() ?? .min
        for commit in source.offsets.history
        where commit.time < promised && point.state.topic(id: commit.topic) != nil {
            guard restored[commit.group]?[commit.topic.number] ?? -1 < commit.offset.rawValue else {
                continue
            }
            timeline.fail(
                "the committed offset \(commit.offset) of \(commit.group) is not restored")
        }
        guard point.rows.allSatisfy({ $0.time == point.time || $0.time == .none }) else { return }
        for serial in restored.values.flatMap(\.values).sorted().map(
            UInt64.init(truncatingIfNeeded:))
        {
            source.transactions.noteVisible(serial, in: "a restored offset")
            for record in source.transactions.records(besides: serial) {
                guard
                    point.partitions.contains(where: {
                        $0.log.group == record.group && $0.time != .none
                    }),
                    let replica = heir.running.compactMap({ $0.shards.replica(of: record.group) })
                        .first,
                    record.offset >= replica.log.logStartOffset,
                    !source.compactions.mayRemove(record.offset, of: record.group),
                    !mayHaveUnknownSuccessor(record.offset, in: replica)
                else { continue }
                timeline.mark(.restoredOutputChecked)
                if serials[record.group]?.contains(record.serial) != true {
                    timeline.fail(
                        "a restored offset lacks its output, offset \(record.offset) of \(replica.name)"
                    )
                }
            }
        }
    }
}
