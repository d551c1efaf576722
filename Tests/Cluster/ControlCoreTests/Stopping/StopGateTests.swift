// SPDX-License-Identifier: Apache-2.0

import Faults
import Testing

@testable import ControlCore

@Suite("Delaying a server's stop")
struct StopGateTests {
    @Test("a server enters the checking phase before it asks other servers for their phases")
    func phases() throws {
        let server = try StoppingServer()
        #expect(server.phase == .serving)
        #expect(server.stop(seconds: 0) == nil)
        #expect(server.phase == .checking)
        #expect(server.pass(seconds: 1) == .safe)
        #expect(server.phase == .leaving)
    }

    @Test("a stop waits until a server is back and in sync, and logs each reason once")
    func absentVoter() throws {
        let server = try StoppingServer(down: [3])
        #expect(server.stop(seconds: 20) == nil)
        server.context.observe(.connected(3))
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

    @Test("a server that is checking, leaving or not responding counts as absent")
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

    @Test("a stop also waits for lagging replicas on servers of an earlier release")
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

    @Test("a stop waits if the metadata log would lose its majority")
    func metadata() throws {
        #expect(try StoppingServer(down: [4]).stop() == .safe)
        let server = try StoppingServer(voters: [2], down: [3, 4])
        #expect(server.stop() == nil)
        #expect(
            server.reasons == [
                "the metadata log would lose its majority: server 3 is down, server 4 is down"
            ])
    }

    @Test("a stop does not wait for groups with two voters, or without a vote on this server")
    func otherGroups() throws {
        #expect(try StoppingServer(voters: [1, 2]).stop() == .safe)
        #expect(try StoppingServer(voters: [2, 3, 4], down: [3]).stop() == .safe)
    }

    @Test("a stop waits for a planned third voter")
    func growingGroup() throws {
        let server = try StoppingServer()
        server.voters = [1, 2]
        #expect(server.stop() == nil)
        server.voters = [1, 2, 3]
        #expect(server.pass() == .safe)
    }

    @Test("a stop waits for an election, but not for a group without a majority")
    func leaderless() throws {
        let server = try StoppingServer(down: [3])
        server.leader = nil
        #expect(server.stop() == nil)
        #expect(server.reasons == ["logs-0 has no reachable leader"])
        server.failed = [2]
        #expect(server.pass() == .safe)
    }

    @Test("a stop waits while the local replica lags, but not once it has failed")
    func ownReplica() throws {
        let server = try StoppingServer()
        server.lagging = [1, 3]
        #expect(server.stop() == nil)
        server.failed = [1]
        #expect(server.pass() == .safe)
    }

    @Test("the wait ends when all running servers are stopping")
    func allStopping() throws {
        let server = try StoppingServer(down: [3])
        server.phases = [2: .success(.waiting), 4: .success(.checking)]
        #expect(server.stop() == nil)
        server.phases[5] = .success(.leaving)
        server.context.observe(.relayed([3: []]))
        #expect(server.pass() == nil)
        server.context.observe(.relayed([:]))
        #expect(server.pass() == .allStopping)
    }

    @Test("the wait ends after 10 s in a row without a controller")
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

    @Test("the wait ends at its timeout")
    func limit() throws {
        let server = try StoppingServer(down: [3])
        #expect(server.stop(seconds: 99) == nil)
        #expect(server.pass(seconds: 1) == .timedOut)
        #expect(server.phase == .leaving)
    }

    @Test("a leadership hand-over ends the wait, even during a check")
    func handOver() throws {
        let server = try StoppingServer(down: [3])
        #expect(server.stop(seconds: 0) == nil)
        LeaderChanges(server.context, server.gate).handOver(within: 0) { _ in }
        #expect(server.pass() == .overridden)
        #expect(server.phase == .leaving)
    }
}
