// SPDX-License-Identifier: Apache-2.0

import Disk
import Foundation
import PosixDisk
import Testing

@testable import CommitLog

/// A buffered write gives the same bytes, but makes each sync write a whole folio.
@Suite("A write-ahead log on the machine's file system")
struct WALDirectWriteTests {
    private static func withFolder<Result>(_ body: (WALFolder) throws -> Result) throws -> Result {
        let path = "/tmp/cordwood-wal-\(getpid())-\(UInt64.random(in: 0...(.max)))"
        let files = PosixFileSystem()
        try files.createDirectory(path)
        defer { try? FileManager.default.removeItem(atPath: path) }
        return try body(WALFolder(path, forLogsIn: path, on: files))
    }

    private static func allowsDirect() throws -> Bool {
        try withFolder { try $0.fill(0, size: 4096).bytesOnDisk(at: 0, count: 1) != nil }
    }

    /// The number of a file's pages that are in the page cache.
    private func cachedCount(_ file: any File) throws -> Int {
        let size = Int(try file.size())
        let descriptor = open(file.path, O_RDONLY | O_CLOEXEC)
        defer { close(descriptor) }
        let mapping = mmap(nil, size, PROT_READ, MAP_SHARED, descriptor, 0)
        try #require(mapping != MAP_FAILED)
        defer { munmap(mapping, size) }
        var pages = [UInt8](repeating: 0, count: size / Int(getpagesize()))
        try #require(mincore(mapping, size, &pages) == 0)
        return pages.count { $0 & 1 == 1 }
    }

    @Test("writes zeros and batches past the page cache", .enabled(if: try allowsDirect()))
    func bypassesCache() throws {
        try Self.withFolder { folder in
            let file = try folder.fill(0, size: 512 << 10)
            #expect(try cachedCount(file) == 0)
            for (number, size) in [1, 5000, 70_001].enumerated() {
                try WALBatch(
                    file: file, position: number * 8192, nonce: 1, sequence: UInt64(number),
                    table: [], previousTable: [], contents: [Array(repeating: 7, count: size)]
                ).run().get()
                #expect(try cachedCount(file) == 0, "after a batch of \(size) bytes")
            }
            // A buffered write would be noticed.
            try file.write([1], at: 0)
            #expect(try cachedCount(file) > 0)
        }
    }
}
