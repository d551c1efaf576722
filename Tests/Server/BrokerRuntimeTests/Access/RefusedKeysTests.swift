// SPDX-License-Identifier: Apache-2.0

import AccessCore
import ClusterCore
import Faults
import SimulatedDisk
import Synchronization
import TestSupport
import Testing
import Threading

@testable import BrokerRuntime

@Suite("Refused keys", .timeLimit(.minutes(10)))
struct RefusedKeysTests {
    private static func key(_ byte: UInt8) -> [UInt8] { Array(repeating: byte, count: 32) }

    /// Opens a broker whose own key is the first one.
    private func open() throws -> (broker: Broker, refused: Refused) {
        let (broker, refused) = (try BrokerFixture.open(SimulatedFileSystem(seed: 1)), Refused())
        broker.setConnectionKeys(
            ConnectionKeys(
                own: { Self.key(1) }, refuse: { keys in refused.keys.withLock { $0 = keys } }))
        return (broker, refused)
    }

    /// The keys that the connections refuse.
    private final class Refused: Sendable {
        let keys = Mutex<[[UInt8]]>([])
    }

    @Test("reach the connections with each change, and when these are set")
    func following() async throws {
        let (broker, refused) = try open()
        try await broker.refuseKey(Self.key(9), note: "eve")
        #expect(refused.keys.withLock { $0 } == [Self.key(9)])
        broker.setConnectionKeys(
            ConnectionKeys(own: { nil }, refuse: { keys in refused.keys.withLock { $0 += keys } }))
        #expect(refused.keys.withLock { $0 } == [Self.key(9), Self.key(9)])
        #expect(try await broker.acceptKey(Self.key(9)))
        #expect(try await !broker.acceptKey(Self.key(9)))
        #expect(broker.refusedKeys.isEmpty)
        await broker.close()
    }

    @Test("are never that of the caller or of a server")
    func lockout() async throws {
        let (broker, _) = try open()
        let caller = Caller(
            principal: Principal(name: "ops", proof: .certificate), host: "::1", key: Self.key(2))
        for (key, reason) in [(Self.key(1), "server 1 uses"), (Self.key(2), "lock yourself out")] {
            let fault = await #expect(throws: Fault.self) {
                try await broker.refuseKey(key, note: "", by: caller)
            }
            #expect(fault?.message.contains(reason) == true)
        }
        #expect(broker.refusedKeys.isEmpty)
        await broker.close()
    }

    @Test("are never that of this server, even if its report is late")
    func lateReport() async throws {
        let (broker, _) = try open()
        let hold = await broker.holdLogThread()
        let fault = await #expect(throws: Fault.self) {
            try await broker.refuseKey(Self.key(1), note: "")
        }
        hold.close()
        #expect(fault?.message == "server 1 uses this key")
        await broker.close()
    }

    @Test("contain that of a removed server, if no other one can have it")
    func removal() async throws {
        let (broker, _) = try open()
        func remove(_ number: UInt32, keys: [UInt32: [UInt8]]) async -> Broker.RemovedKey? {
            let survey = ClusterSurvey(
                asker: 1, cluster: ClusterState(), connected: [],
                answers: keys.mapValues { .init(ServerReport(time: 0, key: $0)) })
            // A cancelled call does not wait for the server to learn of its removal.
            let removal = Task { await broker.refuseKey(ofRemoved: number, in: survey) }
            removal.cancel()
            return await removal.value
        }
        let (one, two) = (Self.key(1), Self.key(2))
        #expect(await remove(2, keys: [1: one, 2: one]) == .shared)
        #expect(await remove(2, keys: [1: one]) == .unknown, "it has not answered")
        #expect(await remove(2, keys: [1: one, 2: []]) == .unknown, "an earlier release")
        #expect(broker.refusedKeys.isEmpty)
        #expect(await remove(2, keys: [1: one, 2: two]) == .refused)
        #expect(broker.refusedKeys.map(\.fingerprint) == [two])
        await broker.close()
    }
}
