// SPDX-License-Identifier: Apache-2.0

import BrokerRuntime
import Faults
import Records
import Replication
import SimulatedDisk
import Testing

@Suite("A broker whose journal of votes fails", .timeLimit(.minutes(10)))
struct JournalFailureTests {
    @Test("refuses records, topics and offsets, and still ends")
    func journalFails() async throws {
        let disk = SimulatedFileSystem(seed: 3)
        let broker = try BrokerFixture.open(disk)
        _ = try await broker.createTopic("logs", partitionCount: 2, settings: [:])
        let partition = try broker.partition("logs", 0)
        _ = try await partition.append(BrokerFixture.batch(0..<5))
        var plan = FaultPlan()
        plan.pathPart = HardStateJournal.name
        plan.sync = .always
        disk.faults = plan
        // Once a second the journal records how much of each log is durable.
        var next = 5
        while true {
            do throws(Fault) {
                _ = try await partition.append(BrokerFixture.batch(next..<(next + 1)))
                next += 1
            } catch {
                #expect(error.code == .storageFailed)
                break
            }
        }
        #expect(try await BrokerFixture.numbers(partition) == Array(0..<next))
        await #expect(throws: Fault.self) {
            try await broker.createTopic("more", partitionCount: 1, settings: [:])
        }
        // The log of groups is opened now, and can never have a leader.
        let topic = try broker.topic("logs")
        #expect(await GroupFixture.commit(broker, "readers", topic, [0: 1]) != [nil])
        await broker.close()
    }
}
