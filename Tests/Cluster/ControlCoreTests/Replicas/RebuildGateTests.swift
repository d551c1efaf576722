// SPDX-License-Identifier: Apache-2.0

import Bytes
import ClusterCore
import Completions
import Disk
import Faults
import Records
import Replication
import SimulatedDisk
import Testing

@testable import ControlCore
@testable import HostCore

@Suite("Stopping and rebuilding damaged replicas")
struct RebuildGateTests {
    /// A server whose replica of the metadata log is damaged.
    ///
    /// The cluster has three servers, and server 1 is the log's leader.
    private struct Server {
        enum Command { case stop, rebuild }

        /// The servers that report a failure of their replica.
        var damaged: Set<UInt32>
        /// The followers that are in sync.
        var inSync: Set<UInt32> = [2, 3]
        var isStopped = false
        /// If the replica is a leader that cannot commit, the voters of its Raft group.
        ///
        /// There may be two sets during a membership change.
        var stalled: [[UInt32]] = []
        /// The servers that do not respond.
        var silent: Set<UInt32> = []
        /// The leader's response to a request for a permit.
        var permits: Result<[StopPermit], Fault> = .success([
            StopPermit(group: .metadata, term: Term(1))
        ])
        private let context: ControlContext
        private let gate: RebuildGate

        init(_ number: UInt32, damaged: Set<UInt32>) throws {
            self.damaged = damaged
            let disk = SimulatedFileSystem(modelsPowerCuts: false)
            try disk.createDirectory("/data")
            var identity = NodeIdentity(store: StoreID(rawValue: UInt128(number)))
            identity.server = number
            context = ControlContext(
                ControlSettings(name: "s\(number)", identity: identity, layout: .clustered),
                directory: try DataDirectory("/data", on: disk, newID: identity.store),
                now: NodeTime(wall: .none, milliseconds: 0), seed: 1)
            gate = RebuildGate(context)
            var state = ClusterState()
            state.apply(.server(.found(store: StoreID(rawValue: 1), name: "s1")))
            for other: UInt128 in [2, 3] {
                let store = StoreID(rawValue: other)
                state.apply(.server(.admit(store: store, name: "s\(other)", silent: nil)))
            }
            context.updateView(.state(state))
            for other in UInt32(1)...3 where other != number {
                context.updateView(.connected(other))
            }
        }

        /// Reports the damage once a second; returns the first command to the replica, and its
        /// time.
        func firstCommand(in seconds: Range<Int64>) -> (command: Command, second: Int64)? {
            for second in seconds {
                context.now = NodeTime(wall: .none, milliseconds: second * 1000)
                context.outputs = []
                gate.handleDamagedReplicas([
                    DamagedReplica(group: .metadata, isStopped: isStopped, stalledVoters: stalled)
                ])
                for case .call(let server, _, _, _, let correlationID) in context.outputs
                where !silent.contains(server) {
                    context.deliverResponse(
                        .peerResponse(correlationID, .success(report(of: server).encoded)))
                }
                for case .call(1, .stopPermit, _, _, let correlationID) in context.outputs {
                    let response = permits.map { StopPermitCall.Response(permits: $0).encoded }
                    context.deliverResponse(.peerResponse(correlationID, response))
                }
                for case .replicas(.host(let command)) in context.outputs {
                    if case .stopForRebuild = command { return (.stop, second) }
                    if case .stopStalled = command { return (.stop, second) }
                    if case .rebuild = command { return (.rebuild, second) }
                }
            }
            return nil
        }

        private func report(of server: UInt32) -> ServerReport {
            let topic = ServerReport.controller
            let followers = ([2, 3] as [UInt32]).map {
                ServerReport.Follower(
                    server: $0, isVoter: true, isInSync: inSync.contains($0), missingCount: 0)
            }
            var report = ServerReport(time: 0)
            if server == 1 {
                report.leaderships = [
                    .init(topic: topic, partition: 0, term: 1, followers: followers)
                ]
            }
            if damaged.contains(server) {
                report.failures = [.init(topic: topic, partition: 0, reason: "damaged")]
            }
            return report
        }
    }

    @Test("a damaged replica stops for repair as soon as the other replicas are reported healthy")
    func alone() throws {
        let first = try #require(try Server(2, damaged: [2]).firstCommand(in: 0..<20))
        #expect(first == (.stop, 1))
    }

    @Test("a damaged replica keeps running until its leader gives it permission to stop")
    func needsPermit() throws {
        var server = try Server(2, damaged: [2])
        let granted = server.permits
        server.permits = .success([])
        #expect(server.firstCommand(in: 0..<30) == nil)
        server.permits = .failure(Fault(.deadlineExceeded, "no response"))
        #expect(server.firstCommand(in: 30..<60) == nil)
        server.permits = granted
        #expect(server.firstCommand(in: 60..<61)?.command == .stop)
    }

    @Test(
        "a damaged replica stops without its leader's permission if the leader runs an old release")
    func earlierLeader() throws {
        var server = try Server(3, damaged: [2, 3])
        server.permits = .failure(Fault(.invalidArgument, "unknown kind"))
        #expect(try #require(server.firstCommand(in: 0..<20)) == (.stop, 8))
    }

    @Test("if several replicas are damaged, those on higher-numbered servers wait longer to stop")
    func turns() throws {
        let seconds = try (UInt32(1)...3).map {
            try Server($0, damaged: [1, 2, 3]).firstCommand(in: 0..<20)?.second
        }
        #expect(seconds == [4, 8, 12])
    }

    @Test("a damaged replica does not stop for repair while another replica is still being rebuilt")
    func waitsForRebuild() throws {
        var server = try Server(3, damaged: [2, 3])
        #expect(server.firstCommand(in: 0..<6) == nil)
        server.inSync = [3]
        #expect(server.firstCommand(in: 6..<20) == nil)
        server.inSync = [2, 3]
        server.damaged = [3]
        #expect(server.firstCommand(in: 20..<21)?.command == .stop)
    }

    @Test("a damaged leader stops after it has been unable to commit for ten seconds")
    func blockingLeader() throws {
        var server = try Server(1, damaged: [1])
        server.inSync = []
        #expect(server.firstCommand(in: 0..<20) == nil)
        server.stalled = [[1, 2, 3]]
        #expect(try #require(server.firstCommand(in: 20..<60)) == (.stop, 30))
    }

    @Test(
        "a damaged leader that cannot commit stops only if the other healthy voters are a majority",
        arguments: [
            ([[1, 2]], [1], []), ([[1], [1, 2, 3]], [1], []),
            ([[1, 2, 3]], [1, 3], []), ([[1, 2, 3]], [1], [3]),
        ] as [([[UInt32]], Set<UInt32>, Set<UInt32>)])
    func neededLeader(voters: [[UInt32]], damaged: Set<UInt32>, silent: Set<UInt32>) throws {
        var server = try Server(1, damaged: [1])
        server.inSync = []
        server.stalled = voters
        #expect(server.firstCommand(in: 0..<5) == nil)
        server.damaged = damaged
        server.silent = silent
        #expect(server.firstCommand(in: 5..<60) == nil)
    }

    @Test("a stopped, damaged replica is rebuilt only after the leader reports it as out of sync")
    func rebuild() throws {
        var server = try Server(2, damaged: [2])
        server.isStopped = true
        #expect(server.firstCommand(in: 0..<20) == nil)
        server.inSync = [3]
        #expect(server.firstCommand(in: 20..<21)?.command == .rebuild)
    }
}
