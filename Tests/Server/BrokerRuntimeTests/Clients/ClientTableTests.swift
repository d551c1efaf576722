// SPDX-License-Identifier: Apache-2.0

import AccessCore
import ClusterCore
import Completions
import Faults
import Records
import Synchronization
import Testing

@testable import BrokerRuntime

@Suite("The clients of a server", .timeLimit(.minutes(10)))
struct ClientTableTests {
    private final class Time: Sendable {
        let now = Atomic<Int64>(1000)
        var clock: BrokerClock {
            BrokerClock(
                wall: { Timestamp(milliseconds: self.now.load(ordering: .relaxed)) },
                monotonic: { 0 })
        }
    }

    private func caller(_ name: String, validUntil: Int64? = nil) -> Caller {
        Caller(
            principal: Principal(name: name, proof: .certificate), host: "::1",
            validUntil: validUntil.map { Timestamp(milliseconds: $0) })
    }

    @Test("are listed from their first byte until they leave")
    func connection() throws {
        let table = ClientTable(clock: Time().clock)
        let client = table.add(
            .kafka, of: Caller(principal: .anonymous, host: "::1"), port: 4000)
        #expect(table.report.connections.isEmpty, "it may still begin with TLS")
        client.note(tlsVersion: "1.3")
        client.note(caller("bob", validUntil: 5000))
        client.note(software: "kcat 1")
        client.received(10)
        client.received(5)
        client.sent(7)
        #expect(
            table.report.connections == [
                .init(
                    .kafka, from: "[::1]:4000", of: Principal(name: "bob", proof: .certificate),
                    tlsVersion: "1.3", software: "kcat 1", start: 1000, receivedBytes: 15,
                    sentBytes: 7, certificateEnd: 5000)
            ])
        table.remove(client)
        #expect(table.report == ClientReport())
    }

    @Test("have their refusals counted, of which the latest of the last hour are kept")
    func refusals() {
        let time = Time()
        let table = ClientTable(clock: time.clock)
        table.noteRefusal(of: caller("bob"), because: "a")
        table.noteRefusal(of: caller("bob"), because: "a")
        #expect(
            table.report.refusals == [
                .init(host: "::1", principal: "bob", reason: "a", count: 2, time: 1000)
            ])
        for number in 0..<ClientTable.refusalsMax {
            time.now.add(1, ordering: .relaxed)
            table.noteRefusal(at: "::2", because: "\(number)")
        }
        #expect(table.report.refusals.count == ClientTable.refusalsMax)
        #expect(table.report.refusals.first?.reason == "0", "the oldest made room")
        time.now.add(3_600_000, ordering: .relaxed)
        #expect(table.report.refusals.map(\.reason) == ["\(ClientTable.refusalsMax - 1)"])
    }

    @Test("are known to the other servers, which name one that does not tell")
    func cluster() async throws {
        let cluster = try await BrokerCluster(3)
        let client = try cluster.broker(2).clients.add(.grpc, of: caller("eve"), port: 1)
        client.received(1)
        try cluster.broker(3).clients.noteRefusal(of: caller("bob"), because: "a")
        let answers = try await cluster.broker(1).surveyClients()
        #expect(answers.map(\.server) == [1, 2, 3])
        #expect(try answers[1].answer.get().connections.map(\.principal.name) == ["eve"])
        #expect(try answers[2].answer.get().refusals.map(\.principal) == ["bob"])

        cluster.forgetCalls(of: .clients)
        let earlier = try await cluster.broker(1).surveyClients()
        #expect(try earlier[0].answer.get() == ClientReport())
        #expect(throws: Fault.self) { try earlier[1].answer.get() }
        await cluster.close()
    }
}
