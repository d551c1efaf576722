// SPDX-License-Identifier: Apache-2.0

import Disk
import Foundation
import PosixDisk
import Synchronization
import Testing

/// An ext4 volume that is larger than its device: writes beyond the device succeed, and fail at the
/// sync.
private final class OvercommittedDisk {
    let path: String
    private let root: String
    private var device = ""

    init?() {
        root = "/tmp/cordwood-device-\(getpid())-\(UInt64.random(in: 0...(.max)))"
        path = root + "/files"
        let image = root + "/memory/image"
        guard getuid() == 0, mkdir(root, 0o700) == 0 else { return nil }
        mkdir(path, 0o700)
        mkdir(root + "/memory", 0o700)
        guard Self.run("mount", "-t", "tmpfs", "-o", "size=16m", "none", root + "/memory") != nil,
            Self.run("truncate", "-s", "128M", image) != nil,
            let device = Self.run("losetup", "--find", "--show", image)
        else { return nil }
        self.device = device
        guard
            Self.run(
                "mkfs.ext4", "-q", "-O", "^has_journal", "-E", "lazy_itable_init=1", device) != nil,
            Self.run("mount", device, path) != nil
        else { return nil }
    }

    deinit {
        // A thread that is ending, or a process that another test starts, may have a file open.
        _ = Self.run("umount", "--lazy", path)
        if !device.isEmpty { _ = Self.run("losetup", "--detach", device) }
        _ = Self.run("umount", "--lazy", root + "/memory")
        rmdir(root + "/memory")
        rmdir(path)
        rmdir(root)
    }

    static let isPossible = OvercommittedDisk() != nil

    /// The output of a command; `nil` if it fails.
    private static func run(_ words: String...) -> String? {
        let process = Process()
        process.executableURL = URL(fileURLWithPath: "/usr/bin/env")
        process.arguments = words
        let output = Pipe()
        process.standardOutput = output
        process.standardError = nil
        do {
            try process.run()
        } catch {
            return nil
        }
        let text = output.fileHandleForReading.readDataToEndOfFile()
        process.waitUntilExit()
        guard process.terminationStatus == 0 else { return nil }
        return String(decoding: text, as: UTF8.self).trimmingCharacters(in: .whitespacesAndNewlines)
    }
}

@Suite(
    "A device that fails writes",
    .enabled(if: OvercommittedDisk.isPossible, "needs root, a loop device and mkfs.ext4"))
struct FailingDeviceTests {
    @Test("fails all overlapping syncs of a file, although the kernel reports to only one")
    func overlappingSyncs() throws {
        let disk = try #require(OvercommittedDisk())
        let file = try PosixFileSystem(descriptorLimit: 1).open(disk.path + "/failing", .create)
        let piece = [UInt8](repeating: 7, count: 1 << 20)
        for number in 0..<32 { try file.write(piece, at: UInt64(number) << 20) }
        let ended = DispatchSemaphore(value: 0)
        let successes = Mutex(0)
        for _ in 0..<8 {
            Thread.detachNewThread {
                if (try? file.sync()) != nil { successes.withLock { $0 += 1 } }
                ended.signal()
            }
        }
        for _ in 0..<8 { ended.wait() }
        #expect(successes.withLock { $0 } == 0)
    }

    @Test("reports the failure of an early sync to the owner, after the descriptor was closed")
    func failsEarly() throws {
        let disk = try #require(OvercommittedDisk())
        let system = PosixFileSystem(idleMax: 1, totalMax: 1)
        let failing = try system.open(disk.path + "/failing", .create)
        let piece = [UInt8](repeating: 7, count: 1 << 20)
        let other = try system.open(disk.path + "/other", .create)
        for number in 0..<32 { try failing.write(piece, at: UInt64(number) << 20) }
        // The device may be too full for this write; the sync of the first file precedes it.
        try? other.write([1], at: 0)
        while try openNumbers(disk.path)["failing"] != nil {
            _ = try system.open(disk.path + "/other", .read)
        }
        #expect(reason { try failing.sync() } != nil)
        #expect(reason { try failing.sync() } != nil)
    }

    @Test("leaves each file to its own sync after a failed sync of the whole file system")
    func leavesFilesToThemselves() throws {
        let disk = try #require(OvercommittedDisk())
        let system = PosixFileSystem(descriptorLimit: 1)
        try system.syncAll(at: disk.path)
        let sound = try system.open(disk.path + "/sound", .create)
        let failing = try system.open(disk.path + "/failing", .create)
        try sound.write([1, 2, 3], at: 0)
        try sound.sync()
        let piece = [UInt8](repeating: 7, count: 1 << 20)
        for number in 0..<32 { try failing.write(piece, at: UInt64(number) << 20) }
        try sound.write([4], at: 3)
        #expect(throws: FileError.self) { try system.syncAll(at: disk.path) }
        // The kernel reports each failure once per descriptor, so this call succeeds.
        try system.syncAll(at: disk.path)
        try sound.sync()
        #expect(throws: FileError.self) { try failing.sync() }
        #expect(throws: FileError.self) { try failing.sync() }
        try sound.write([5], at: 4)
        try sound.sync()
    }
}
