// SPDX-License-Identifier: Apache-2.0

import ClusterCore
import Faults
import HostCore
import Records
import Replication
import Testing

@testable import ControlCore

@Suite("A server's view of its cluster")
struct ClusterViewTests {
    private let group = RaftGroupID(high: 1, low: 2, partition: 0)

    /// The state of a cluster of three servers.
    private var state: ClusterState {
        var state = ClusterState()
        state.apply(.server(.found(store: StoreID(rawValue: 1), name: "s1")))
        for number: UInt128 in [2, 3] {
            state.apply(
                .server(.admit(store: StoreID(rawValue: number), name: "s\(number)", silent: nil)))
        }
        return state
    }

    private func announcement(_ term: UInt64, inSync: [UInt32] = [1, 2, 3]) -> LeaderAnnouncement {
        LeaderAnnouncement(group: group, term: Term(term), inSync: inSync)
    }

    /// The view of server 1, in which server 2 leads the group and server 3 is connected too.
    private func view(at now: Int64 = 0, after changes: ViewChange...) -> ClusterView {
        var view = ClusterView(localServer: 1, at: now)
        let first: [ViewChange] = [
            .state(state), .connected(2), .connected(3),
            .notification(.leader(announcement(1)), from: 2),
        ]
        for change in first + changes { view.apply(change, at: now) }
        return view
    }

    @Test(
        "a server records a partition's leader for an unknown topic, but not for a deleted topic")
    func deletedTopics() {
        #expect(view().leader(of: group)?.server == 2)
        var cluster = state
        cluster.apply(.topicCreated(id: group.topic, name: "logs", partitionCount: 1, settings: []))
        cluster.apply(.topicDeleted(id: group.topic))
        let view = view(
            after: .state(cluster), .groupsDeleted([group]),
            .notification(.leader(announcement(2)), from: 2))
        #expect(view.leader(of: group) == nil)
        #expect(view.inSync(of: group) == nil)
    }

    @Test("a server ignores a leader's announcement if it already knows a leader of a later term")
    func earlierTerm() {
        let view = view(
            after: .notification(.leader(announcement(3, inSync: [3])), from: 3),
            .notification(.leader(announcement(2)), from: 2))
        #expect(view.leader(of: group) == ClusterView.Leader(server: 3, term: Term(3)))
        #expect(view.inSync(of: group) == [3])
    }

    @Test(
        "a server accepts its new replica's leader report even if its old replica had a later term"
    )
    func returningReplica() {
        var cluster = state
        let replicas = [ReplicaSet(voters: [2, 1, 3])]
        cluster.apply(
            .topic(.create(id: group.topic, name: "a", partitions: replicas, settings: [])))
        var view = view(after: .state(cluster), .report(.leader(group, server: nil, term: Term(2))))
        #expect(view.leader(of: group)?.server == nil)
        view.apply(.report(.leader(group, server: 2, term: Term(1))), at: 0)
        #expect(view.leader(of: group) == ClusterView.Leader(server: 2, term: Term(1)))
    }

    @Test(
        "a server that disconnects without notice is presumed alive for a short time")
    func expected() {
        var view = view()
        #expect((1...3).allSatisfy { view.isPresumedAlive($0, at: 50_000) })
        view.apply(.disconnected(2), at: 50_000)
        let end = 50_000 + ClusterView.reconnectGracePeriod
        #expect(view.isPresumedAlive(2, at: end - 1))
        #expect(!view.isPresumedAlive(2, at: end))
        #expect(view.isPresumedAlive(3, at: end))
    }

    @Test("a server that announces its shutdown and then disconnects is not presumed alive")
    func stopped() {
        var view = view(after: .notification(.stopping, from: 2))
        #expect(view.isPresumedAlive(2, at: 0))
        view.apply(.disconnected(2), at: 0)
        #expect(!view.isPresumedAlive(2, at: 0))
        view.apply(.connected(2), at: 1)
        view.apply(.disconnected(2), at: 2)
        #expect(view.isPresumedAlive(2, at: 2))
    }

