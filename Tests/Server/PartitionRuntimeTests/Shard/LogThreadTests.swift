// SPDX-License-Identifier: Apache-2.0

import Disk
import Faults
import HostCore
import Records
import Replication
import SimulatedDisk
import Synchronization
import TestSupport
import Testing

@testable import PartitionRuntime

/// Callers that wait for the log thread, while the disk is slow or lacks a resource.
@Suite("The log thread", .timeLimit(.minutes(10)))
struct LogThreadTests {
    /// Counts calls that run beside the test, or their answers.
    private final class Answers: Sendable {
        private let state = Mutex<(count: Int, faults: [Fault])>((0, []))

        var count: Int { state.withLock { $0.count } }
        var faults: [Fault] { state.withLock { $0.faults } }

        func add(_ fault: Fault?) {
            state.withLock { state in
                state.count += 1
                if let fault { state.faults.append(fault) }
            }
        }
    }

    @Test("keeps what waits while 64 MiB are uncommitted, and writes it when they are committed")
    func holdsBack() async throws {
        let disk = GatedDisk()
        let server = try TestServer(disk)
        try await server.open("logs", partitionCount: 1)
        let partition = try server.partition(0)
        let answers = Answers()
        let sent = Answers()
        let count = 100
        let producer = try await disk.syncs.holding {
            let producer = Task {
                for number in 0..<count {
                    let batch = Samples.batch(number..<(number + 1), size: 1_000_000)
                    try await partition.waitForRoom(for: batch.count)
                    partition.append(batch) { result in
                        switch result {
                        case .success: answers.add(nil)
                        case .failure(let fault): answers.add(fault)
                        }
                    }
                    sent.add(nil)
                }
            }
            // More than 64 MiB, so that the replica cannot have taken everything. The number of
            // batches that still fit depends on how many it took at a time.
            try await eventually("the queue is full") { sent.count >= 68 }
            #expect(answers.count == 0)
            return producer
        }
        try await eventually("all are written") { answers.count == count }
        #expect(answers.faults == [])
        producer.cancel()
        #expect(partition.highWatermark == Offset(Int64(count)))
        await server.close()
    }

    @Test("queues no more than an eighth of the memory limit for clients that do not wait")
    func queuesWithinMemoryLimit() async throws {
        let disk = GatedDisk()
        let server = try TestServer(disk) { $0.memory.limit = 32 << 20 }
        try await server.open("logs", partitionCount: 1)
        let (partition, answers) = (try server.partition(0), Answers())
        let queuedMax = await disk.syncs.holding {
            (0..<100).reduce(0) { most, number in
                partition.append(Samples.batch(number..<(number + 1), size: 1_000_000)) {
                    if case .failure(let fault) = $0 {
                        answers.add(fault)
                    } else {
                        answers.add(nil)
                    }
                }
                return max(most, partition.queuedBytes)
            }
        }
        try await eventually("all are answered") { answers.count == 100 }
        #expect(queuedMax < 6_000_000 && Set(answers.faults.map(\.code)) == [.overloaded])
        try await eventually("the limit is back") { partition.disk.queues.bytesMax == 32 << 20 }
        await server.close()
    }

    @Test("answers all who ask while it ends")
    func answersAtTheEnd() async throws {
        let disk = GatedDisk()
        let server = try TestServer(disk)
        try await server.open("logs", partitionCount: 1)
        let partition = try server.partition(0)
        _ = try await partition.append(Samples.batch(0..<5))
        let answers = Answers()
        let closing = try await disk.syncs.holding {
            let closing = Task { await server.close() }
            // Its last syncs are held up.
            try await eventually("the thread is about to end") {
                partition.inbox.withLock { $0.refusal != nil }
            }
            for _ in 0..<50 {
                Task {
                    do throws(Fault) {
                        _ = try await partition.deleteRecords(before: Offset(1))
                        answers.add(nil)
                    } catch {
                        answers.add(error)
                    }
                }
            }
            return closing
        }
        // A deletion that was accepted waits for a sync.
        try await eventually("all are answered", seen: "\(answers.count) are") {
            answers.count == 50
        }
        #expect(answers.faults.allSatisfy { $0.code == .shuttingDown })
        await closing.value
    }

    @Test("opens a log anew that lacked room at a sync, once there is some")
    func resumesAfterAFullSync() async throws {
        try await checkRevival(expecting: .storageFailed) { plan in
            plan.sync = .always
            plan.syncLacksRoom = true
        }
    }

    @Test("opens a log anew that lacked a descriptor for its next segment")
    func resumesAfterAShortage() async throws {
        try await checkRevival(expecting: .storageFailed) { $0.open = .always }
    }

