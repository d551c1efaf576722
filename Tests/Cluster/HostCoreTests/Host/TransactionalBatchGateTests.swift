// SPDX-License-Identifier: Apache-2.0

import ClusterCore
import CommitLog
import HostCore
import Participation
import RaftCore
import Records
import Replication
import Testing

private struct Queued: QueuedBatch {
    var buffer: BatchBuffer
    var part: TransactionPart?
}

@Suite("The admission of transactional batches to a replica")
struct TransactionalBatchGateTests {
    private let transaction = TransactionIdentity(
        id: TransactionalID("p") ?? .unknown, producer: ProducerIdentity(id: 7, epoch: 0),
        ticket: TransactionTicket(1))
    private let cluster: HostCluster
    private var gate = TransactionalBatchGate<Queued>()
    private var leader: Replica { cluster.replica(1) }

    init() throws { cluster = try HostCluster() }

    private func records(_ sequence: Int32) -> Queued {
        var builder = BatchBuilder()
        builder.append(key: nil, value: [1], timestamp: .init(milliseconds: 1))
        let batch = builder.finish()
        BatchHeader.number(batch.mutableBytes, producerID: 7, epoch: 0, baseSequence: sequence)
        BatchHeader.seal(
            batch.mutableBytes, attributes: BatchAttributes(rawValue: 0x10),
            maxTimestamp: .init(milliseconds: 1))
        return Queued(buffer: batch, part: .records(transaction.id, adds: false))
    }

    private var marker: Queued {
        Queued(
            buffer: TransactionOutcome.abort.marker(
                of: transaction.producer, at: .init(milliseconds: 1)), part: .marker(transaction))
    }

    /// Appends batches as the shard's thread does, and returns the requests to the coordinator.
    @discardableResult
    private mutating func step(_ queue: Queued...) throws -> [TransactionCall] {
        let batches = gate.takeGranted(at: leader) + queue
        guard !batches.isEmpty else { return gate.takeCoordinatorRequests() }
        let result = try gate.append(batches, bytes: 100, to: leader, of: cluster[1].node)
        for case (let batch, .refused(let error)) in zip(batches, result.outcomes) {
            let isParked = gate.park(batch, after: error, at: leader)
            #expect(isParked)
        }
        return gate.takeCoordinatorRequests()
    }

    private mutating func grant(_ requests: [TransactionCall]) throws {
        try #require(requests.count == 1)
        #expect(gate.handle(.granted(transaction.ticket), to: requests[0]).isEmpty)
    }

    @Test("a transaction's first batches are appended only after the coordinator approves them")
    mutating func granted() throws {
        try grant(step(records(0), records(1)))
        #expect(leader.log.nextOffset == .zero)
        try step(records(2), marker)
        cluster.run(seconds: 1)
        for server in UInt32(1)...3 {
            #expect(cluster.replica(server).log.lastStableOffset == Offset(4))
        }
    }

    @Test(
        "a retry with only a batch header may be acknowledged as a duplicate, but is not appended")
    mutating func headerOnly() throws {
        func header(_ sequence: Int32) throws -> Queued {
            var batch = records(sequence)
            batch.buffer = try #require(batch.buffer.headerOfRetry(isTransactional: true))
            return batch
        }
        let retry = try header(0)
        let next = try header(1)
        let isParked = gate.park(retry, after: .notAdmitted, at: leader)
        #expect(!isParked)
        try grant(step(records(0), retry))
        let batches = gate.takeGranted(at: leader) + [next]
        let result = try gate.append(batches, bytes: 100, to: leader, of: cluster[1].node)
        #expect(result.outcomes == [.appended(.zero), .duplicate(.zero), .refused(.notAdmitted)])
        #expect(leader.log.nextOffset == Offset(1))
    }

    @Test("the coordinator's approval of a batch is ignored if its transaction has already ended")
    mutating func overtaken() throws {
        let requests = try step(records(0))
        try step(marker)
        try grant(requests)
        let again = try #require(try step().first)
        #expect(gate.handle(.refused(.fenced), to: again).count == 1)
        #expect(leader.log.nextOffset == .zero && leader.log.openTransactions.isEmpty)
    }

    @Test("a batch still unapproved when its transaction ends cannot join the next transaction")
    mutating func besideMarker() throws {
        let request = try #require(try step(records(0), marker).first)
        #expect(gate.handle(.granted(TransactionTicket(2)), to: request).count == 1)
        #expect(!gate.hasGrants)
    }

    @Test("the coordinator's approval of a transactional batch is ignored after a leader change")
    mutating func laterTerm() throws {
        try grant(step(records(0)))
        #expect(gate.takeStale(at: leader).isEmpty)
        for (from, to) in [(1, 2), (2, 1)] as [(UInt32, UInt32)] {
            cluster[from].node.perform(.transfer(to: HostCluster.id(to)), of: HostCluster.group)
            cluster.run(seconds: 1)
            #expect(cluster.leaders == [to])
        }
        try step()
        #expect(leader.log.nextOffset == .zero)
        #expect(gate.takeStale(at: leader).count == 1)
    }

    @Test(
        "a leader keeps asking the coordinator about an open transaction until the marker arrives")
    mutating func inquiries() throws {
        try grant(step(records(0)))
        try step()
        let inquiry = TransactionCall.inquire(transaction, HostCluster.group.participant)
        for server in UInt32(1)...2 { cluster[server].inquiries.interval = 1000 }
        for (round, expected) in [[], [inquiry], []].enumerated() {
            if round == 2 { try step(marker) }
            cluster.run(seconds: 1)
            #expect(cluster[1].takeInquiries() == expected)
            #expect(cluster[1].takeInquiries() == [] && cluster[2].takeInquiries() == [])
        }
    }
}
