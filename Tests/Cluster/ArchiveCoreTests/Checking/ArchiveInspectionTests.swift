// SPDX-License-Identifier: Apache-2.0

import Buckets
import Bytes
import ClusterCore
import Records
import SimulatedDisk
import Testing

@testable import ArchiveCore
@testable import CommitLog

@Suite("Finding and replacing the lost objects of an archive")
struct ArchiveInspectionTests {
    /// A leader with 60 records in segment objects and a tail, all of which are on its disk too.
    private func uploaded(segmentSize: Int = 1024) throws -> ArchiveHarness {
        let harness = try ArchiveHarness(segmentSize: segmentSize)
        try harness.lead()
        try harness.fill(60)
        try harness.tier(evicts: false)
        try harness.commit(harness.put(withTail: true))
        return harness
    }

    private func key(_ row: Manifest.Row, _ kind: ObjectKeys.Kind = .segment) -> String {
        ObjectKeys.key(of: row.object, kind, in: ArchiveHarness.id)
    }

    private func inventory(of harness: ArchiveHarness) throws -> ArchiveInventory {
        let inventory = try harness.inspection().run(harness.bucket)
        inventory.checkInvariants()
        return inventory
    }

    /// Uploads the lost records that are still on the disk, and returns the number of uploads.
    @discardableResult
    private func mend(_ harness: ArchiveHarness, damaged: [ArchiveLoss.DamagedObject] = []) throws
        -> Int
    {
        for count in 0..<20 {
            var inspection = try harness.inspection()
            inspection.damaged = damaged
            let plan = try #require(
                harness.log.planMending(withTail: true, now: ArchiveHarness.now))
            guard let state = try harness.run(plan, for: .repair(inspection)) else { return count }
            try harness.commit(state)
        }
        Issue.record("the mending does not end")
        return 0
    }

    private func remove(_ suffixes: String..., from harness: ArchiveHarness) {
        for key in harness.bucket.keys where suffixes.contains(where: key.hasSuffix) {
            harness.bucket[key] = nil
        }
    }

    @Test("an inspection of an intact archive finds no loss") func intact() throws {
        let harness = try uploaded()
        #expect(try inventory(of: harness).firstProblem == nil)
        #expect(try mend(harness) == 0)
    }

    @Test("an inspection detects any missing archive object, and the leader uploads it again")
    func eachObject() throws {
        var needed: [String] = []
        try uploaded().archive().forEachObject {
            needed.append(ObjectKeys.key(of: $0, $1, in: ArchiveHarness.id))
        }
        #expect(Set(needed.map { $0.split(separator: ".").last }).count == 4)
        for key in needed {
            let harness = try uploaded()
            harness.bucket[key] = nil
            #expect(try inventory(of: harness).firstProblem?.contains(key) == true)
            #expect(try mend(harness) == 1)
            #expect(try inventory(of: harness).firstProblem == nil)
            try harness.evict()
            #expect(try harness.records() == harness.retained)
        }
    }

    @Test("an emptied bucket is refilled even by a new leader with different segment boundaries")
    func emptied() throws {
        let leader = try uploaded()
        let follower = try ArchiveHarness(leader.bucket, segmentSize: 700)
        try follower.follow(leader)
        try follower.lead()
        remove("", from: follower)
        #expect(try mend(follower) > 1, "an upload has at most eight segments")
        #expect(try inventory(of: follower).firstProblem == nil)
        try follower.evict()
        #expect(follower.log.localStart > Offset(50))
        #expect(try follower.records() == follower.retained)
    }

    @Test("a follower re-uploads lost records that the leader has evicted from its own disk")
    func rescued() throws {
        let leader = try uploaded()
        let follower = try ArchiveHarness(leader.bucket, segmentSize: 700)
        try follower.follow(leader)
        try leader.evict()
        let row = try leader.segments()[2]
        leader.bucket[key(row)] = nil
        #expect(try mend(leader) == 0)
        let offsets = row.first.offset..<row.end.offset
        let plan = try #require(follower.log.planRescue(of: offsets, now: ArchiveHarness.now))
        #expect(try follower.run(plan, for: .followerRepair) == nil)
        #expect(try mend(leader) == 1)
        #expect(try inventory(of: leader).firstProblem == nil)
        #expect(try leader.records() == leader.retained)
    }

    @Test("a follower can re-upload all records that precede the first open transaction")
    func beforeOpenTransaction() throws {
        let leader = try ArchiveHarness(segmentSize: 1 << 20)
        try leader.lead()
        try leader.fill(3)
        let end = leader.log.nextOffset
        try leader.appendInTransaction(sequence: 0)
        let follower = try ArchiveHarness(leader.bucket, segmentSize: 1 << 20)
        try follower.follow(leader)
        #expect(follower.log.uploadableOffsets == .zero..<end)
        let plan = try #require(follower.log.planRescue(of: .zero..<end, now: ArchiveHarness.now))
        #expect(plan.segments.map(\.end.offset) == [end])
        #expect(try follower.run(plan, for: .followerRepair) == nil)
    }

    @Test("a lost manifest and its pages are rebuilt without uploading any segment again")
    func manifests() throws {
        let harness = try ArchiveHarness.evicted()
        let rows = try harness.segments()
        remove(".manifest", ".page", from: harness)
        #expect(try inventory(of: harness).gaps == [])
        #expect(try mend(harness) == 1)
        #expect(try harness.segments() == rows)
        #expect(try harness.records() == harness.retained)
    }

    @Test("a rebuilt manifest lists copies of the parts that it takes from overlapping objects")
    func overlapping() throws {
        let leader = try ArchiveHarness()
        try leader.lead()
        try leader.fill(60)
        let deposed = try ArchiveHarness(leader.bucket, segmentSize: 1500)
        try deposed.follow(leader)
        let garbageEnd = try deposed.put(seed: 1).end
        try leader.lead()
        try leader.tier()
        leader.bucket[key(try leader.segments()[2])] = nil
        remove(".manifest", ".page", from: leader)
        let earlier = leader.bucket.keys
        #expect(try mend(leader) == 1)

        let rows = try leader.segments().filter { $0.first < garbageEnd }
        #expect(rows.count > 3 && !rows.map { key($0) }.contains(where: earlier.contains))
        #expect(try leader.records() == leader.retained)
        // The copies have exactly the entries of their rows.
        for key in earlier where key.hasSuffix(".segment") { leader.bucket[key] = nil }
        remove(".manifest", ".page", from: leader)
        let rebuilt = try inventory(of: leader).manifest.rows
        #expect(rebuilt.map(\.end).starts(with: rows.map(\.end)))
    }

    @Test(
        "a rebuilt manifest lists a copy of the intact one of two duplicates",
        arguments: [false, true], [false, true])
    func damagedDuplicate(harmsFirst: Bool, harmsFooter: Bool) throws {
        let harness = try ArchiveHarness(segmentSize: 3 << 20)
        try harness.lead()
        for _ in 0..<5 { try harness.append(times: [1], size: 900_000) }
        try harness.settle()
        _ = try harness.put(seed: 1)
        try harness.tier()
        let twins = harness.bucket.keys.filter { $0.hasSuffix(".segment") }
        try #require(twins.count == 2)
        let harmed = twins[harmsFirst ? 0 : 1]
        let size = try #require(harness.bucket[harmed]).count
        harness.bucket[harmed]?[harmsFooter ? size - 1 : 200] ^= 1
        remove(".manifest", from: harness)
        #expect(try mend(harness) == 1)
        for key in twins { harness.bucket[key] = nil }
        #expect(try harness.records() == harness.retained)
    }

    @Test(
        "an irreplaceable lost object stays in the manifest, so that an operator can put it back",
        arguments: [false, true])
    func putBack(withoutManifest: Bool) throws {
        let harness = try ArchiveHarness.evicted()
        let row = try harness.segments()[2]
        let bytes = exchange(&harness.bucket[key(row)], with: nil)
        if withoutManifest { remove(".manifest", ".page", from: harness) }
        try mend(harness)
        #expect(
            try inventory(of: harness).gaps.map(\.offsets) == [row.first.offset..<row.end.offset])
        harness.bucket[key(row)] = bytes
        try mend(harness)
        #expect(try harness.records() == harness.retained)
    }

    @Test(
        "archived objects do not expire early if a server with a slow clock rebuilds the manifest")
    func clockBehind() throws {
        let harness = try ArchiveHarness.evicted()
        remove(".manifest", ".page", from: harness)
        let inspection = ArchiveInspection(
            of: ArchiveHarness.id, try #require(harness.log.retainedArchive),
            in: [ArchiveHarness.cluster], now: Timestamp(milliseconds: 0))
        let rows = try inspection.run(harness.bucket).manifest.rows
        #expect(rows.count > 2 && rows.allSatisfy { $0.newestTime >= $0.maxTimestamp })
    }

    @Test("repairing an archive removes a lost object without records from the manifest")
    func withoutRecords() throws {
        let harness = try ArchiveHarness.evicted()
        // A new leader uploads such an object if its segment ends just one control entry later than
        // the previous leader's segment.
        var rows = try harness.segments()
        var empty = rows[2]
        empty.object.random += 1
        empty.end = LogPosition(index: empty.first.index.next, offset: empty.first.offset)
        rows.insertReplacingOverlaps(empty)
        var state = try #require(harness.log.archive)
        state.manifest.serial.sequence += 1
        var writer = ObjectWriter(
            log: ArchiveHarness.id, cluster: ArchiveHarness.cluster, serial: state.manifest.serial,
            random: SplitMix64(seed: 1))
        state.manifest = try writer.put(Manifest(rows: rows), .manifest, in: harness.bucket)
        try harness.commit(state)
        #expect(try inventory(of: harness).firstProblem != nil)
        #expect(try mend(harness) == 1)
        #expect(try inventory(of: harness).firstProblem == nil)
        #expect(try harness.records() == harness.retained)
    }

    @Test("a missing object is not reported as lost if its records are below the log start offset")
    func deleted() throws {
        let harness = try ArchiveHarness.evicted()
        let row = try harness.segments()[2]
        harness.bucket[key(row)] = nil
        try harness.delete(before: row.end.offset)
        #expect(try inventory(of: harness).firstProblem == nil)
    }

    @Test("an inspection that reads all data finds a flipped bit, and a repair replaces the object")
    func flipped() throws {
        let harness = try uploaded()
        let row = try harness.segments()[2]
        harness.bucket[key(row)]?[200] ^= 1
        #expect(try inventory(of: harness).firstProblem == nil)
        var inspection = try harness.inspection()
        var found: [ArchiveLoss.DamagedObject] = []
        var start = Offset?.some(.zero)
        var parts = 0
        while let offset = start {
            inspection.verification = .init(from: offset, sizeMax: 2000)
            let part = try inspection.run(harness.bucket)
            start = part.unverifiedStart
            found += part.damaged
            parts += 1
        }
        #expect(parts > 2 && found == [.init(random: row.object.random, block: 0)])
        #expect(try mend(harness, damaged: found) == 1)
        try harness.evict()
        #expect(try harness.records() == harness.retained)
    }

    @Test(
        "after lost objects are replaced with empty objects, consumers skip the lost offsets",
        arguments: [0, 3])
    func skipped(index: Int) throws {
        let harness = try ArchiveHarness.evicted()
        let row = try harness.segments()[index]
        harness.bucket[key(row)] = nil
        let found = try inventory(of: harness)
        try harness.commit(
            try #require(try harness.run(.keeping(found.state), for: .skipLostRecords(found))))
        let lost = row.first.offset..<row.end.offset
        #expect(try inventory(of: harness).firstProblem == nil)
        #expect(try harness.records() == harness.retained.filter { !lost.contains($0.offset) })
        let match = try harness.whole.firstRecord(
            atOrAfter: Timestamp(milliseconds: lost.lowerBound.rawValue), inflatedSizeMax: 1 << 20)
        #expect(match?.offset == lost.upperBound)
    }

    @Test(
        "the offsets of lost objects expire no earlier than their records would have",
        arguments: [(1, false), (1, true), (Int.max, true)])
    func skippedOffsetsAge(lostCount: Int, losesManifest: Bool) throws {
        let harness = try ArchiveHarness.evicted()
        for row in try harness.segments().prefix(lostCount) { harness.bucket[key(row)] = nil }
        if losesManifest { remove(".manifest", ".page", from: harness) }
        let found = try inventory(of: harness)
        try harness.commit(
            try #require(try harness.run(.keeping(found.state), for: .skipLostRecords(found))))
        // A record's timestamp equals its offset.
        harness.log.settings.retentionAge = ArchiveHarness.now.rawValue
        #expect(harness.log.expiredEnd(now: ArchiveHarness.now) == .zero)
        harness.log.settings.retentionAge = ArchiveHarness.now.rawValue - 60
        #expect(harness.log.expiredEnd(now: ArchiveHarness.now) >= found.state.end.offset)
    }

    @Test(
        "a local segment cannot be evicted if an object needed to read it from the bucket is lost",
        arguments: [".segment", ".page", ".manifest"])
    func confirmation(suffix: String) throws {
        let harness = try uploaded()
        let offsets = Offset.zero..<(try harness.segments()[1].end.offset)
        try harness.archive().requireObjects(for: offsets)
        remove(suffix, from: harness)
        #expect(
            #expect(throws: BucketError.self) {
                try harness.archive().requireObjects(for: offsets)
            }?.isLoss
                == true)
    }

    @Test(
        "an archive repair does not reuse objects whose records a rollback has discarded",
        arguments: [".manifest", ".segment"])
    func rolledBack(suffix: String) throws {
        let left = try uploaded()
        let current = try ArchiveHarness(left.bucket)
        try current.follow(left)
        for (harness, time) in [(left, Int64(1)), (current, 2)] {
            let before = Set(harness.bucket.keys)
            for _ in 0..<20 { try harness.append(times: [time]) }
            try harness.settle()
            try harness.commit(harness.put(seed: UInt64(time)))
            guard harness === current else { continue }
            try harness.evict()
            for key in harness.bucket.keys where !before.contains(key) && key.hasSuffix(suffix) {
                harness.bucket[key] = nil
            }
        }
        let found = try inventory(of: current)
        #expect(found.segmentGaps.last?.offsets.upperBound == found.state.end.offset)
        #expect(found.segmentGaps.allSatisfy { $0.offsets.upperBound > Offset(60) })
    }

    @Test(
        "an archive repair ignores objects that the original cluster uploaded after the restore")
    func otherHistory() throws {
        let source = try uploaded()
        let bucket = SimulatedBucket()
        for key in source.bucket.keys { bucket[key] = source.bucket[key] }
        let restored = try ArchiveHarness(bucket)
        try restored.follow(source)
        let inherited = Set(bucket.keys)

        try source.fill(40)
        try source.tier()
        restored.log.beginTerm(Term(2000))
        try restored.lead()
        for _ in 0..<20 { try restored.append(times: [1], size: 70) }
        try restored.settle()
        try restored.tier()
        for key in bucket.keys where !inherited.contains(key) { bucket[key] = nil }
        for key in source.bucket.keys { bucket[key] = source.bucket[key] }

        let found = try inventory(of: restored)
        #expect(found.manifest.rows.allSatisfy { inherited.contains(key($0)) })
        #expect(!found.segmentGaps.isEmpty)
    }
}
