// SPDX-License-Identifier: Apache-2.0

import ClusterCore
import Faults
import Testing

@Suite("The cluster's replicated state")
struct ReplicatedStateTests {
    private func request(_ number: UInt128) -> ClusterEvent.RequestID {
        ClusterEvent.RequestID(rawValue: number)
    }

    @Test("gives a repeated request its first answer and does not change")
    func repetition() {
        var state = cluster(of: 2)
        let take = ClusterEvent.server(.takeProducerIDs(1, count: 10))
        #expect(state.apply(take, request: request(1)) == .producerIDs(0..<10))
        let remove = ClusterEvent.server(.remove(5))
        let refusal = state.apply(remove, request: request(2))
        #expect(refusal == .refused(Fault(.memberNotFound, "the cluster has no server 5")))
        for number in 3...5 as ClosedRange<UInt128> {
            state.apply(
                .server(.admit(store: StoreID(rawValue: number), name: "\(number)", silent: nil)))
        }
        let before = state
        #expect(state.apply(take, request: request(1)) == .producerIDs(0..<10))
        #expect(state.apply(remove, request: request(2)) == refusal, "although there is a server 5")
        #expect(state == before)
        #expect(state.apply(take, request: request(3)) == .producerIDs(10..<20))
    }

    @Test("keeps the hint of a refusal, and still equals its snapshot")
    func hints() throws {
        var state = cluster(of: 1)
        let outcome = state.apply(ClusterEvent(mirror: .remove("absent")), request: request(1))
        let fault = Fault(
            .invalidArgument, #"mirror "absent" does not exist"#,
            hint: "cordwood mirror status lists the mirrors.")
        #expect(outcome == .refused(fault))
        #expect(state.outcome(of: request(1)) == outcome)
        #expect(ClusterEvent(ClusterEvent.state(state).encoded) == .state(state))
    }

    @Test("remembers a bounded number of answers, the latest")
    func memory() {
        var state = cluster(of: 1)
        let take = ClusterEvent.server(.takeProducerIDs(1, count: 1))
        for number in 1...1500 {
            #expect(
                state.apply(take, request: request(UInt128(number)))
                    == .producerIDs(Int64(number - 1)..<Int64(number)))
        }
        let size = ClusterEvent.state(state).encoded.count
        #expect(state.apply(take, request: request(501)) == .producerIDs(500..<501))
        #expect(state.apply(take, request: request(500)) == .producerIDs(1500..<1501))
        #expect(ClusterEvent.state(state).encoded.count == size)
    }

    @Test("is replaced by a snapshot of itself, and by no older one")
    func snapshots() {
        var state = cluster(of: 3)
        let snapshot = ClusterEvent.state(state)
        var empty = ClusterState()
        #expect(empty.decide(snapshot) == .done)
        var late = state
        #expect(state.decide(snapshot) == .done)
        #expect(state == empty)
        late.apply(.server(.setMode(3, .draining)))
        #expect(late.decide(.server(.remove(3))) == .done)
        #expect(late.refusal(of: snapshot)?.code == .invalidArgument, "server 3 would be back")
    }

    @Test("is the same on every server, after any events", arguments: 1...6 as ClosedRange<UInt64>)
    func replicas(seed: UInt64) throws {
        var source = EventSource(seed: seed)
        var state = ClusterState()
        var follower = ClusterState()
        var taken: [Range<Int64>] = []
        var done = 0
        for _ in 0..<600 {
            let event = source.number(1...100) == 1 ? .state(state) : source.event(in: state)
            let request = source.request()
            let before = state
            let outcome = state.apply(event, request: request)
            if outcome.isRefused, request == nil { #expect(state == before) }
            if !outcome.isRefused { done += 1 }
            // A follower reads the log, or restarts from a snapshot.
            let bytes = event.encoded
            #expect(follower.apply(try #require(ClusterEvent(bytes)), request: request) == outcome)
            if source.number(1...50) == 1 {
                let snapshot = try #require(ClusterEvent(ClusterEvent.state(follower).encoded))
                #expect(snapshot == .state(state))
                follower = ClusterState()
                follower.apply(snapshot)
                state.apply(snapshot)
            }
            try #require(follower == state)
            #expect(state.lastServer >= before.lastServer)
            if case .producerIDs(let ids) = outcome, state.producerIDsEnd > before.producerIDsEnd {
                #expect(taken.allSatisfy { !$0.overlaps(ids) })
                taken.append(ids)
            }
        }
        #expect(done > 100, "most events would do nothing")
    }
}
