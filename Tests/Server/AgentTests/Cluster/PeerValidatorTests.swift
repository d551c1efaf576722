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
            lineage: lineage.map { .init(incarnation: $0, mark: $0) },
            name: number.map { "s\($0)" } ?? "new",
            address: "host-\(mark)")
    }

    private var validator: PeerValidator {
        var validator = PeerValidator()
        validator.setMembers(
            [
                PeerServer(number: 1, store: 10, address: ""),
                PeerServer(number: 3, store: 30, address: ""),
            ], lastServer: 3)
        return validator
    }

    @Test("members with their store are accepted, and servers that are newer than the state")
    func accepted() {
        var validator = validator
        #expect(validator.validate(server(1, store: 10)) == nil)
        #expect(validator.validate(server(nil, store: 99)) == nil)
        #expect(validator.validate(server(4, store: 40)) == nil)
        var ignorant = PeerValidator()
        #expect(ignorant.validate(server(2, store: 20)) == nil)
    }

    @Test("removed servers are told to stop, also those with the highest numbers")
    func removed() {
        var validator = validator
        #expect(validator.validate(server(2, store: 20)) == PeerValidator.removalRefusal(of: 2))
        validator.localServer = 1
        validator.setMembers([], lastServer: 4)
        #expect(validator.validate(server(4, store: 40)) == PeerValidator.removalRefusal(of: 4))
        #expect(validator.validate(server(5, store: 50)) == nil)
        #expect(validator.validate(server(1, store: 11))?.isFinal == false)
    }

    @Test("other stores are refused")
    func strangers() {
        var validator = validator
        #expect(
            validator.validate(server(1, store: 11))?.reason.contains("different data directory")
                == true)
    }

    @Test("servers that were given up are refused, whatever else is known of them")
    func lost() {
        var validator = validator
        validator.lost = [1, 9]
        #expect(validator.validate(server(1, store: 10))?.reason.contains("declared lost") == true)
        #expect(validator.validate(server(9, store: 90))?.reason.contains("declared lost") == true)
        #expect(validator.validate(server(3, store: 30)) == nil)
    }

    /// A judge whose state has start 5 of server 1, with the mark 5.
    private var knowing: PeerValidator {
        var validator = PeerValidator()
        let start = StartID(incarnation: 5, mark: 5)
        validator.setMembers(
            [PeerServer(number: 1, store: 10, address: "", start: start)], lastServer: 1)
        return validator
    }

    @Test("a server without the start that the cluster has recorded can never connect")
    func oldCopies() {
        var validator = knowing
        for (incarnation, lineage) in [(4, [3]), (9, [4]), (9, [4, 6, 8])] as [(UInt64, [UInt64])] {
            let copy = server(1, store: 10, incarnation: incarnation, mark: 99, lineage: lineage)
            #expect(validator.validate(copy)?.isFinal == true)
            #expect(validator.permanentRefusal(of: copy) != nil)
        }
        // The first one has just been recorded, and the last is newer than the judge's state.
        for (start, lineage) in [(5, [4]), (6, [5]), (7, [4, 5, 6]), (9, [8])]
            as [(UInt64, [UInt64])]
        {
            let server = server(1, store: 10, incarnation: start, mark: start, lineage: lineage)
            #expect(validator.validate(server) == nil)
        }
    }

    @Test("a server of an earlier release is judged by the number of its start")
    func earlierReleases() {
        var validator = knowing
        #expect(validator.validate(server(1, store: 10, incarnation: 4, mark: 4))?.isFinal == true)
        #expect(validator.validate(server(1, store: 10, incarnation: 5, mark: 4))?.isFinal == true)
        #expect(validator.validate(server(1, store: 10, incarnation: 5, mark: 5)) == nil)
        #expect(validator.validate(server(1, store: 10, incarnation: 6, mark: 4)) == nil)
    }

    @Test("a copy that connected too early does not keep the server itself out")
    func forgetsCopies() {
        var validator = validator
        validator.connectionOpened(to: server(1, store: 10, incarnation: 9, mark: 99, lineage: [4]))
        let original = server(1, store: 10, incarnation: 6, mark: 6, lineage: [5])
        #expect(validator.validate(original)?.isFinal == false)
        let start = StartID(incarnation: 5, mark: 5)
        validator.setMembers(
            [PeerServer(number: 1, store: 10, address: "", start: start)], lastServer: 1)
        #expect(validator.validate(original) == nil)
    }

    private var recorded: PeerValidator.Peer {
        server(1, store: 10, incarnation: 5, mark: 5, lineage: [5])
    }
    private var later: PeerValidator.Peer {
        server(1, store: 10, incarnation: 6, mark: 6, lineage: [5])
    }

    @Test("a later start is not told to stop while the connections of a dead server can be open")
    func restartAfterPowerCut() {
        var validator = knowing
        validator.connectionOpened(to: recorded)
        // An accepted connection waits three times the limit, and is checked five times within it.
        let open = PeerSettings().silenceMax * 3.2
        #expect(validator.validate(later, at: 0)?.isFinal == false)
        #expect(validator.validate(later, at: Int64(open / .milliseconds(1)))?.isFinal == false)
    }

    @Test("a later start waits until all connections of the earlier one have closed")
    func restart() {
        var validator = knowing
        for _ in 1...2 { validator.connectionOpened(to: recorded) }
        validator.connectionClosed(to: recorded)
        #expect(validator.validate(later)?.isFinal == false)
        #expect(validator.connectedPeers.map(\.address) == ["host-5"])
        validator.connectionClosed(to: recorded)
        #expect(validator.validate(later, at: PeerValidator.overlapMax) == nil)
        validator.connectionOpened(to: later)
        #expect(validator.connectedPeers.map(\.address) == ["host-6"])
        #expect(validator.refusedCopies(at: PeerValidator.overlapMax).isEmpty)
        validator.connectionClosed(to: later)
        #expect(validator.connectedPeers.isEmpty)
        // A backup from before that start lacks its votes.
        #expect(
            validator.validate(server(1, store: 10, incarnation: 6, mark: 7, lineage: [5])) != nil)
    }

    @Test("a copy is reported, and told to stop once the server has outlived its start")
    func copyBesideServer() {
        var validator = knowing
        validator.connectionOpened(to: recorded)
        #expect(validator.validate(later, at: 1)?.isFinal == false)
        #expect(validator.validate(later, at: PeerValidator.overlapMax)?.isFinal == false)
        #expect(validator.validate(later, at: PeerValidator.overlapMax + 1)?.isFinal == true)
        #expect(validator.validate(recorded) == nil)
        validator.connectionClosed(to: recorded)
        #expect(validator.permanentRefusal(of: later) != nil)
        let now = 2 * PeerValidator.overlapMax
        #expect(validator.refusedCopies(at: now).map(\.name) == ["a copy of server 1 at host-6"])
        #expect(validator.refusedCopies(at: now + PeerValidator.copyReportTime).isEmpty)
    }

    @Test("the recorded start takes its place back from a copy that connected first")
    func copyFirst() {
        var validator = knowing
        let hadRivals = validator.connectionOpened(to: later)
        #expect(validator.validate(recorded) == nil)
        let hasRivals = validator.connectionOpened(to: recorded)
        #expect(!hadRivals && hasRivals)
        #expect(validator.validate(later) != nil)
        #expect(validator.connectedPeers.map(\.address) == ["host-5"])
    }

    @Test("a server with another cluster.name is refused, and never told to stop")
    func otherName() {
        var validator = knowing
        validator.clusterName = "prod"
        validator.lost = [2]
        let old = server(1, store: 10, incarnation: 4, mark: 4, lineage: [4])
        for var other in [later, old, server(2, store: 20)] {
            other.clusterName = "staging"
            #expect(validator.validate(other)?.reason.contains("staging, not prod") == true)
            #expect(validator.validate(other, at: 60_000)?.isFinal == false)
            #expect(validator.permanentRefusal(of: other) == nil && !validator.isOldCopy(other))
        }
        #expect(validator.refusedCopies(at: 60_000).count == 2)
        var same = later
        same.clusterName = "prod"
        #expect(validator.validate(same) == nil)
    }
}

extension PeerValidator {
    /// Judges a server where the time does not matter.
    mutating func validate(_ other: Peer) -> Refusal? { validate(other, at: 0) }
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
