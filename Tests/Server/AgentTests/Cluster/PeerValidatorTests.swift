// SPDX-License-Identifier: Apache-2.0

import BrokerRuntime
import ClusterCore
import Peers
import Testing

@testable import Agent

@Suite("Servers that may connect")
struct PeerValidatorTests {
    private func server(
        _ number: UInt32?, store: UInt128, incarnation: UInt64 = 1, mark: UInt64 = 1,
        lineage: [UInt64] = []
    ) -> PeerValidator.Peer {
        PeerValidator.Peer(
            server: number, store: store, start: .init(incarnation: incarnation, mark: mark),
            lineage: lineage.map { .init(incarnation: $0, mark: $0) }, name: number.map { "s\($0)" } ?? "new",
            address: "host-\(mark)")
    }

    private var judge: PeerValidator {
        var judge = PeerValidator()
        judge.setMembers(
            [
                PeerServer(number: 1, store: 10, address: ""),
                PeerServer(number: 3, store: 30, address: ""),
            ], lastServer: 3)
        return judge
    }

    @Test("members with their store are accepted, and servers that are newer than the state")
    func accepted() {
        var judge = judge
        #expect(judge.judge(server(1, store: 10)) == nil)
        #expect(judge.judge(server(nil, store: 99)) == nil)
        #expect(judge.judge(server(4, store: 40)) == nil)
        var ignorant = PeerValidator()
        #expect(ignorant.judge(server(2, store: 20)) == nil)
    }

    @Test("removed servers are told to stop, also those with the highest numbers")
    func removed() {
        var judge = judge
        #expect(judge.judge(server(2, store: 20)) == PeerValidator.removal(of: 2))
        judge.own = 1
        judge.setMembers([], lastServer: 4)
        #expect(judge.judge(server(4, store: 40)) == PeerValidator.removal(of: 4))
        #expect(judge.judge(server(5, store: 50)) == nil)
        #expect(judge.judge(server(1, store: 11))?.isFinal == false)
    }