    @Test(
        "a server's unreachable time counts from its first disconnect, and ends when it reconnects")
    func silence() {
        var view = view(at: 5)
        #expect(
            view.disconnectedTime(of: 1, at: 10) == nil
                && view.disconnectedTime(of: 2, at: 10) == nil)
        #expect(view.disconnectedTime(of: 4, at: 10) == 5, "server 4 has never connected")
        view.apply(.disconnected(2), at: 10)
        view.apply(.disconnected(2), at: 30)
        #expect(view.disconnectedTime(of: 2, at: 30) == 20)
        view.apply(.connected(2), at: 30)
        #expect(view.disconnectedTime(of: 2, at: 30) == nil)
    }

    @Test("a server may not lead while it is disconnected, out of disk space or in maintenance")
    func leaderPolicy() {
        #expect(view().leaderPolicy == LeaderPolicy(eligible: [1, 2, 3], isMoving: false))
        #expect(view(after: .disconnected(3)).leaderPolicy.eligible == [1, 2])
        #expect(view(after: .report(.diskIsFull(true))).leaderPolicy.eligible == [2, 3])
        #expect(
            view(after: .notification(.diskState(isFull: true), from: 2)).leaderPolicy.eligible == [
                1, 3,
            ])
        var cluster = state
        cluster.apply(.server(.setMode(2, .maintenance)))
        #expect(view(after: .state(cluster)).leaderPolicy.eligible == [1, 3])
        cluster = state
        let here = ReplicaSet(voters: [1])
        let there = ReplicaSet(voters: [2])
        cluster.apply(.topic(.create(id: group.topic, name: "a", partitions: [here], settings: [])))
        cluster.apply(.topic(.place(id: group.topic, partition: 0, assignment: 1, there)))
        #expect(view(after: .state(cluster)).leaderPolicy.isMoving)
        let capacity = ViewChange.notification(.capacity(ServerCapacity()), from: 2)
        #expect(view(after: capacity).leaderPolicy == view().leaderPolicy)
    }

    @Test("a server learns from other servers which partitions an unreachable server leads")
    func relayed() {
        let third = ClusterView.RelayedServer(
            relay: 2, leaderships: [announcement(2, inSync: [2, 3])])
        var view = view(after: .disconnected(3), .relayedLeaders([3: third]))
        #expect(view.leader(of: group)?.server == 3 && view.inSync(of: group) == [2, 3])
        #expect(view.isPresumedAlive(3, at: 2 * ClusterView.reconnectGracePeriod))
        var later = view
        later.apply(.notification(.leader(announcement(3)), from: 2), at: 0)
        #expect(later.leader(of: group)?.server == 2)
        view.apply(.connected(3), at: 0)
        #expect(!view.isReachableIndirectly(3))
    }

    @Test("an election that only the local replica has noticed does not hide a relayed leader")
    func relayedAfterLoneElection() {
        let third = ClusterView.RelayedServer(relay: 2, leaderships: [announcement(2)])
        let lone = ViewChange.report(.leader(group, server: nil, term: Term(5)))
        let cut = view(after: .disconnected(3), .relayedLeaders([3: third]), lone)
        #expect(cut.leader(of: group)?.server == 3)
        let replaced = view(
            after: .disconnected(3), .relayedLeaders([3: third]),
            .notification(.leader(announcement(3)), from: 2), lone)
        #expect(replaced.leader(of: group)?.server == 2)
    }

    @Test("a server has a detour only while it is disconnected and a third server reaches it")
    func detours() {
        let found = ViewChange.relayedLeaders([3: .init(relay: 2)])
        let cut = view(after: .disconnected(3), found)
        #expect(cut.detour(to: 3) == 2 && cut.detour(to: 2) == nil)
        #expect(cut.servers.map(\.detour) == [nil, nil, 2])
        #expect(
            cut.cutLinks == [3] && cut.callableServers == [2, 3] && cut.reachableServers == [2])
        #expect(view(after: .disconnected(3), found, .connected(3)).cutLinks.isEmpty)
        // The response to a poll may arrive after the connection is back.
        #expect(view(after: .disconnected(3), .connected(3), found).cutLinks.isEmpty)
        #expect(view(after: .disconnected(3), found, .relayedLeaders([:])).callableServers == [2])
    }

    @Test("a server that has joined the cluster is no longer listed among the refused servers")
    func admittedElsewhere() {
        let store = StoreID(rawValue: 7)
        let fault = Fault(.invalidArgument, "the name is taken")
        let refused = view(after: .admission(store, name: "four", refusal: fault)).refusals
        #expect(
            refused.recentRefusals(at: 1, besides: [StoreID(rawValue: 8)]).map(\.name) == ["four"])
        #expect(refused.recentRefusals(at: 1, besides: [store]).isEmpty)
    }
}
