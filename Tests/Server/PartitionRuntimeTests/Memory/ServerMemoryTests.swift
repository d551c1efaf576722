// SPDX-License-Identifier: Apache-2.0

import Testing

@testable import PartitionRuntime

@Suite("The standing memory of a server")
struct ServerMemoryTests {
    /// A server of 64 MiB, whose budgets of 16 MiB can give up 12.
    private func server(residentMebibytes: Int) -> ServerMemory {
        var settings = MemorySettings()
        settings.limit = 64 << 20
        settings.responseBytes = 8 << 20
        settings.forwardingBytes = 4 << 20
        settings.grpcRequestBytes = 4 << 20
        return ServerMemory(settings, residentBytes: { residentMebibytes << 20 })
    }

    @Test("shrinks the budgets by its sum beyond a sixteenth of the limit, while it lasts")
    func shrinking() {
        let memory = server(residentMebibytes: 0)
        memory.changeStanding { $0.partitionBytes = 3 << 20 }
        memory.changeStanding { $0.schemaBytes = 1 << 20 }
        #expect(memory.responses.size == 8 << 20)
        do {
            let clients = memory.holdForClient(8 << 20)
            withExtendedLifetime(clients) { #expect(memory.responses.size == 4 << 20) }
        }
        #expect(memory.responses.size == 8 << 20)
    }

    @Test(
        "refuses clients only if the estimate and the resident memory agree",
        arguments: [
            (0, 16, 60, true), (0, 15, 60, false), (0, 64, 57, false), (60, 7, 60, false),
            (60, 8, 60, true),
        ])
    func refusal(partitions: Int, clients: Int, resident: Int, isRefused: Bool) {
        let memory = server(residentMebibytes: resident)
        memory.changeStanding { $0.partitionBytes = partitions << 20 }
        memory.changeStanding { $0.clientBytes = clients << 20 }
        #expect(memory.refusesClients == isRefused)
    }
}
