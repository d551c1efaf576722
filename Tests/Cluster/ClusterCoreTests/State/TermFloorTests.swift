// SPDX-License-Identifier: Apache-2.0

import AccessCore
import ClusterCore
import Faults
import Testing

@Suite("The initial term of topics")
struct TermFloorTests {
    private func state(level: UInt16 = ClusterState.epochLevel) -> ClusterState {
        var state = cluster(of: 1)
        state.start(1)
        state.apply(.server(.raiseFeatureLevel(to: level)))
        return state
    }

    private func create(_ name: String, in state: inout ClusterState) -> TopicID {
        let id = TopicID(high: 0, low: state.revision)
        state.apply(.topicCreated(id: id, name: name, partitionCount: 1, settings: []))
        return id
    }

    @Test("is above the terms of all deleted topics, and stays for existing ones")
    func recreation() {
        var state = state()
        let (first, other) = (create("t", in: &state), create("u", in: &state))
        #expect(state.decide(.topic(.delete(id: first, lastTerm: 100))) == .done)
        #expect(state.topic(id: first) == nil && state.isDeleted(first))
        #expect(state.topic(id: other)?.initialTerm == 0)
        state.apply(.topic(.delete(id: other, lastTerm: 3)))
        let second = create("t", in: &state)
        #expect(state.topic(id: second)?.initialTerm == 116)
        #expect(
            state.refusal(of: .topic(.delete(id: first, lastTerm: 500)))?.code == .topicNotFound)
        state.apply(.topic(.delete(id: second, lastTerm: 0)))
        #expect(state.termFloor == 132, "although the asker knew no term")
    }

    @Test("needs its feature level")
    func level() {
        var state = state(level: 3)
        let id = create("t", in: &state)
        #expect(state.refusal(of: .topic(.delete(id: id, lastTerm: 1)))?.code == .invalidArgument)
    }

    @Test(
        "wraps to 0 before it leaves the range of leader epochs",
        arguments: [((1 << 30) - 16, 1 << 30), ((1 << 30) - 15, 0), (.max, 0)] as [(UInt64, UInt64)]
    )
    func wrap(lastTerm: UInt64, floor: UInt64) {
        var state = state()
        state.apply(.access(.setMode(.watch)))
        let (first, second) = (create("t", in: &state), create("u", in: &state))
        #expect(ClusterEvent.state(state).encoded[1] == 49)
        state.apply(.topic(.delete(id: first, lastTerm: 1)))
        _ = create("t", in: &state)
        state.apply(.topic(.delete(id: second, lastTerm: lastTerm)))
        #expect(state.termFloor == floor)
        let bytes = ClusterEvent.state(state).encoded
        #expect(bytes[1] == 50)
        #expect(ClusterEvent(bytes) == .state(state))
    }

    @Test("is refused in a snapshot if it is out of range", arguments: [8, 16])
    func range(distance: Int) {
        var bytes = ClusterEvent.state(EventBytesTests.snapshotWithTerms).encoded
        bytes[bytes.count - distance + 4] = 0x40
        #expect(ClusterEvent(bytes) == nil)
    }
}
