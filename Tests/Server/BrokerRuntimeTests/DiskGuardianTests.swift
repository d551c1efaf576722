// SPDX-License-Identifier: Apache-2.0

import Disk
import Faults
import SimulatedDisk
import Synchronization
import Testing

@testable import BrokerRuntime

@Suite("The disk's guardian")
struct DiskGuardianTests {
    private let disk = SimulatedFileSystem()
    private let time = TestClock()
    private let state = SharedDiskState()
    private let events = Events()

    /// Collects what the guardian reports.
    private final class Events: Sendable {
        private let names = Mutex<[String]>([])
        var all: [String] { names.withLock { $0 } }

        func add(_ event: StorageEvent) {
            let name =
                switch event {
                case .diskFull: "full"
                case .diskHasRoom: "has room"
                default: "\(event)"
                }
            names.withLock { $0.append(name) }
        }
    }

    @Test("measures the disk before the log thread's first turn")
    func measuresAtOpening() async throws {
        var settings = BrokerSettings()
        settings.diskCriticalBytes = 1 << 62
        try disk.createDirectory("/data")
        let store = try ServerStore("/data", on: disk)
        let threads = StorageThreads(settings: settings, clock: time.clock)
        defer { threads.close() }
        let journal = try store.directory.openJournal(isAlone: true) { _ in }
        // The first command keeps the thread in its first turn.
        let pause = BlockingQueue<Never>()
        threads.queue.push(.run { _ in _ = pause.takeOne() })
        let thread = LogThread.start(
            threads: threads, journal: journal,
            guardian: DiskGuardian(
                fileSystem: disk, directory: "/data", settings: settings, state: state),
            settings: settings)
        #expect(threads.refusal?.code == .diskFull)
        pause.close()
        _ = try await threads.stop(because: Broker.stopping)
        thread.join()
    }

    private func withGuardian(
        reserveBytes: UInt64 = 100_000, _ body: (inout DiskGuardian, StorageThreads) throws -> Void
    ) throws {
        var settings = BrokerSettings()
        settings.diskReserveBytes = reserveBytes
        settings.diskCriticalBytes = 1_000_000
        settings.diskLowBytes = 0
        try disk.createDirectory("/data")
        let threads = StorageThreads(
            settings: settings, clock: time.clock, observe: { [events] in events.add($0) })
        defer {
            threads.readers.close()
            threads.syncers.close()
        }
        var guardian = DiskGuardian(
            fileSystem: disk, directory: "/data", settings: settings, state: state)
        guardian.check(threads: threads)
        #expect(threads.refusal == nil)
        try body(&guardian, threads)
    }

    @Test("names the bytes that are left, and the settings that ask for more")
    func namesSettings() throws {
        try withGuardian { guardian, threads in
            disk.faults.capacity = disk.usedSpace + 5000
            guardian.check(threads: threads)
            let fault = try #require(threads.refusal)
            #expect(fault.code == .diskFull)
            #expect(fault.message.contains("5000 bytes left"))
            #expect(fault.message.contains("from 1100000 on (disk.critical and disk.reserve)"))
        }
    }

    @Test(
        "refuses until a write succeeds where no room is not a matter of bytes",
        arguments: [0, 100_000] as [UInt64])
    func triesWrites(reserveBytes: UInt64) throws {
        try withGuardian(reserveBytes: reserveBytes) { guardian, threads in
            disk.faults.room = .always
            guardian.noteDiskFull(threads: threads)
            let message = try #require(threads.refusal).message
            #expect(message.contains("found no room, although"))
            #expect(!message.contains("although 0 bytes"))
            for _ in 0..<100 {
                time.advance(milliseconds: 1000)
                guardian.check(threads: threads)
                #expect(threads.refusal != nil)
            }
            disk.faults.room = .never
            time.advance(milliseconds: 1000)
            guardian.check(threads: threads)
            #expect(threads.refusal == nil)
            // Each change of the state is reported once.
            #expect(events.all == ["full", "has room"])
            let reserve = try disk.status(of: "/data/reserve")
            #expect(reserve?.size == (reserveBytes > 0 ? 100_000 : nil))
        }
    }

    @Test("tries ever more seldom if writes fail again soon after")
    func waitsLonger() {
        var trial = RoomTrial()
        var now: Int64 = 0
        var waits: [Int64] = []
        for _ in 0..<10 {
            trial.begin(at: now)
            let start = now
            while !trial.isDue(at: now) { now += 100 }
            waits.append(now - start)
            trial.succeed(at: now)
            now += 100
        }
        #expect(waits.first == 500)
        #expect(waits == waits.sorted())
        #expect(waits.last == 60_000)
        now += 1_000_000
        trial.begin(at: now)
        #expect(trial.isDue(at: now + 500))
    }

    @Test("keeps room that a file system cannot compress away")
    func writesNoise() throws {
        try withGuardian { guardian, threads in
            let bytes = try #require(disk.contents("/data/reserve"))
            #expect(bytes.count == 100_000)
            #expect(Set(bytes.prefix(4096)).count == 256)
        }
        // Files of an earlier version repeat a single byte.
        disk.mutate("/data/reserve") { $0 = [UInt8](repeating: 0xc0, count: $0.count) }
        try withGuardian { _, _ in
            let bytes = try #require(disk.contents("/data/reserve"))
            #expect(Set(bytes.prefix(4096)).count == 256)
        }
    }
}
