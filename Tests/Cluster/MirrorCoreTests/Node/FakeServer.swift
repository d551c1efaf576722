// SPDX-License-Identifier: Apache-2.0

import ClusterCore
import CommitLog
import Completions
import Faults
import GroupCore
import Records
import Replication
import Testing

@testable import ControlCore
@testable import HostCore
@testable import MirrorCore

/// A server that leads all logs, checks what its node appends, and never changes the cluster's
/// state.
///
/// The mirror `m` copies the topic `t1` and the compacted topic `t2`. The topic `t3` is promoted,
/// and `t4` exists only at the source.
final class FakeServer: MirrorHost {
    let source: FuzzedSource
    /// Whether the logs accept batches; if so, each append takes a random prefix of its batches.
    var takesBatches = true
    var backgroundPace = BackgroundPace.full
    /// The number of the next calls for a report that fail.
    var lostReportCount = 0
    /// The number of batches in each append that the node has requested.
    private(set) var appendedCounts: [Int] = []
    private(set) var state = ClusterState()
    private(set) var time = NodeTime(wall: Timestamp(milliseconds: 1000), milliseconds: 0)
    private(set) var logs: [RaftGroupID: (end: Offset, mark: MirrorMark?)] = [:]
    private(set) var importCount = 0
    private var pending: [() -> Void] = []
    /// The imported offsets, by group.
    private var offsets: [String: [TopicPartition: CommittedOffset]] = [:]

    private(set) lazy var node = {
        var settings = MirrorSettings()
        settings.sources["m"] = .init()
        return MirrorNode(self, settings: settings, ownServer: 1, hasPeers: false)
    }()

    init(_ source: FuzzedSource) {
        self.source = source
        func apply(_ actions: MirrorChange.Action...) {
            for action in actions { state.apply(ClusterEvent(mirror: action)) }
        }
        apply(
            .add(Mirror(name: "m", clusterID: "c", topics: ["*"], groups: ["*"]), producerIDGap: 1))
        for number in 1...3 as ClosedRange<UInt64> {
            let policy = TopicOverride(name: "cleanup.policy", value: "compact")
            let mirrored = MirroredTopic(
                source: "m", sourceID: UInt128(number), settings: number == 2 ? [policy] : [])
            let creation = TopicChange.create(
                id: TopicID(high: 1, low: number), name: "t\(number)",
                partitions: [ReplicaSet(voters: [1]), ReplicaSet(voters: [1])], settings: [])
            apply(.create(mirrored, creation))
        }
        let last = TopicID(high: 1, low: 3)
        apply(.promote(last, .init(isForced: true, gap: 0, sourceEnds: [3, 3])))
        apply(.seal(last, floors: [3, 3]), .finish(last))
    }

    /// Runs the pending completions in random order, and ends the node's turn.
    func turn(after milliseconds: Int64) {
        time.milliseconds += milliseconds
        time.wall = Timestamp(milliseconds: 1000 + time.milliseconds)
        let due = pending.shuffled(using: &source.random)
        pending = []
        for completion in due { completion() }
        node.endTurn()
        node.checkInvariants()
    }

    func stop() {
        node.stop()
        pending = []
    }

    private func later<Value>(_ value: Value, _ completion: @escaping (Value) -> Void) {
        pending.append { completion(value) }
    }

    func leader(of group: RaftGroupID) -> ClusterView.Leader? { .init(server: 1, term: Term(1)) }
    func log(_ notice: ControlLogLine) {}

    func coordinator(ofGroupsPartition groupsPartition: Int) -> Coordinator? {
        { [unowned self] request, completion in
            switch request {
            case .offsetCommit(let commit): later(.offsetCommit(store(commit)), completion)
            case .offsetFetch(let fetch):
                let topics = (offsets[fetch.groupID] ?? [:]).map { key, committed in
                    OffsetFetch.TopicRows(
                        name: key.topic,
                        rows: [.init(partition: key.partition, committed: committed)])
                }
                later(.offsetFetch(.init(topics: topics)), completion)
            case .listGroups: later(.listGroups(.init(error: nil, groups: [])), completion)
            default: Issue.record("a mirror sends \(request) to a coordinator")
            }
        }
    }

    private func store(_ commit: OffsetCommit) -> OffsetCommit.Answer {
        importCount += commit.entries.count
        #expect(commit.importRound != nil)
        for entry in commit.entries {
            #expect(entry.leaderEpoch == -1 && entry.offset >= .zero)
            var committed = CommittedOffset(
                topicID: entry.topicID, offset: entry.offset, commitTime: time.wall)
            committed.importRound = commit.importRound
            let key = TopicPartition(topic: entry.topic, partition: entry.partition)
            offsets[commit.groupID, default: [:]][key] = committed
        }
        return OffsetCommit.Answer(errors: commit.entries.map { _ in nil })
    }

    func send(
        _ request: SourceRequest, to name: String,
        then completion: @escaping Completion<SourceResponse>
    ) {
        later(source.respond(to: request), completion)
    }

    func confirmLeadership(of group: RaftGroupID, then completion: @escaping Completion<Void>) {
        later(.success(()), completion)
    }

    func runOnControlPlane(
        _ operation: @escaping ControlNode.Operation, then completion: @escaping Completion<Void>
    ) {
        later(.success(()), completion)
    }

    func call(
        _ server: UInt32, _ kind: PeerCallKind, _ payload: [UInt8], timeout: Duration,
        then completion: @escaping Completion<[UInt8]>
    ) {
        if kind == .mirrorReport, lostReportCount > 0 {
            lostReportCount -= 1
            return later(.failure(Fault(.unreachable, "no response")), completion)
        }
        pending.append { [self] in
            node.answer(kind: kind.rawValue, payload: payload) { self.later($0, completion) }
        }
    }

    func performOnLogs(
        _ steps: [MirrorStep], then completion: @escaping Completion<[MirrorPosition]>
    ) {
        let positions = steps.map { step in
            let count = step.append.map { append($0, to: step.group) }
            let (end, mark) = logs[step.group] ?? (.zero, nil)
            return MirrorPosition(
                group: step.group, term: Term(1), start: .zero, lastStableOffset: end,
                highWatermark: end, end: end, mark: mark, isSealed: false,
                hasOpenTransaction: false,
                takenCount: count)
        }
        later(.success(positions), completion)
    }

    private func append(_ append: MirrorStep.Append, to group: RaftGroupID) -> Int {
        appendedCounts.append(append.batches.count)
        var end = append.end
        var mark = logs[group]?.mark ?? MirrorMark(caughtUp: append.caughtUp)
        #expect(end == logs[group]?.end ?? .zero)
        mark.padEnd = max(mark.padEnd, append.padEnd)
        end = max(end, mark.padEnd)
        let count =
            takesBatches ? min(append.batches.count, .random(in: 0..<9, using: &source.random)) : 0
        for batch in append.batches.prefix(count) {
            #expect(batch.offsets.upperBound > end)
            #expect(batch.offsets.lowerBound.rawValue - end.rawValue <= MirroredTopic.gapMax)
            if let buffer = batch.buffer {
                #expect(batch.offsets.lowerBound >= end)
                BatchHeader.stamp(
                    buffer.mutableBytes, baseOffset: batch.offsets.lowerBound, leaderEpoch: 1)
                let entry = LogEntry(appended: buffer)
                #expect(throws: Never.self) { try entry.check() }
                #expect(entry.endOffset == batch.offsets.upperBound)
            }
            if batch.epoch != mark.epoch { mark.begin(epoch: batch.epoch, at: end) }
            end = batch.offsets.upperBound
        }
        logs[group] = (end, mark)
        return count
    }
}
