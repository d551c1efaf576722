// SPDX-License-Identifier: Apache-2.0

import Records
import Replication
import Synchronization
import TestSupport
import Testing

@testable import BrokerRuntime

@Suite("Callers that wait for a leader", .timeLimit(.minutes(10)))
struct SharedViewTests {
    private static let group = RaftGroupID(high: 1, low: 2, partition: 0)

    private func leader(_ server: UInt32?, _ term: UInt64) -> ViewChange {
        .report(.leader(Self.group, server: server, term: Term(term)))
    }

    /// A view in which server 2 leads the group, and server 3 is connected too.
    private func view(_ time: @escaping @Sendable () -> Int64 = { 0 }) -> SharedView {
        let view = SharedView(own: 1, control: ControlPlane(), now: time)
        view.observe([.connected(2), .connected(3), leader(2, 1)])
        return view
    }

    @Test("a caller that asks after a loss gets the next leader")
    func election() async throws {
        let view = view()
        view.observe([.disconnected(2)])
        async let found = {
            await view.awaitElections(of: [Self.group])
            return view.read { $0.leader(of: Self.group)?.server }
        }()
        try await eventually("the caller waits") { view.isElectionAwaited }
        view.observe([leader(nil, 1)])
        view.observe([leader(3, 2)])
        #expect(await found == 3)
    }

    @Test(
        "a caller that has noticed a leader's end first waits for the next one, or for its return",
        arguments: [(3, 2), (2, 1)] as [(UInt32, UInt64)])
    func endedLeader(next: UInt32, term: UInt64) async throws {
        // The clock runs backwards, so that no caller gives up.
        let time = Atomic<Int64>(0)
        let view = view { time.subtract(300_000, ordering: .relaxed).newValue }
        #expect(view.read { $0.leader(of: Self.group)?.server } == 2)
        async let found = {
            await view.awaitElections(of: [Self.group], lost: [2])
            return view.read { $0.leader(of: Self.group)?.server }
        }()
        try await eventually("the caller waits") { view.isElectionAwaited }
        view.observe([leader(next, term)])
        #expect(await found == next)
    }

    @Test("nobody waits for a leader that is there, or was lost long ago")
    func noElection() async {
        let time = Atomic<Int64>(0)
        let view = view { time.load(ordering: .relaxed) }
        view.observe([.disconnected(3)])
        await view.awaitElections(of: [Self.group])
        view.observe([.disconnected(2)])
        time.store(ElectionWaiters.timeMax, ordering: .relaxed)
        await view.awaitElections(of: [Self.group])
        #expect(!view.isElectionAwaited)
    }
}
