// SPDX-License-Identifier: Apache-2.0

import Bytes
import Disk
import Synchronization
import Testing

@testable import PosixDisk

@Suite("More written files than descriptors", .timeLimit(.minutes(10)))
struct EarlySyncTests {
    /// A file, and the content that it must have.
    private struct Model {
        let file: any File
        var content: [UInt8] = []
        /// `nil` once the file is removed or replaced.
        var path: String?
    }

    @Test("stay within the limit while several threads write them and nobody syncs")
    func staysWithinLimit() throws {
        let disk = try TestDisk(.posix)
        let system = PosixFileSystem(idleMax: 16, totalMax: 64)
        let files = try (0..<400).map { try system.open(disk.path("\($0)"), .create) }
        let most = Mutex(0)
        let threads = 4
        DetachedThreads.run(threads) { thread in
            for number in stride(from: thread, to: files.count, by: threads) {
                // The reads below show a failed write.
                try? files[number].write([UInt8(number % 251)], at: 0)
                most.withLock { $0 = max($0, system.openDescriptors) }
            }
        }
        #expect(most.withLock { $0 } <= 64 + threads)
        for (number, file) in files.enumerated() {
            #expect(try file.read(2, at: 0) == [UInt8(number % 251)])
        }
    }

    @Test("keep their content through writes, syncs, renames and removals", arguments: 1...4)
    func followsModel(seed: Int) throws {
        let disk = try TestDisk(.posix)
        let system = PosixFileSystem(idleMax: 2, totalMax: 8)
        var random = SplitMix64(seed: UInt64(seed))
        func makeModel(_ name: String) throws -> Model {
            Model(file: try system.open(disk.path(name), .create), path: disk.path(name))
        }
        var models = try (0..<30).map { try makeModel("first-\($0)") }
        for step in 0..<400 {
            let index = Int(random.next() % 30)
            let model = models[index]
            switch (random.next() % 16, model.path) {
            case (0, let path?):
                try system.remove(path)
                models[index].path = nil
            case (1, let path?):
                let other = (index + 1) % models.count
                let target = models[other].path ?? disk.path("renamed-\(step)")
                try system.rename(path, to: target)
                models[other].path = nil
                models[index].path = target
            case (2, _): try model.file.sync()
            case (3...6, nil), (7, _): models[index] = try makeModel("new-\(step)")
            default:
                let byte = UInt8(truncatingIfNeeded: step)
                try model.file.write([byte], at: UInt64(model.content.count))
                models[index].content.append(byte)
            }
            let checked = models[Int(random.next() % 30)]
            #expect(try checked.file.read(400, at: 0) == checked.content, "step \(step)")
            if checked.path != nil { #expect(checked.file.isInPlace, "step \(step)") }
        }
    }

    @Test("keep the descriptor of a released file until its early sync has ended")
    func outlastsFile() throws {
        let disk = try TestDisk(.posix)
        let budget = DescriptorBudget(idleMax: 1, totalMax: 100)
        let owner = DescriptorOwner(budget: budget, syncer: EarlySyncer(budget, writtenMax: 100))
        var file: PosixFile? = try PosixFile(disk.path("a"), .create, owner, staysOpen: false)
        try file?.write([1], at: 0)
        var chosen = budget.beginEarlySync()
        #expect(budget.beginEarlySync()?.value == nil)
        file = nil
        #expect(try openNumbers(disk.directory)["a"] == chosen?.value)
        #expect(chosen?.value != nil)
        chosen = nil
        #expect(try openNumbers(disk.directory).isEmpty)
    }

    @Test("count an early sync once, and not after a further write")
    func countsOnce() throws {
        let descriptor = Descriptor("a", .create, staysOpen: false, isVanishing: false)
        descriptor.state.withLock { $0.earlySync = .done }
        #expect(descriptor.takeEarlySync())
        #expect(!descriptor.takeEarlySync())
        descriptor.state.withLock { $0.earlySync = .done }
        _ = descriptor.countWrite()
        #expect(!descriptor.takeEarlySync())
    }
}
