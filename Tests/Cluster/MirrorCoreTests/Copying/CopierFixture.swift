// SPDX-License-Identifier: Apache-2.0

import ClusterCore
import CommitLog
import Records
import Replication

@testable import HostCore
@testable import MirrorCore

/// A ``PartitionCopier`` whose local log and source the test simulates.
final class CopierFixture {
    /// An input of the state machine.
    enum Input {
        case resume, pause, fail
        /// Begins a request to the local log, and answers it with these offsets.
        case step(end: Int64, committed: Int64? = nil, taken: Int? = nil, obstacle: String? = nil)
        /// Begins a write, and completes it after the local replica has lost its leadership.
        case loseLeadership
        case beginCheck, diverge
        case endCheck(sourceStart: Int64)
        case beginFetch, endFetch, outOfRange
        /// A whole fetch that returns these batches.
        case fetch([TestBatch], sourceStart: Int64 = 0)
        case wait(milliseconds: Int64)
    }

    static let leader = SourceMetadata.Leader(address: .init(host: "b", port: 9), epoch: 5)

    let copier: PartitionCopier
    private(set) var now: Int64 = 0
    /// The source's `delete.retention.ms` from the next `resume` on.
    var retention: Int64 = 60_000
    /// The outcomes in the next fetch responses.
    var outcomes: TransactionOutcomes?
    var hasOpenTransaction = false
    private var cluster = ClusterState()
    private var topic: ClusterState.Topic { cluster.topics[0] }

    /// Creates the copier for a compacted topic, so the copier is not allowed to skip offsets that
    /// the source deletes.
    init(_ inputs: [Input] = []) {
        let mirror = Mirror(name: "m", clusterID: "c", topics: ["*"], groups: [])
        let creation = TopicChange.create(
            id: TopicID(high: 1, low: 1), name: "t", partitions: [ReplicaSet(voters: [1])],
            settings: [TopicOverride(name: "cleanup.policy", value: "compact")])
        let mirrored = MirroredTopic(source: "m", sourceID: 1, settings: [])
        cluster.apply(ClusterEvent(mirror: .add(mirror, producerIDGap: 1)))
        cluster.apply(ClusterEvent(mirror: .create(mirrored, creation)))
        copier = PartitionCopier(
            0, of: cluster.topics[0], term: Term(1), at: Timestamp(milliseconds: 0))
        apply(inputs)
    }

    /// The state in words, such as "fetchable at 10".
    var state: String {
        switch copier.state {
        case .fetchable(let cursor): "fetchable at \(cursor.fetchOffset)"
        case .fetching(let cursor): "fetching at \(cursor.fetchOffset)"
        case .stopping(let stop): "stopping at \(stop.offset), \(stop.kind)"
        default: "\(copier.state)"
        }
    }

    /// Begins the next write and describes it, such as "append 10..<12".
    func nextWrite() -> String {
        switch copier.beginWrite() {
        case nil: return "none"
        case .stopProposal(let stop): return "propose \(stop.kind) at \(stop.offset)"
        case .logRequest(let step):
            guard let append = step.append else { return "read position" }
            let padding = append.padEnd > .zero ? ["padding to \(append.padEnd)"] : []
            return (["append"] + padding + append.batches.map { "\($0.offsets)" })
                .joined(separator: " ")
        }
    }

    /// Begins the next write, and commits it to the metadata log if it proposes a stop.
    func commitStop() -> MirrorStop? {
        guard case .stopProposal(let stop) = copier.beginWrite() else { return nil }
        cluster.apply(ClusterEvent(mirror: .stop(topic.id, stop)))
        copier.endStopProposal(at: now)
        apply([.resume])
        return stop
    }

    /// Applies inputs, and checks the invariants after each.
    func apply(_ inputs: [Input]) {
        for input in inputs {
            apply(input)
            copier.checkInvariants()
        }
    }

    /// The position of a local log; the log is marked as a mirror unless it is empty.
    func position(end: Int64, committed: Int64? = nil, taken: Int? = nil, obstacle: String? = nil)
        -> MirrorPosition
    {
        MirrorPosition(
            group: copier.group, term: Term(1), start: .zero, lastStableOffset: .zero,
            highWatermark: Offset(committed ?? end), end: Offset(end),
            mark: end == 0 ? nil : MirrorMark(caughtUp: Timestamp(milliseconds: 0)),
            isSealed: false, hasOpenTransaction: hasOpenTransaction, obstacle: obstacle,
            takenCount: taken)
    }

    private func apply(_ input: Input) {
        switch input {
        case .resume: copier.update(topic: topic, tombstoneRetention: retention, isPaused: false)
        case .pause: copier.update(topic: topic, tombstoneRetention: retention, isPaused: true)
        case .fail: copier.failAttempt("failed", at: now)
        case .step(let end, let committed, let taken, let obstacle):
            _ = copier.beginWrite()
            let found = position(end: end, committed: committed, taken: taken, obstacle: obstacle)
            copier.endLogRequest(with: found, at: now)
        case .loseLeadership:
            _ = copier.beginWrite()
            copier.endLogRequest(with: nil, at: now)
        case .beginCheck: copier.beginDivergenceCheck()
        case .diverge: copier.stopAsDiverged("diverged")
        case .endCheck(let start):
            copier.endDivergenceCheck(leader: Self.leader, sourceStart: Offset(start))
        case .beginFetch: _ = copier.beginFetch()
        case .endFetch: copier.endFetch()
        case .outOfRange: copier.handleOffsetOutOfRange(at: now)
        case .fetch(let batches, let start): fetch(batches, sourceStart: start)
        case .wait(let milliseconds): now += milliseconds
        }
    }

    private func fetch(_ batches: [TestBatch], sourceStart: Int64) {
        _ = copier.beginFetch()
        copier.endFetch()
        let time = NodeTime(wall: Timestamp(milliseconds: now), milliseconds: now)
        _ = batches.flatMap(\.bytes).withUnsafeBytes {
            copier.enqueueRecords(
                $0, bounds: Offset(sourceStart)..<Offset(100), outcomes: outcomes, hadRoom: true,
                memoryReservation: nil,
                countMax: .max,
                sendTime: time.wall, at: time)
        }
    }
}
