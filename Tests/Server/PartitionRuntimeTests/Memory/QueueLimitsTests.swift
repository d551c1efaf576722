// SPDX-License-Identifier: Apache-2.0

import Faults
import Testing

@testable import PartitionRuntime

@Suite("The limit of all queues")
struct QueueLimitsTests {
    @Test("makes calls wait above three sixteenths of the memory, until batches are written")
    func admission() async throws {
        var settings = StorageSettings()
        settings.memory.limit = 64 << 20
        let limits = QueueLimits(settings)
        limits.add(12 << 20)
        try await limits.waitForRoom()
        limits.add(1)
        // Only a call that waits notices its cancellation.
        let abandoned = Task { try await limits.waitForRoom() }
        let patient = Task { try await limits.waitForRoom() }
        abandoned.cancel()
        await #expect(throws: Fault.self) { try await abandoned.value }
        limits.add(-1)
        try await patient.value
    }
}
