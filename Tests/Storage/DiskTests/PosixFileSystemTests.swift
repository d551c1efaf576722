// SPDX-License-Identifier: Apache-2.0

import Disk
import Foundation
import PosixDisk
import Testing

/// A small tmpfs, if the process may mount one.
private final class SmallDisk {
    let path: String

    init?(size: String) {
        path = "/tmp/cordwood-tmpfs-\(getpid())-\(UInt64.random(in: 0...(.max)))"
        guard mkdir(path, 0o700) == 0 else { return nil }
        guard Self.run("mount", "-t", "tmpfs", "-o", "size=\(size)", "none", path) else {
            rmdir(path)
            return nil
        }
    }

    deinit {
        _ = Self.run("umount", path)
        rmdir(path)
    }

    static let isPossible = SmallDisk(size: "64k") != nil

    /// Makes the file system read-only.
    func protect() { _ = Self.run("mount", "-o", "remount,ro", path) }

    private static func run(_ words: String...) -> Bool {
        let process = Process()
        process.executableURL = URL(fileURLWithPath: "/usr/bin/env")
        process.arguments = words
        process.standardError = nil
        do {
            try process.run()
        } catch {
            return false
        }
        process.waitUntilExit()
        return process.terminationStatus == 0
    }
}

@Suite("The machine's file system")
struct PosixFileSystemTests {
    @Test(
        "says when a disk is full and goes on when there is room",
        .enabled(if: SmallDisk.isPossible))
    func fillsDisk() throws {
        let disk = try #require(SmallDisk(size: "1m"))
        let files = PosixFileSystem()
        let first = try files.open(disk.path + "/a", .create)
        try first.write([UInt8](repeating: 1, count: 600_000), at: 0)
        let second = try files.open(disk.path + "/b", .create)
        #expect(
            reason { try second.write([UInt8](repeating: 2, count: 600_000), at: 0) } == .noSpace)
        #expect(try files.space(at: disk.path).free < 4096)
        #expect(try files.space(at: disk.path).total == 1 << 20)
        try files.remove(disk.path + "/a")
        #expect(
            reason { try second.write([UInt8](repeating: 2, count: 600_000), at: 0) } == .noSpace)
        // The removed file used its space for as long as it was open.
        withExtendedLifetime(first) {}
    }

    @Test(
        "takes a file system without a size for one that never fills",
        .enabled(if: SmallDisk.isPossible))
    func measuresEndless() throws {
        let disk = try #require(SmallDisk(size: "0"))
        #expect(try PosixFileSystem().space(at: disk.path).free == .max)
    }

    @Test(
        "tells a read-only file system from a lack of permission",
        .enabled(if: SmallDisk.isPossible))
    func namesReadOnly() throws {
        let disk = try #require(SmallDisk(size: "64k"))
        disk.protect()
        do {
            _ = try PosixFileSystem().open(disk.path + "/a", .create)
            Issue.record("a read-only file system has a new file")
        } catch {
            #expect(error.reason == .readOnly)
            #expect(error.description.contains("read-only file system"))
        }
    }

    @Test("takes names for durable where directories cannot be synced")
    func toleratesUnsyncedDirectories() throws {
        // The proc file system cannot sync directories.
        try PosixFileSystem().syncDirectory("/proc/self")
        #expect(reason { try PosixFileSystem().syncDirectory("/proc/none") } == .notFound)
    }

    @Test("makes directories behind a link to one")
    func followsDirectoryLinks() throws {
        let disk = try TestDisk(.posix)
        try disk.files.createDirectory(disk.path("real"))
        try #require(symlink(disk.path("real"), disk.path("link")) == 0)
        try disk.files.createDirectory(disk.path("link"))
        try disk.files.createDirectory(disk.path("link/below"))
        try disk.files.syncDirectory(disk.path("link"))
        #expect(try disk.files.list(disk.path("real")) == ["below"])
    }

    @Test("knows whether an open file still stands under its name")
    func knowsPlaces() throws {
        let disk = try TestDisk(.posix)
        try disk.files.createDirectory(disk.path("d"))
        let file = try disk.files.open(disk.path("d/a"), .create)
        let lock = try #require(try disk.files.lock(disk.path("d/lock")))
        #expect(file.isInPlace && lock.isInPlace)
        try disk.files.rename(disk.path("d/a"), to: disk.path("d/b"))
        #expect(file.isInPlace)
        // Rename the directory directly, which has the same effect as a volume mounted over it.
        try #require(rename(disk.path("d"), disk.path("old")) == 0)
        #expect(!file.isInPlace && !lock.isInPlace)
        try disk.files.createDirectory(disk.path("d"))
        _ = try disk.files.open(disk.path("d/b"), .create)
        #expect(!file.isInPlace)
    }

    @Test("never follows a link, and waits for no pipe")
    func refusesLinks() throws {
        let disk = try TestDisk(.posix)
        _ = try disk.files.open(disk.path("a"), .create)
        try #require(symlink(disk.path("a"), disk.path("link")) == 0)
        try #require(mkfifo(disk.path("pipe"), 0o600) == 0)
        #expect(try disk.files.status(of: disk.path("link"))?.kind == .other)
        #expect(try disk.files.status(of: disk.path("pipe"))?.kind == .other)
        #expect(reason { _ = try disk.files.open(disk.path("link"), .readWrite) } == .other)
        #expect(reason { _ = try disk.files.open(disk.path("pipe"), .read) } == .other)
        #expect(reason { _ = try disk.files.open(disk.path("pipe"), .readWrite) } == .other)
    }

    @Test("hands no descriptor on to a child process")
    func closesOnExec() throws {
        let disk = try TestDisk(.posix)
        let file = try disk.files.open(disk.path("a"), .create)
        let lock = try disk.files.lock(disk.path("b"))
        let numbers = try openNumbers(disk.directory)
        #expect(numbers.keys.sorted() == ["a", "b"])
        for (name, number) in numbers {
            #expect(fcntl(number, F_GETFD) & FD_CLOEXEC != 0, "\(name)")
        }
        withExtendedLifetime((file, lock)) {}
    }

    @Test("leaves the access time of a file that it writes and reads")
    func keepsAccessTime() throws {
        let disk = try TestDisk(.posix)
        let file = try disk.files.open(disk.path("a"), .create)
        try file.write([1], at: 0)
        let past = timeval(tv_sec: 1000, tv_usec: 0)
        try #require(utimes(disk.path("a"), [past, past]) == 0)
        #expect(try file.read(1, at: 0) == [1])
        var facts = stat()
        try #require(stat(disk.path("a"), &facts) == 0)
        #expect(facts.st_atim.tv_sec == past.tv_sec)
    }

    @Test("is denied what the system denies", .enabled(if: getuid() != 0))
    func refusesPermission() throws {
        #expect(reason { _ = try PosixFileSystem().open("/etc/shadow", .readWrite) } == .permission)
    }
}
