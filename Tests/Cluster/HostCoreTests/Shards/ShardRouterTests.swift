// SPDX-License-Identifier: Apache-2.0

import ClusterCore
import Faults
import HostCore
import RaftCore
import Records
import Replication
import Testing

@Suite("The shard router")
struct ShardRouterTests {
    private let router = ShardRouter(count: 3)

    private func group(_ partition: Int) -> RaftGroupID {
        RaftGroupID(topic: TopicID(high: 1, low: 1), partition: partition)
    }

    private func message(_ partitions: [Int], from node: UInt64 = 2) -> NodeMessage {
        let id = ReplicaID(node: node, incarnation: 1)
        let messages = partitions.enumerated().map { place, partition in
            PeerMessage(
                group: group(partition),
                message: Message(from: id, to: id, term: Term(UInt64(place)), body: .timeoutNow))
        }
        return NodeMessage(from: node, incarnation: 7, to: 1, cluster: 9, messages: messages)
    }

    @Test("the metadata log belongs to the first shard, and partitions go to shards round-robin")
    func groups() {
        for count in ShardRouter.counts {
            #expect(ShardRouter(count: count).shard(of: .metadata) == 0)
        }
        #expect((0..<4).map { router.shard(of: group($0)) } == [1, 2, 0, 1])
    }

    @Test("a command for a partition goes to its shard, and a server-wide command to all shards")
    func commands() {
        let permits = [0, 3].map { StopPermit(group: group($0), term: .zero) }
        #expect(router.split(.stopForRebuild(permits)).map(\.shard) == [1])
        #expect(router.split(.stopStalled([group(0), group(3)])).map(\.shard) == [1])
        #expect(router.split(.checkFiles(group(1))).map(\.shard) == [2])
        #expect(router.split(.peerLost(2)).map(\.shard) == [0, 1, 2])
    }

    @Test("splitting a peer's messages among shards keeps the order within each Raft group")
    func order() {
        var splitter = MessageSplitter(router)
        let parts = splitter.split(message([0, 1, 0, 3]), at: 0)
        #expect(
            parts.map { $0.message.messages.map(\.message.term.rawValue) } == [[], [0, 2, 3], [1]])
        #expect(parts.allSatisfy { $0.message.incarnation == 7 && $0.message.from == 2 })
    }

    @Test("a peer's Raft message is also a heartbeat for the other shards, at most once per 50 ms")
    func signs() {
        var splitter = MessageSplitter(router)
        #expect(splitter.split(message([0]), at: 0).count == 3)
        #expect(splitter.split(message([0]), at: 49).map(\.shard) == [1])
        #expect(splitter.split(message([0], from: 3), at: 49).count == 3)
        #expect(splitter.split(message([0]), at: 50).count == 3)
        #expect(splitter.split(message([]), at: 51).count == 3)
    }

    @Test(
        "the shards' responses are merged once all have arrived, and any failure fails the result")
    func sum() {
        var response = HostResponse()
        response.transfers = [group(0)]
        var sum = ResponseMerger(of: 2)
        #expect(sum.add(.success(response)) == nil)
        #expect((try? sum.add(.success(response))?.get())?.transfers.count == 2)
        let fault = Fault(.overloaded, "first")
        sum = ResponseMerger(of: 2)
        _ = sum.add(.failure(fault))
        let total = sum.add(.success(response))
        #expect(throws: fault) { try total?.get() }
    }
}
