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
internal import SimulatedDisk

/// Compares a restored cluster with what its source had committed before the point's round began.
struct RestoreCheck {
    let source: World
    /// The cluster that has restored the point, and those that have restored it in turn; the last is checked.
    let heirs: [World]
    let point: RestorePoint

    private var heir: World { heirs[heirs.count - 1] }
    private var timeline: Timeline { source.timeline }

    /// Whether the source has lost committed records, so that its offsets have had several.
    private var isAmbiguous: Bool {
        source.archives?.mayHaveLost == true || source.plan.relaxesDurability
    }

    private var skipsMissing: Bool { heirs.contains { $0.archives?.skipsMissing == true } }

    /// The offsets that the restore was allowed to leave out, since no object of the point has them.
    private func skipped(in row: RestorePointRow) -> [Range<Offset>] {
        guard skipsMissing, let store = source.store, let state = row.state else { return [] }
        let archive = LogArchive(of: row.log, state, from: UncachedSource(store.intact))
        // The archive's ledger has read all objects of each point.
        let (segments, tail) = (try? archive.segments(), try? archive.manifest().tail)
        let stored = [(ObjectKeys.Kind.segment, segments), (.tail, tail)].flatMap { kind, rows in
            (rows ?? []).filter {
                store.bucket[ObjectKeys.key(of: $0.object, kind, in: row.log)] != nil
            }
            .map { kind == .tail ? $0.offsets.clamped(to: state.end.offset..<row.end) : $0.offsets }
        }
        return (row.start..<row.end).uncovered(by: stored)
    }

    /// The time on the timeline before which a row has everything; `nil` if it promises nothing.
    private func promise(of row: RestorePointRow) -> Int64? {
        guard let covered = row.coverage.encodedTime else { return nil }
        let time = covered.rawValue - World.epoch - source.plan.skewMax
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
        var logs: [RaftGroupID: RestoredLog] = [:]
        for row in point.partitions
        where !MirrorWorkload.owns(point.state.topic(id: row.log.topic)?.name ?? "") {
            for replica in heir.running.compactMap({ $0.shards.replica(of: row.log.group) }) {
                let log = RestoredLog(read(replica), of: row, from: source, through: heirs)
                // The points of the first heir need not have a log that is no longer uploaded.
                guard isUploaded(row) || restored.remote.ancestors.last == point.cluster else {
                    continue
                }
                logs[replica.group] = log
                check(replica, log, against: row)
            }
        }
        if skipsMissing { timeline.mark(.restoreSkipped) }
        if !isAmbiguous, point.rows.allSatisfy({ skipped(in: $0).isEmpty }) {
            checkOffsets(besides: logs)
        }
        timeline.mark(.clusterRestored)
    }

    /// Whether a log is uploaded in the point's row, and in its state, which is a little later.
    private func isUploaded(_ row: RestorePointRow) -> Bool {
        guard row.isTiered, let topic = point.state.topic(id: row.log.topic) else {
            return false
        }
        return TopicDefaults().settings(of: topic).values.isUploading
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

    private func check(_ replica: Replica, _ log: RestoredLog, against row: RestorePointRow) {
        let (name, start) = ("the restored \(replica.name)", replica.log.logStartOffset)
        if replica.log.highWatermark < row.end || replica.raft.term <= row.term {
            timeline.fail("\(name) has an earlier end or term than its point")
        }
        if start < row.start { timeline.fail("\(name) has deleted records again") }
        let givenUp = heirs.compactMap { $0.records.trims[replica.group] }.max() ?? .zero
        if !deletesRecords(replica), start > max(givenUp, source.archives?.starts[row.log] ?? .zero)
        {
            timeline.fail("\(name) begins at offset \(start), which its source has retained")
        }
        guard !isAmbiguous else { return }
        for (offset, record) in log.records.sorted(by: { $0.key < $1.key }) {
            source.transactions.noteVisible(record.origin.serial, in: "offset \(offset) of \(name)")
            if log.written[offset]?.record != record {
                timeline.fail("offset \(offset) of \(name) has changed")
            }
        }
        let skipped = skipped(in: row)
        for offset in log.required(promisedBefore: promise(of: row) ?? .min)
        where offset >= start && !log.accounts(for: offset) {
            // A transaction whose marker was left out is aborted.
            let isSkipped = skipped.contains {
                log.isPlain(offset) ? $0.contains(offset) : offset < $0.upperBound
            }
            guard !isSkipped else { continue }
            timeline.fail("\(name) lacks offset \(offset)")
        }
    }

    private func deletesRecords(_ replica: Replica) -> Bool {
        let settings = replica.log.settings
        return settings.retentionSize != nil || settings.retentionAge ?? .max < 1_000_000
            || settings.archive.mode == .deleting
    }

    // MARK: Offsets

    /// Checks that the promised commits are there, and that no restored input lacks its output.
    private func checkOffsets(besides logs: [RaftGroupID: RestoredLog]) {
        // An offset is clamped to its partition's end, so the clients repeat it as metadata.
        var restored: [String: [UInt128: Int64]] = [:]
        for log in (0..<GroupsTopic.partitionCount).map({
            RaftGroupID(topic: GroupsTopic.id, partition: $0)
        }) {
            for core in heir.running.compactMap({ $0.coordinators.core(of: log) }) {
                core.groups.walkOffsets { group, _, committed in
                    guard !SimulatedSource.owns(group) else { return }
                    restored[group, default: [:]][committed.topicID] =
                        Int64(committed.metadata) ?? -1
                    let end = heir.running.compactMap {
                        $0.shards.replica(
                            of: RaftGroupID(topic: TopicID(number: committed.topicID), partition: 0)
                        )
                    }.map(\.log.highWatermark).max()
                    if committed.offset > end ?? .zero {
                        timeline.fail("a restored offset of \(group) is beyond the end")
                    }
                }
            }
        }
        let promised = point.groupLogs.map { promise(of: $0) ?? .min }.min() ?? .min
        for commit in source.offsets.history
        where commit.time < promised && point.state.topic(id: commit.topic) != nil {
            guard restored[commit.group]?[commit.topic.number] ?? -1 < commit.offset.rawValue else {
                continue
            }
            timeline.fail(
                "the committed offset \(commit.offset) of \(commit.group) is not restored")
        }
        guard point.rows.allSatisfy({ $0.coverage == .complete(upTo: point.time) || !$0.isTiered })
        else { return }
        for serial in restored.values.flatMap(\.values).sorted().map(
            UInt64.init(truncatingIfNeeded:))
        {
            source.transactions.noteVisible(serial, in: "a restored offset")
            for record in source.transactions.records(besides: serial) {
                guard
                    point.partitions.contains(where: {
                        $0.log.group == record.group && $0.isTiered
                    }),
                    let replica = heir.running.compactMap({ $0.shards.replica(of: record.group) })
                        .first,
                    let log = logs[record.group], record.offset >= replica.log.logStartOffset
                else { continue }
                timeline.mark(.restoredOutputChecked)
                if !log.accounts(for: record.offset) {
                    timeline.fail(
                        "a restored offset lacks its output, offset \(record.offset) of \(replica.name)"
                    )
                }
            }
        }
    }
}