    @Test("opens a log anew only after the journal has synced its record")
    func reopensAfterTheJournal() async throws {
        // Each opening of a log first looks for this folder.
        let damaged =
            "/data/partitions/\(ReplicaFolder(topic: TestServer.topic, partition: 0).name).damaged"
        let disk = GatedDisk(checkedPath: damaged, syncedName: HardStateJournal.name)
        let simulated = try #require(disk.base as? SimulatedFileSystem)
        let server = try TestServer(disk)
        try await server.open("logs", partitionCount: 1, settings: ["segment.bytes": "\(1 << 20)"])
        let partition = try server.partition(0)
        let openings = disk.checks.count
        try await disk.syncs.holding {
            for number in 0..<3 {
                _ = try await partition.append(Samples.batch(number..<(number + 1), size: 300_000))
            }
            try await eventually("the journal records the log's end") { disk.syncs.isBlocking }
            simulated.faults.open = .always
            await #expect(throws: Fault.self) {
                _ = try await partition.append(Samples.batch(3..<4, size: 300_000))
            }
            simulated.faults.open = .never
            // The loop closes a failed log in its next tick, which comes each second.
            try await Task.sleep(for: .seconds(2))
            #expect(disk.checks.count == openings)
        }
        try await eventually("it takes records") {
            _ = try partition.append(Samples.record(4))
            return true
        }
        #expect(disk.checks.count > openings)
        await server.close()
    }

    /// Lets a log fail by a disk fault that can pass, then checks that no record is lost or
    /// duplicated.
    private func checkRevival(
        expecting code: ErrorCode, _ fault: (inout FaultPlan) -> Void
    ) async throws {
        let disk = SimulatedFileSystem(seed: 3)
        let server = try TestServer(disk)
        try await server.open(
            "logs", partitionCount: 2, settings: ["segment.bytes": "\(1 << 20)"])
        let partition = try server.partition(0)
        for number in 0..<3 {
            _ = try await partition.append(
                Samples.batch(number..<(number + 1), size: 300_000))
        }
        var plan = FaultPlan()
        plan.pathPart = "-0/"
        fault(&plan)
        disk.faults = plan
        do throws(Fault) {
            _ = try await partition.append(Samples.batch(3..<4, size: 300_000))
            Issue.record("a log took a batch without what it needs")
        } catch {
            #expect(error.code == code)
        }
        #expect(try await Samples.numbers(partition) == [0, 1, 2])
        disk.faults = FaultPlan()
        try await eventually("it takes records") {
            _ = try partition.append(Samples.record(4))
            return true
        }
        _ = try await partition.append(Samples.batch(5..<6))
        // The refused batch may have been written or not: its producer got no outcome.
        let numbers = try await Samples.numbers(partition)
        #expect(numbers == [0, 1, 2, 4, 5] || numbers == [0, 1, 2, 3, 4, 5])
        #expect(await partition.describe().state == "online")
        disk.stop()
        await server.close()
        disk.crash()
        let again = try TestServer(disk)
        try await again.open("logs", partitionCount: 2)
        #expect(try await Samples.numbers(again.partition(0)) == numbers)
        await again.close()
    }

    @Test("refuses records once the journal of votes has failed, and still ends")
    func journalFails() async throws {
        let disk = SimulatedFileSystem(seed: 3)
        let server = try TestServer(disk)
        try await server.open("logs", partitionCount: 2)
        let partition = try server.partition(0)
        _ = try await partition.append(Samples.batch(0..<5))
        var plan = FaultPlan()
        plan.pathPart = HardStateJournal.name
        plan.sync = .always
        disk.faults = plan
        // Once a second the journal records how much of each log is durable.
        var next = 5
        while true {
            do throws(Fault) {
                _ = try await partition.append(Samples.batch(next..<(next + 1)))
                next += 1
            } catch {
                #expect(error.code == .storageFailed)
                break
            }
        }
        #expect(try await Samples.numbers(partition) == Array(0..<next))
        await server.close()
    }

    @Test("opens a log that lacked a descriptor when the server started")
    func opensLater() async throws {
        let disk = SimulatedFileSystem(seed: 3)
        let server = try TestServer(disk)
        try await server.open("logs", partitionCount: 2)
        _ = try await server.partition(1).append(Samples.batch(0..<5))
        await server.close()
        var plan = FaultPlan()
        plan.pathPart = "-1/"
        plan.open = .always
        disk.faults = plan
        let again = try TestServer(disk)
        try await again.open("logs", partitionCount: 2)
        let partition = try again.partition(1)
        #expect(await partition.describe().state == "failed")
        disk.faults = FaultPlan()
        try await eventually("it takes records") {
            _ = try partition.append(Samples.record(5))
            return true
        }
        _ = try await partition.append(Samples.batch(6..<7))
        #expect(try await Samples.numbers(partition) == Array(0..<7))
        await again.close()
    }
}