    @Test("other stores are refused")
    func strangers() {
        var judge = judge
        #expect(
            judge.judge(server(1, store: 11))?.reason.contains("different data directory") == true)
    }

    @Test("servers that were given up are refused, whatever else is known of them")
    func lost() {
        var judge = judge
        judge.lost = [1, 9]
        #expect(judge.judge(server(1, store: 10))?.reason.contains("declared lost") == true)
        #expect(judge.judge(server(9, store: 90))?.reason.contains("declared lost") == true)
        #expect(judge.judge(server(3, store: 30)) == nil)
    }

    /// A judge whose state has start 5 of server 1, with the mark 5.
    private var knowing: PeerValidator {
        var judge = PeerValidator()
        let start = StartID(incarnation: 5, mark: 5)
        judge.setMembers(
            [PeerServer(number: 1, store: 10, address: "", start: start)], lastServer: 1)
        return judge
    }

    @Test("a server without the start that the cluster has recorded can never connect")
    func oldCopies() {
        var judge = knowing
        for (incarnation, lineage) in [(4, [3]), (9, [4]), (9, [4, 6, 8])] as [(UInt64, [UInt64])] {
            let copy = server(1, store: 10, incarnation: incarnation, mark: 99, lineage: lineage)
            #expect(judge.judge(copy)?.isFinal == true)
            #expect(judge.dismissal(of: copy) != nil)
        }
        // The first one has just been recorded, and the last is newer than the judge's state.
        for (start, lineage) in [(5, [4]), (6, [5]), (7, [4, 5, 6]), (9, [8])]
            as [(UInt64, [UInt64])]
        {
            let server = server(1, store: 10, incarnation: start, mark: start, lineage: lineage)
            #expect(judge.judge(server) == nil)
        }
    }

    @Test("a server of an earlier release is judged by the number of its start")
    func earlierReleases() {
        var judge = knowing
        #expect(judge.judge(server(1, store: 10, incarnation: 4, mark: 4))?.isFinal == true)
        #expect(judge.judge(server(1, store: 10, incarnation: 5, mark: 4))?.isFinal == true)
        #expect(judge.judge(server(1, store: 10, incarnation: 5, mark: 5)) == nil)
        #expect(judge.judge(server(1, store: 10, incarnation: 6, mark: 4)) == nil)
    }

    @Test("a copy that connected too early does not keep the server itself out")
    func forgetsCopies() {
        var judge = judge
        judge.opened(to: server(1, store: 10, incarnation: 9, mark: 99, lineage: [4]))
        let original = server(1, store: 10, incarnation: 6, mark: 6, lineage: [5])
        #expect(judge.judge(original)?.isFinal == false)
        let start = StartID(incarnation: 5, mark: 5)
        judge.setMembers(
            [PeerServer(number: 1, store: 10, address: "", start: start)], lastServer: 1)
        #expect(judge.judge(original) == nil)
    }

    private var recorded: PeerValidator.Peer {
        server(1, store: 10, incarnation: 5, mark: 5, lineage: [5])
    }
    private var later: PeerValidator.Peer {
        server(1, store: 10, incarnation: 6, mark: 6, lineage: [5])
    }

    @Test("a later start is not told to stop while the connections of a dead server can be open")
    func restartAfterPowerCut() {
        var judge = knowing
        judge.opened(to: recorded)
        // An accepted connection waits three times the limit, and is checked five times within it.
        let open = PeerSettings().silenceMax * 3.2
        #expect(judge.judge(later, at: 0)?.isFinal == false)
        #expect(judge.judge(later, at: Int64(open / .milliseconds(1)))?.isFinal == false)
    }

    @Test("a later start waits until all connections of the earlier one have closed")
    func restart() {
        var judge = knowing
        for _ in 1...2 { judge.opened(to: recorded) }
        judge.closed(to: recorded)
        #expect(judge.judge(later)?.isFinal == false)
        #expect(judge.introduced.map(\.address) == ["host-5"])
        judge.closed(to: recorded)
        #expect(judge.judge(later, at: PeerValidator.overlapMax) == nil)
        judge.opened(to: later)
        #expect(judge.introduced.map(\.address) == ["host-6"])
        #expect(judge.refusedCopies(at: PeerValidator.overlapMax).isEmpty)
        judge.closed(to: later)
        #expect(judge.introduced.isEmpty)
        // A backup from before that start lacks its votes.
        #expect(judge.judge(server(1, store: 10, incarnation: 6, mark: 7, lineage: [5])) != nil)
    }

    @Test("a copy is reported, and told to stop once the server has outlived its start")
    func copyBesideServer() {
        var judge = knowing
        judge.opened(to: recorded)
        #expect(judge.judge(later, at: 1)?.isFinal == false)
        #expect(judge.judge(later, at: PeerValidator.overlapMax)?.isFinal == false)
        #expect(judge.judge(later, at: PeerValidator.overlapMax + 1)?.isFinal == true)
        #expect(judge.judge(recorded) == nil)
        judge.closed(to: recorded)
        #expect(judge.dismissal(of: later) != nil)
        let now = 2 * PeerValidator.overlapMax
        #expect(judge.refusedCopies(at: now).map(\.name) == ["a copy of server 1 at host-6"])
        #expect(judge.refusedCopies(at: now + PeerValidator.reportAge).isEmpty)
    }

    @Test("the recorded start takes its place back from a copy that connected first")
    func copyFirst() {
        var judge = knowing
        let hadRivals = judge.opened(to: later)
        #expect(judge.judge(recorded) == nil)
        let hasRivals = judge.opened(to: recorded)
        #expect(!hadRivals && hasRivals)
        #expect(judge.judge(later) != nil)
        #expect(judge.introduced.map(\.address) == ["host-5"])
    }

    @Test("a server with another cluster.name is refused, and never told to stop")
    func otherName() {
        var judge = knowing
        judge.clusterName = "prod"
        judge.lost = [2]
        let old = server(1, store: 10, incarnation: 4, mark: 4, lineage: [4])
        for var other in [later, old, server(2, store: 20)] {
            other.clusterName = "staging"
            #expect(judge.judge(other)?.reason.contains("staging, not prod") == true)
            #expect(judge.judge(other, at: 60_000)?.isFinal == false)
            #expect(judge.dismissal(of: other) == nil && !judge.isOldCopy(other))
        }
        #expect(judge.refusedCopies(at: 60_000).count == 2)
        var same = later
        same.clusterName = "prod"
        #expect(judge.judge(same) == nil)
    }
}

extension PeerValidator {
    /// Judges a server where the time does not matter.
    mutating func judge(_ other: Peer) -> Refusal? { judge(other, at: 0) }
}

@Suite("Servers in gossip")
struct PublishedServerTests {
    private func member(_ tags: [String: String]) -> ClusterMember {
        ClusterMember(
            name: "a", address: "", status: .alive, since: 0,
            tags: tags.map { ClusterMember.Tag($0.key, $0.value) })
    }

    @Test("a server's place is read from its tags")
    func tags() throws {
        let (cluster, store) = (StoreID(rawValue: 7), StoreID(rawValue: 8))
        var tags = [
            "id": store.text, "peers": "10.0.0.2:8402",
            "place": PublishedServer.place(2, in: cluster),
        ]
        let server = try #require(PublishedServer(member(tags)))
        #expect(server.number == 2)
        #expect(server.cluster == cluster)
        #expect(server.store == store)
        #expect(server.address == "10.0.0.2:8402")
        for place in ["", "2", "0/\(cluster.text)", "2/7", "x/\(cluster.text)"] {
            tags["place"] = place
            #expect(PublishedServer(member(tags)) == nil)
        }
    }
}
