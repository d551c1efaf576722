// SPDX-License-Identifier: Apache-2.0

import Disk
import Records
import SimulatedDisk
import Testing

@testable import CommitLog

/// The log learns of a ticket's failure late, so it relies on a file repeating its failure.
@Suite("Two overlapping syncs of a store, of which the first fails")
struct OverlappingSyncTests {
    @Test("a ticket writes no checkpoint for the pages that the undoing of a write has lost")
    func ticketAfterFailure() throws {
        let harness = try ReplicaHarness()
        try harness.disk.syncDirectory("/")
        try harness.lead(1, 0..<2)
        harness.log.checkpointIsDue = true
        let ticket = try #require(try harness.log.beginSync())
        harness.disk.faults.pathPart = ".store"
        harness.disk.faults.room = .always
        harness.disk.faults.sync = .always
        #expect(throws: LogError.self) { try harness.append(2..<3) }
        try #require(harness.log.failure?.operation == .sync)
        harness.disk.faults = FaultPlan()
        harness.log.endSync(ticket, ticket.run())
        #expect(harness.log.syncedIndex == .zero)
        harness.disk.crash()
        #expect(try harness.reopened().log.recovery.damages.isEmpty)
    }

    @Test("a truncation does not count the pages that a ticket has lost as synced")
    func truncationAfterFailure() throws {
        let harness = try ReplicaHarness()
        try harness.lead(1, 0..<3)
        let ticket = try #require(try harness.log.beginSync())
        harness.disk.faults.sync = .always
        let result = ticket.run()
        harness.disk.faults = FaultPlan()
        #expect(throws: LogError.self) {
            try harness.log.truncate(after: harness.log.lastIndex.previous)
        }
        #expect(harness.log.syncedIndex == .zero)
        harness.log.endSync(ticket, result)
        #expect(harness.log.failure != nil)
    }
}
