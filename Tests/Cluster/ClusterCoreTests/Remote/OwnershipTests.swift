// SPDX-License-Identifier: Apache-2.0

import Bytes
import Faults
import Testing

@testable import ClusterCore

@Suite("The ownership of folders in the bucket")
struct OwnershipTests {
    private static let other = StoreID(rawValue: 8)
    private static let otherHex = "00000000000000000000000000000008"
    private var state = cluster(of: 1)

    init() { state.apply(ClusterEvent(.found(token: 1))) }

    private mutating func apply(_ changes: OwnershipChange...) {
        for change in changes { state.apply(ClusterEvent(.ownership(change))) }
        #expect(ClusterEvent(ClusterEvent.state(state).encoded) == .state(state))
    }

    private mutating func makePoints(_ count: Int) {
        for _ in 0..<count {
            let name = PointName(number: state.remote.lastNumber + 1, random: 9)
            state.apply(ClusterEvent(.announce(number: name.number)))
            state.apply(ClusterEvent(.keep(.init(name: name, time: 2, oldestTime: 1), countMax: 9)))
        }
    }

    private static let golden: [(OwnershipChange, String)] = [
        (.renew(old: 1, new: 2, hold: 3), "01 0000000000000001 0000000000000002 00000003"),
        (.abandon(token: 1), "02 0000000000000001"),
        (.dropPoints(through: 4), "03 0000000000000004"),
        (.taken(by: other), "04 \(otherHex)"),
        (.settle(lastNumber: 4, hold: 3), "05 0000000000000004 00000003"),
        (.takeAncestors(hold: 3), "06 00000003"),
        (.leaveAncestors, "07"),
        (.release(other, hold: 3, deletesFolder: true), "08 \(otherHex) 00000003 01"),
        (.endRelease(other), "09 \(otherHex)"),
    ]

    @Test("has events with fixed bytes", arguments: golden)
    func events(change: OwnershipChange, hex: String) {
        let event = ClusterEvent(.ownership(change))
        let bytes = event.encoded
        #expect(Hexadecimal.text(bytes) == "017a" + hex.filter { $0 != " " })
        #expect(ClusterEvent(bytes) == event)
        #expect(bytes.indices.allSatisfy { ClusterEvent(Array(bytes[..<$0])) == nil })
    }

    @Test("has a section of the state with fixed bytes") mutating func section() {
        makePoints(2)
        state.remote.noteOrigin(PointName(number: 5, random: 6))
        apply(
            .takeAncestors(hold: 1), .release(Self.other, hold: 2, deletesFolder: true),
            .taken(by: Self.other))
        var bytes: [UInt8] = []
        state.remote.append(to: &bytes)
        let hex = """
            01 0000000000000001 0000000000000002 00000000 23 00000000 00000000 0000000000000003 \
            01 \(Self.otherHex) 01 0000000000000005 0000000000000006 0000000000000002 \
            00000001 \(Self.otherHex) 0000000000000004 01
            """
        #expect(Hexadecimal.text(bytes) == hex.filter { $0 != " " })
    }

    @Test("takes only the first new identity for a lost one") mutating func renewal() {
        apply(.renew(old: 1, new: 2, hold: 0), .renew(old: 1, new: 3, hold: 5), .abandon(token: 1))
        #expect(state.remote.token == 2 && !state.remote.isHolding)
        makePoints(3)
        apply(.dropPoints(through: 2))
        #expect(state.remote.points.map(\.name.number) == [3])
        apply(.abandon(token: 2))
        #expect(state.remote.token == nil && state.remote.points.isEmpty)
    }

    @Test("holds deletions for some points after those of the other cluster") mutating func hold() {
        makePoints(1)
        apply(.taken(by: Self.other))
        #expect(state.refusal(of: ClusterEvent(.announce(number: 2))) != nil)
        apply(.settle(lastNumber: 50, hold: 3), .takeAncestors(hold: 1))
        #expect(state.remote.ownership.takenBy == nil && state.remote.points.isEmpty)
        makePoints(2)
        #expect(state.remote.isHolding)
        makePoints(1)
        #expect(!state.remote.isHolding)
        apply(.settle(lastNumber: .max, hold: .max))
    }

    @Test("keeps no point that was announced before a restore began") mutating func emptyPoint() {
        let name = PointName(number: 1, random: 9)
        state.apply(ClusterEvent(.announce(number: name.number)))
        state.remote.noteOrigin(PointName(number: 7, random: 7))
        state.apply(ClusterEvent(.keep(.init(name: name, time: 2, oldestTime: 1), countMax: 9)))
        #expect(state.remote.points.isEmpty)
        makePoints(1)
        #expect(state.remote.points.map(\.name.number) == [2])
    }

    @Test("finds a cluster only by a unique name") func names() throws {
        #expect(try StoreID(named: "a", among: [Self.other]) == Self.other)
        for namesakes in [[], [Self.other, StoreID(rawValue: 9)]] {
            #expect(throws: Fault.self) { try StoreID(named: "a", among: namesakes) }
        }
    }
}
