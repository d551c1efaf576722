// SPDX-License-Identifier: Apache-2.0

import ClusterCore
import CommitLog
import Disk
import Records
import Replication
import SimulatedDisk
import Testing

@testable import HostCore
@testable import RaftCore

@Suite("A replica that has lost the entries which name the other voters")
struct LostMembersTests {
    private let host: ReplicaHost
    private let replica: Replica

    /// Reopens the only voter of a Raft group, with a journal record that claims more durable
    /// entries than the log has.
    init() throws {
        let cluster = try HostCluster(voters: [1])
        var (directory, spec) = cluster.stores[0]
        var record = try #require(cluster[1].node.journalRecord(of: HostCluster.group))
        record.durable.index = LogIndex(5)
        spec.hasCopies = true
        spec.quietTicks = 20
        replica = try spec.open(in: directory, record: record, now: .none, seed: 1)
        let node = ReplicaNode(
            ReplicaNode.Settings(node: 1, cluster: 7, incarnation: 2),
            journal: cluster[1].node.journal, now: cluster[1].node.now)
        host = ReplicaHost(node, leadershipTransferDelay: 0)
        host.add(replica, spec)
        try #require(
            replica.isAlone && replica.needsRebuild && host.repairs.groupsAwaitingRebuild.isEmpty)
    }

    private func receive(_ body: Message.Body) {
        let message = Message(from: HostCluster.id(2), to: replica.id, term: Term(9), body: body)
        host.node.perform(.message(message), of: replica.group)
        _ = host.endTurn()
    }

    @Test("a replica that has lost its list of voters grants no vote")
    func voting() {
        receive(
            .voteRequest(
                VoteRequest(
                    isPreVote: false, isTransfer: false, lastIndex: LogIndex(9), lastTerm: Term(8)))
        )
        #expect(replica.raft.hardState.vote != HostCluster.id(2))
    }

    @Test("a replica that has lost its list of voters is rebuilt once it hears from a leader")
    func rebuilding() {
        receive(.heartbeat(Heartbeat(commit: .zero, round: 1)))
        #expect(host.repairs.groupsAwaitingRebuild == [replica.group])
    }

    @Test(
        "a replica that has lost its list of voters is rebuilt even if a leader sends it new data",
        arguments: [false, true])
    func replacing(bySnapshot: Bool) {
        let entries = [EntryInfo](
            repeating: EntryInfo(term: Term(9), size: 0, kind: .noOp), count: 5)
        let append = Append(
            previousIndex: replica.raft.commit, previousTerm: replica.log.lastTerm,
            entries: entries,
            commit: .zero)
        let snapshot = Snapshot(
            lastIndex: LogIndex(4), lastTerm: Term(9), configuration: replica.raft.configuration)
        receive(bySnapshot ? .snapshot(snapshot) : .append(append))
        #expect(replica.raft.hasFailed && host.repairs.groupsAwaitingRebuild == [replica.group])
    }

    @Test("a replica that has lost its list of voters still reports a failure to its leader")
    func stopping() {
        receive(.heartbeat(Heartbeat(commit: .zero, round: 1)))
        host.node.fail(replica, FileError(.read, "store", code: 0, reason: .inputOutput))
        var receivers: [ReplicaID] = []
        for case .send(let message) in host.endTurn() {
            receivers += message.messages.map(\.message.to)
        }
        #expect(receivers == [HostCluster.id(2)])
    }
}
