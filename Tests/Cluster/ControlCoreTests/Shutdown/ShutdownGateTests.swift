// SPDX-License-Identifier: Apache-2.0

import Faults
import Testing

@testable import ControlCore

@Suite("Delaying a server's shutdown until it is safe")
struct ShutdownGateTests {
    @Test("a server tells its peers that it may stop before it checks whether stopping is safe")
    func phases() throws {
        let server = try StoppingServer()
        #expect(server.phase == .serving)
        #expect(server.stop(seconds: 0) == nil)
        #expect(server.phase == .checking)
        #expect(server.pass(seconds: 1) == .safe)
        #expect(server.phase == .leaving)
    }

    @Test("a shutdown waits until an absent replica is back in sync, and logs each reason once")
    func absentVoter() throws {
        let server = try StoppingServer(down: [3])
        #expect(server.stop(seconds: 20) == nil)
        server.context.updateView(.connected(3))
        server.lagging = [3]
        #expect(server.pass() == nil)
        server.lagging = []
        #expect(server.pass() == .safe)
        #expect(
            server.reasons == [
                "logs-0 would lose its majority: server 3 is down",
                "logs-0 would lose its majority: server 3 is not in sync",
            ])
    }

    @Test("a shutdown waits while another replica's server is about to stop or does not respond")
    func otherStops() throws {
        let server = try StoppingServer()
        server.phases[3] = .success(.leaving)
        #expect(server.stop() == nil)
        server.phases[3] = .success(.checking)
        #expect(server.pass() == nil)
        server.phases[3] = .failure(Fault(.deadlineExceeded, "no answer"))
        #expect(server.pass() == nil)
        server.phases[3] = .success(.waiting)
        #expect(server.pass() == .safe)
    }

    @Test("a shutdown counts a hung server as absent, although its replica is in sync")
    func hungVoter() throws {
        let server = try StoppingServer()
        server.hung = [3]
        #expect(server.stop() == nil)
        #expect(server.reasons == ["logs-0 would lose its majority: server 3 has a hung disk"])
        server.hung = []
        #expect(server.pass() == .safe)
    }

    @Test("a hung server shuts down without waiting for a lagging replica")
    func ownHang() throws {
        let server = try StoppingServer()
        server.lagging = [3]
        server.hung = [1]
        #expect(server.stop() == .safe)
    }

    @Test("a shutdown waits for a lagging replica even if the other servers run an older release")
    func earlierRelease() throws {
        let server = try StoppingServer()
        for other in UInt32(2)...5 {
            server.phases[other] = .failure(Fault(.invalidArgument, "unknown call"))
        }
        server.lagging = [3]
        #expect(server.stop() == nil)
        server.lagging = []
        #expect(server.pass() == .safe)
    }

    @Test("a shutdown waits if the metadata log would lose its majority")
    func metadata() throws {
        #expect(try StoppingServer(down: [4]).stop() == .safe)
        let server = try StoppingServer(voters: [2], down: [3, 4])
        #expect(server.stop() == nil)
        #expect(
            server.reasons == [
                "the metadata log would lose its majority: server 3 is down, server 4 is down"
            ])
    }

    @Test("a shutdown ignores partitions that have only two voters, or no voter on this server")
    func otherGroups() throws {
        #expect(try StoppingServer(voters: [1, 2]).stop() == .safe)
        #expect(try StoppingServer(voters: [2, 3, 4], down: [3]).stop() == .safe)
    }

    @Test("a shutdown waits while a partition has only two of its three assigned voters")
    func growingGroup() throws {
        let server = try StoppingServer()
        server.voters = [1, 2]
        #expect(server.stop() == nil)
        server.voters = [1, 2, 3]
        #expect(server.pass() == .safe)
    }

    @Test(
        "a shutdown waits for a partition's election, unless the partition has lost its majority")
    func leaderless() throws {
        let server = try StoppingServer(down: [3])
        server.leader = nil
        #expect(server.stop() == nil)
        #expect(server.reasons == ["logs-0 has no reachable leader"])
        server.failed = [2]
        #expect(server.pass() == .safe)
    }

    @Test("a server whose own replica has failed shuts down without waiting for a lagging replica")
    func ownReplica() throws {
        let server = try StoppingServer()
        server.lagging = [1, 3]
        #expect(server.stop() == nil)
        server.failed = [1]
        #expect(server.pass() == .safe)
    }

    @Test("a shutdown stops waiting once all other running servers are shutting down too")
    func allStopping() throws {
        let server = try StoppingServer(down: [3])
        server.phases = [2: .success(.waiting), 4: .success(.checking)]
        #expect(server.stop() == nil)
        server.phases[5] = .success(.leaving)
        server.context.updateView(.relayedLeaders([3: .init(relay: 2)]))
        #expect(server.pass() == nil)
        server.context.updateView(.relayedLeaders([:]))
        #expect(server.pass() == .allStopping)
    }

    @Test("a shutdown stops waiting after 10 s in a row without a controller")
    func noController() throws {
        let server = try StoppingServer(down: [3])
        server.controller = nil
        #expect(server.stop(seconds: 9) == nil)
        server.controller = 4
        #expect(server.pass() == nil)
        server.controller = nil
        #expect(server.pass(seconds: 9) == nil)
        #expect(server.pass(seconds: 3) == .noController)
    }

    @Test("a shutdown that never becomes safe stops waiting at its timeout")
    func limit() throws {
        let server = try StoppingServer(down: [3])
        #expect(server.stop(seconds: 99) == nil)
        #expect(server.pass(seconds: 1) == .timedOut)
        #expect(server.phase == .leaving)
    }

    @Test("a shutdown stops waiting as soon as the server is told to hand over its leaderships")
    func handOver() throws {
        let server = try StoppingServer(down: [3])
        #expect(server.stop(seconds: 0) == nil)
        LeaderChanges(server.context, server.gate).handOver(within: 0) { _ in }
        #expect(server.pass() == .overridden)
        #expect(server.phase == .leaving)
    }
}
