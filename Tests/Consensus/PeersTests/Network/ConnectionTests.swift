// SPDX-License-Identifier: Apache-2.0

import Faults
import Replication
import TestSupport
import Testing

@testable import Peers

@Suite("Connections between servers")
struct ConnectionTests {
    @Test("are reported when they close, and come back")
    func lostAndBack() async throws {
        let (first, second) = (TestServer(1), TestServer(2))
        try await first.run {
            first.network.setPeers([second.address])
            try await second.run {
                try await eventually("it connects") { first.changes == [2] }
            }
            try await eventually("the loss is told") { first.changes == [2, -2] }
            #expect(first.network.connected.isEmpty)
            let fault = await #expect(throws: Fault.self) {
                try await first.network.call(
                    .server(2), kind: 1, payload: [], timeout: .seconds(300))
            }
            #expect(fault?.code == .unreachable)

            let again = TestServer(.member(2, incarnation: 2), host: second.host)
            try await again.run {
                try await eventually("it comes back") { first.changes == [2, -2, 2] }
                first.network.send(NodeMessage([.heartbeat(round: 5)]))
                try await eventually("it has its message") { again.messages.count == 1 }
            }
        }
    }

    @Test("are opened without a pause to a server that has connected")
    func arrival() async throws {
        let (first, second) = (TestServer(1), TestServer(2))
        try await first.run {
            $0.retryPauseMin = .seconds(3600)
            $0.retryPauseMax = .seconds(3600)
        } _: {
            first.network.setPeers([second.address])
            try await eventually("the first attempt fails") {
                !first.log.containing("cannot connect").isEmpty
            }
            try await second.run {
                second.network.setPeers([first.address])
                try await eventually("it connects") { first.network.connected == [2] }
            }
        }
    }

    @Test("are opened and closed to match the wanted servers")
    func wanted() async throws {
        let servers = (1...3 as ClosedRange<UInt32>).map { TestServer($0) }
        try await withServers(servers) {
            let first = servers[0]
            first.network.setPeers([servers[1].address])
            #expect(first.network.connected == [2])
            #expect(first.network.load(of: 3) == nil)
            try await eventually("the loss is told") { first.changes.contains(-3) }
            first.network.setPeers(servers.map(\.address))
            try await eventually("it connects again") { first.network.connected == [2, 3] }
            #expect(!first.changes.contains(-2))
        }
    }

    @Test("are reported as lost when a server moves to an address where nobody answers")
    func moved() async throws {
        let (first, second) = (TestServer(1), TestServer(2))
        try await withServers([first, second]) {
            var address = second.address
            address.host = OwnAddress.next()
            first.network.setPeers([address])
            try await eventually("the loss is told") { first.changes == [2, -2] }
            first.network.setPeers([second.address])
            try await eventually("it is connected again") { first.changes == [2, -2, 2] }
        }
    }

    @Test("without a sign of life are closed")
    func silent() async throws {
        let first = TestServer(1)
        let stalled = try await StalledServer(TestServer(2))
        try await first.run {
            // Both connections must open within this time of each other, also on a busy machine.
            $0.silenceMax = .milliseconds(500)
        } _: {
            first.network.setPeers([stalled.address])
            try await eventually("it is given up") { first.changes.contains(-2) }
            #expect(!first.log.containing("keepalive timed out").isEmpty)
        }
        await stalled.close()
    }

    @Test("are closed on both sides' account once a server is refused, and open again afterwards")
    func judgedAgain() async throws {
        let (first, second) = (TestServer(1), TestServer(2))
        try await withServers([first, second]) {
            second.judge { _ in "it is a copy" }
            second.network.judgeAgain()
            try await eventually("both directions close") {
                first.changes.contains(-2) && second.changes.contains(-1)
            }
            #expect(first.network.connected.isEmpty && second.network.connected.isEmpty)
            second.judge { _ in nil }
            try await eventually("both connect again") {
                first.network.connected == [2] && second.network.connected == [1]
            }
        }
    }

    @Test("of removed servers are closed")
    func removed() async throws {
        let (first, second) = (TestServer(1), TestServer(2))
        try await withServers([first, second]) {
            second.judge { _ in "it was removed" }
            second.network.setPeers([])
            try await eventually("the other server notices") { first.changes.contains(-2) }
            try await eventually("the reason is told") {
                !first.log.containing("it was removed").isEmpty
            }
            #expect(first.network.connected.isEmpty)
        }
    }

    @Test("end with the network, and it cannot start again")
    func closed() async throws {
        let (first, second) = (TestServer(1), TestServer(2))
        try await withServers([first, second]) {
            await first.network.close()
            #expect(first.network.connected.isEmpty)
            #expect(first.changes == [2])
            first.network.setPeers([second.address])
            #expect(first.network.load(of: 2) == nil)
            let fault = await #expect(throws: Fault.self) { try await first.network.start() }
            #expect(fault?.code == .shuttingDown)
        }
    }

    @Test("need a free address")
    func taken() async throws {
        let first = TestServer(1)
        try await first.run {
            let fault = await #expect(throws: Fault.self) {
                try await TestServer(.member(2), host: first.host).run {}
            }
            #expect(fault?.code == .addressInUse)
        }
        let fault = await #expect(throws: Fault.self) {
            try await TestServer(.member(2), host: "localhost").run {}
        }
        #expect(fault?.code == .invalidValue)
    }
}
