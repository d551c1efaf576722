// SPDX-License-Identifier: Apache-2.0

import BrokerRuntime
import ClusterCore
import Testing

@testable import Agent

@Suite("The servers to connect to")
struct PeerAddressResolverTests {
    private static let cluster = StoreID(rawValue: 7)

    private func member(
        _ number: UInt32 = 2, at host: String, _ status: ClusterMember.Status = .alive,
        start: Int? = nil, of cluster: StoreID = PeerAddressResolverTests.cluster
    ) -> ClusterMember {
        var tags = [
            "id": StoreID(rawValue: UInt128(number)).text, "peers": host,
            "place": PublishedServer.place(number, in: cluster),
        ]
        tags["start"] = start.map { String($0) }
        return ClusterMember(
            name: host, address: "", status: status, since: 0,
            tags: tags.map { ClusterMember.Tag($0.key, $0.value) })
    }

    /// The address of server 2, whose recorded start is its fifth.
    private func address(_ members: [ClusterMember], stated: String?, told: String? = nil)
        -> String?
    {
        var resolver = PeerAddressResolver()
        resolver.setGossipMembers(members)
        if let stated {
            let start = StartID(incarnation: 5, mark: 5)
            resolver.setClusterMembers(
                [PeerServer(number: 2, store: 2, address: stated, start: start)], lastServer: 2)
        }
        if let told { resolver.connectedPeers = [PeerServer(number: 2, store: 2, address: told)] }
        return resolver.servers(of: Self.cluster, besides: 1).last?.address
    }

    @Test("are reached where they say, then where gossip sees them, then where they started")
    func order() {
        let (alive, failed) = (member(at: "alive"), member(at: "failed", .failed))
        #expect(address([alive, failed], stated: "stated", told: "told") == "told")
        #expect(address([alive, failed], stated: "stated") == "alive")
        #expect(address([failed], stated: "stated") == "stated")
        #expect(address([], stated: "stated") == "stated")
        #expect(
            address([failed], stated: "") == "failed", "gossip alone knows a port that was free")
        #expect(address([], stated: "") == nil)
    }

    @Test("are not looked for where gossip still sees an earlier start")
    func staleGossip() {
        #expect(address([member(at: "alive", start: 4)], stated: "stated") == "stated")
        #expect(address([member(at: "alive", start: 5)], stated: "stated") == "alive")
        #expect(address([member(at: "alive", start: 6)], stated: "stated") == "alive")
    }

    @Test("are all that gossip shows, as long as the cluster's state is not known")
    func withoutState() {
        #expect(address([member(at: "failed", .failed)], stated: nil) == "failed")
        #expect(address([], stated: nil) == nil)
    }

    @Test("include servers that are newer than the state, but no removed or foreign ones")
    func newerServers() {
        var resolver = PeerAddressResolver()
        resolver.setClusterMembers([PeerServer(number: 2, store: 2, address: "two")], lastServer: 3)
        resolver.setGossipMembers([
            member(5, at: "five"), member(1, at: "own"), member(3, at: "removed"),
            member(6, at: "foreign", of: StoreID(rawValue: 8)),
        ])
        resolver.connectedPeers = [PeerServer(number: 4, store: 4, address: "four")]
        #expect(
            resolver.servers(of: Self.cluster, besides: 1).map(\.address) == [
                "two", "four", "five",
            ])
    }
}
