// SPDX-License-Identifier: Apache-2.0

import Coordination
import Faults
import GroupCore
import Participation
import Records
import Replication
import Testing
import TransactionCore

extension Owner<JointCore> {
    fileprivate init(log: MemoryLog = MemoryLog(), snapshotSizeMin: Int = 4 << 20) {
        self.init(
            JointCore(groups: GroupSettings(), seed: UInt64(log.records.count)), log: log,
            snapshotSizeMin: snapshotSizeMin, topics: [5])
    }

    fileprivate func reply(to id: RequestID) -> TransactionReply? {
        if case .transaction(let reply)? = answers.first(where: { $0.id == id })?.response {
            reply
        } else {
            nil
        }
    }

    /// Completes all appends and tasks; calls go to the coordinator itself.
    fileprivate mutating func work() throws {
        try settle()
        while !tasks.isEmpty {
            switch tasks.removeFirst() {
            case .confirmLeadership: send(.taskEnded(.confirmed(true)))
            case .allocateProducerID: send(.taskEnded(.allocated(7)))
            case .resumeShare: break
            case .call(let calls):
                for call in calls {
                    let id = request(.transaction(.call(call)))
                    try work()
                    let reply = self.reply(to: id) ?? .refused(.unavailable)
                    send(.taskEnded(.replied(call, reply)))
                }
            }
            try settle()
        }
    }

    fileprivate var offsets: [Int64] {
        var found: [Int64] = []
        node.core.groups.walkOffsets { found.append($2.offset.rawValue) }
        return found
    }
}

@Suite("Groups and transactions in one log")
struct JointCoreTests {
    private let id = TransactionalID("p") ?? .unknown
    private let producer = ProducerIdentity(id: 7, epoch: 0)

    private func commit(_ offset: Int64, to group: String, isTransactional: Bool)
        -> JointCore.Request
    {
        var request = OffsetCommit(
            groupID: group,
            entries: [
                .init(topic: "t", topicID: 5, partition: 0, offset: Offset(offset), metadata: "")
            ])
        if isTransactional {
            request.claim = Claim(
                id: id, producer: producer, participant: .group(Array(group.utf8)), adds: true)
        }
        return .group(.offsetCommit(request))
    }

    /// A coordinator with a transaction that has written offset 5 in group `g`.
    private func begun(snapshotSizeMin: Int = 4 << 20) throws -> Owner<JointCore> {
        var owner = Owner(snapshotSizeMin: snapshotSizeMin)
        for request in [
            .transaction(.initialize(id, timeout: 1000, stated: nil)),
            commit(5, to: "g", isTransactional: true),
        ] {
            owner.request(request)
            try owner.work()
        }
        return owner
    }

    @Test("keep an open transaction and its offsets through snapshots and a failover")
    func snapshots() throws {
        var owner = try begun(snapshotSizeMin: 100)
        for offset in Int64(1)...20 {
            owner.request(commit(offset, to: "h", isTransactional: false))
            try owner.work()
        }
        #expect(owner.snapshotCount > 1)
        var next = Owner(log: owner.log)
        #expect(next.offsets == [20])
        let end = next.request(.transaction(.endEpoch(id, producer, .commit)))
        try next.work()
        #expect(next.reply(to: end) == .producer(ProducerIdentity(id: 7, epoch: 1)))
        #expect(Owner(log: next.log).offsets == [5, 20])
    }

    @Test("get the outcomes of their own appends, of which only ends may use all of a full disk")
    func appends() throws {
        var owner = try begun()
        owner.request(commit(1, to: "h", isTransactional: false))
        let end = owner.request(.transaction(.endEpoch(id, producer, .commit)))
        #expect(owner.inFlight.map(\.id.claim) == [.groupFacts, .essential])
        owner.refuse(with: .diskFull)
        try owner.commit()
        #expect(owner.reply(to: end)?.error == nil && owner.offsets == [])
        guard case .call(let calls)? = owner.tasks.first else {
            throw Fault(.unexpectedAnswer, "no call")
        }
        let deposed = owner.request(.transaction(.call(calls[0])))
        #expect(owner.inFlight.map(\.id.claim) == [.essential])
        owner.refuse(with: .diskFull)
        #expect(owner.reply(to: deposed) == .refused(.unavailable))
    }

    @Test("abort at the deadline of a transaction")
    func timeout() throws {
        var owner = try begun()
        owner.time.milliseconds = 1000
        owner.send(.tick)
        try owner.work()
        #expect(owner.node.core.transactions.state(of: id)?.phase == .completeAbort)
        #expect(owner.offsets == [] && owner.node.core.groups.openTransactions.isEmpty)
    }

    @Test(
        "abort an open transaction whose decision may be among lost facts",
        arguments: [false, true])
    func lostFacts(areLast: Bool) throws {
        var owner = try begun()
        owner.log.end = owner.log.end.advanced(by: 1)
        if !areLast {
            var later = try #require(owner.log.records.last)
            later.offset = owner.log.end
            owner.log.end = owner.log.end.advanced(by: 1)
            owner.log.records.append(later)
        }
        var next = Owner(log: owner.log)
        let end = next.request(.transaction(.endEpoch(id, producer, .commit)))
        try next.work()
        #expect(next.reply(to: end) == .refused(.fenced))
        #expect(next.node.core.transactions.state(of: id)?.phase == .completeAbort)
        #expect(next.offsets == [] && next.node.core.groups.openTransactions.isEmpty)
    }

    @Test("name the subject of each fact, and refuse facts that they cannot read")
    func facts() throws {
        let facts = try begun().log.records.map { Fact($0) }
        #expect(facts.map(\.subject) == ["p", "p", "g"] && facts.map { $0.key[1] } == [3, 3, 4])
        #expect(Fact(key: [1], value: nil).subject == "")
        var core = JointCore(groups: GroupSettings(), seed: 1)
        for fact in facts {
            let value = try #require(fact.value)
            for other in [value + [0], Array(value.dropLast()), [2] + Array(value[1...])] {
                #expect(throws: Fault.self) { try core.replay(Fact(key: fact.key, value: other)) }
            }
        }
        #expect(throws: Fault.self) { try core.replay(Fact(key: [1, 5, 0, 0], value: nil)) }
    }
}
