// SPDX-License-Identifier: Apache-2.0

import ArchiveCore
import Buckets
import CommitLog
import Records
import SimulatedDisk
import Testing

@Suite("The tail of an archive: the records after its last segment object")
struct TailReaderTests {
    /// A log that is built from the bucket alone.
    private func restored(from harness: ArchiveHarness) throws -> ArchiveHarness {
        let archive = try harness.archive()
        let copy = try ArchiveHarness(harness.bucket)
        let end = archive.state.end
        if end.index > LogIndex(1) {
            try copy.log.reset(
                after: end.index.previous, term: Term(1), offset: end.offset, configuration: [],
                now: ArchiveHarness.now)
        }
        let inventory = try harness.inspection().run(harness.bucket)
        if let flaw = inventory.firstProblem { throw BucketError(.missingObject, flaw) }
        var reader = TailReader(inventory, in: harness.bucket)
        while case let entries = try reader.next(), !entries.isEmpty {
            let neutral = entries.map {
                $0.kind == .state ? LogEntry(.noOp, term: $0.term, baseOffset: $0.baseOffset) : $0
            }
            try copy.log.append(replicated: neutral[...], now: ArchiveHarness.now)
        }
        try #require(copy.log.lastIndex.next == archive.state.tailEnd.index)
        _ = try copy.log.appendControl(
            .state, payload: archive.state.payload, now: ArchiveHarness.now)
        try copy.settle()
        return copy
    }

    @Test("records newer than the last uploaded segment can be restored, even after leader changes")
    func continued() throws {
        let bucket = SimulatedBucket()
        var (leader, follower) = (
            try ArchiveHarness(bucket, segmentSize: 1500),
            try ArchiveHarness(bucket, segmentSize: 2600)
        )
        for count in [2, 1, 9, 0, 3, 20, 1, 4, 4, 4] {
            try leader.lead()
            try leader.fill(count)
            try leader.commit(leader.put(withTail: true))
            #expect(leader.log.hasArchived(upTo: leader.log.highWatermark))
            #expect(try restored(from: leader).records() == leader.retained)
            try follower.follow(leader)
            swap(&leader, &follower)
        }
    }

    @Test(
        "a compacted log that is restored from the bucket has the latest value of each key",
        arguments: [1, 4, 15])
    func compacted(batchesPerUpload: Int) throws {
        let harness = try ArchiveHarness {
            $0.compaction = CompactionSettings()
            $0.compaction?.dirtyRatioMin = 0
        }
        let log = harness.log
        let now = ArchiveHarness.now
        func latest(_ records: [Record]) -> [Record] {
            records.filter { record in records.last { $0.key == record.key } == record }
        }
        try harness.lead()
        for round in 0..<12 as Range<UInt64> {
            for _ in 0..<batchesPerUpload {
                try harness.append(times: [1], key: UInt8(log.nextOffset.rawValue % 3), size: 300)
            }
            try harness.settle()
            try log.prepareCleaning(now: now)
            try harness.settle()
            if let pass = log.beginCleaning(now: now, limits: CleaningLimits(), seed: round) {
                for _ in 0..<1000 {
                    try pass.step()
                    if try log.advance(pass) == .finished { break }
                }
            }
            try harness.settle()
            try harness.commit(harness.put(withTail: true))
            #expect(try latest(restored(from: harness).records()) == latest(harness.retained))
        }
        #expect(try harness.records().count < harness.retained.count)
        #expect(try harness.segments().isEmpty)
    }

    @Test(
        "restoring a log fails if an object with its newest records is missing or damaged",
        arguments: UnifiedLogTests.Harm.allCases)
    func damage(harm: UnifiedLogTests.Harm) throws {
        let harness = try ArchiveHarness.evicted()
        try harness.commit(harness.put(withTail: true))
        let key = try #require(harness.bucket.keys.last { $0.hasSuffix(".tail") })
        harness.bucket[key] = harm.applied(to: try #require(harness.bucket[key]))
        #expect(#expect(throws: BucketError.self) { try restored(from: harness) }?.isLoss == true)
    }
}
