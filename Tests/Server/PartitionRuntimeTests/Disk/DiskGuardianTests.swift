// SPDX-License-Identifier: Apache-2.0

import Disk
import Faults
import Replication
import SimulatedDisk
import Synchronization
import Testing

@testable import PartitionRuntime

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
        let server = try TestServer(disk, isHeld: true) { $0.diskCriticalBytes = 1 << 62 }
        #expect(server.manager.disk.refusal?.code == .diskFull)
        await server.close()
    }

    private func withGuardian(
        reserveBytes: UInt64 = 100_000, _ body: (inout DiskGuardian, DiskContext) throws -> Void
    ) throws {
        var settings = StorageSettings()
        settings.diskReserveBytes = reserveBytes
        settings.diskCriticalBytes = 1_000_000
        settings.diskLowBytes = 0
        let context = DiskContext(
            try TestServer.directory(on: disk), settings: settings, clock: time.clock,
            observe: { [events] in events.add($0) })
        defer { context.close() }
        var guardian = DiskGuardian(
            fileSystem: disk, directory: "/data", settings: settings, state: state)
        guardian.check(disk: context)
        #expect(context.refusal == nil)
        try body(&guardian, context)
    }

    @Test("names the bytes that are left, and the settings that ask for more")
    func namesSettings() throws {
        try withGuardian { guardian, context in
            disk.faults.capacity = disk.usedSpace + 5000
            guardian.check(disk: context)
            let fault = try #require(context.refusal)
            #expect(fault.code == .diskFull)
            #expect(fault.message.contains("5000 bytes free"))
            #expect(fault.message.contains("require 1100000 (disk.critical and disk.reserve)"))
        }
    }

    @Test(
        "refuses until a write succeeds where no room is not a matter of bytes",
        arguments: [0, 100_000] as [UInt64])
    func triesWrites(reserveBytes: UInt64) throws {
        try withGuardian(reserveBytes: reserveBytes) { guardian, context in
            disk.faults.room = .always
            guardian.noteDiskFull(disk: context)
            let message = try #require(context.refusal).message
            #expect(message.contains("lack of space, although"))
            #expect(!message.contains("although 0 bytes"))
            for _ in 0..<100 {
                time.advance(milliseconds: 1000)
                guardian.check(disk: context)
                #expect(context.refusal != nil)
            }
            disk.faults.room = .never
            time.advance(milliseconds: 1000)
            guardian.check(disk: context)
            #expect(context.refusal == nil)
            // Each change of the state is reported once.
            #expect(events.all == ["full", "has room"])
            let reserve = try disk.status(of: "/data/reserve")
            #expect(reserve?.size == (reserveBytes > 0 ? 100_000 : nil))
        }
    }

    @Test("gives groups half of the reserve that it releases, and keeps the start reserve")
    func sharesReserve() throws {
        try withGuardian { guardian, context in
            disk.faults.capacity = disk.usedSpace
            for _ in 0..<2 { guardian.check(disk: context) }
            #expect(context.takeSpace(40_000, for: .groupFacts) == nil)
            #expect(context.takeSpace(40_000, for: .groupFacts)?.code == .diskFull)
            #expect(context.takeSpace(40_000, for: .essential) == nil)
            let startReserve = try disk.status(of: "/data/reserve.start")
            #expect(startReserve?.size == 100_000)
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
        try withGuardian { guardian, context in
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
