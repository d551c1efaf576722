// SPDX-License-Identifier: Apache-2.0

import ArchiveCore
import Buckets
import Records
import SimulatedDisk
import Testing

@testable import CommitLog

@Suite("A download from an archive")
struct DownloadTests {
    /// Downloads segments until the log has all records; returns the number of steps.
    @discardableResult
    private func download(_ harness: ArchiveHarness) throws -> Int {
        var stepCount = 0
        while let segment = try harness.log.beginDownload() {
            let download = Download(segment, of: ArchiveHarness.id, from: harness.bucket)
            while !download.isFinished {
                try download.step()
                stepCount += 1
            }
            try #require(try harness.log.install(download.segment) == .installed)
            try harness.settle()
        }
        return stepCount
    }

    @Test(
        "a replica downloads all retained records, even if its segment boundaries are different",
        arguments: [300, 1024, 1500], [0, 17] as [Int64])
    func boundaries(segmentSize: Int, start: Int64) throws {
        let leader = try ArchiveHarness()
        let follower = try ArchiveHarness(leader.bucket, segmentSize: segmentSize)
        for _ in 0..<12 {
            try leader.lead()
            try leader.fill(5)
        }
        try follower.follow(leader)
        if start > 0 { try leader.delete(before: Offset(start)) }
        try leader.tier(evicts: false)
        try follower.follow(leader)
        try follower.evict()
        try #require(follower.log.localStart > Offset(40))
        try download(follower)
        for key in leader.bucket.keys { try leader.bucket.delete(key) }
        #expect(follower.log.localStart == Offset(start))
        #expect(try follower.records() == leader.retained)
        for (record, term) in leader.history.dropFirst(Int(start)) {
            let snapshot = follower.log.snapshot
            let found = try snapshot.firstRecord(atOrAfter: record.timestamp, inflatedSizeMax: 1000)
            #expect(try found?.offset == record.offset && snapshot.term(at: record.offset) == term)
        }
    }

    @Test("a large segment object is downloaded in several steps")
    func steps() throws {
        let harness = try ArchiveHarness(segmentSize: 10 << 20)
        try harness.lead()
        for _ in 0..<12 { try harness.append(times: [0], size: 900_000) }
        try harness.settle()
        try harness.tier()
        #expect(try download(harness) == 2 && harness.log.localStart == .zero)
        let isSame = try harness.records() == harness.retained
        #expect(isSame)
    }

    @Test(
        "a download fails at a missing or damaged object, and succeeds once the object is back",
        arguments: [false, true])
    func loss(isDamaged: Bool) throws {
        let harness = try ArchiveHarness.evicted()
        let row = try harness.segments()[2]
        let key = ObjectKeys.key(of: row.object, .segment, in: ArchiveHarness.id)
        let bytes = try harness.bucket.get(key, range: 0..<(1 << 20))
        var damaged = bytes
        damaged[300] ^= 1
        try isDamaged ? harness.bucket.put(key, ObjectContent(damaged)) : harness.bucket.delete(key)
        let failure = #expect(throws: Download.Failure.self) { try download(harness) }
        guard case .bucket(let error) = failure else { throw try #require(failure) }
        #expect(error.isLoss && harness.log.localStart == row.end.offset)
        #expect(harness.log.logStartOffset == .zero)
        try harness.bucket.put(key, ObjectContent(bytes))
        try download(harness)
        #expect(try harness.log.localStart == .zero && harness.records() == harness.retained)
    }
}
