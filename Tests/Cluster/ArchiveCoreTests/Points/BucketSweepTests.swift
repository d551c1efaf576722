// SPDX-License-Identifier: Apache-2.0

import ArchiveCore
import Buckets
import ClusterCore
import CommitLog
import Records
import SimulatedDisk
import Testing

@Suite("A sweep, which deletes unneeded objects from the bucket")
struct BucketSweepTests {
    private let id = ArchiveHarness.id
    private let cluster = ArchiveHarness.cluster
    private let harness: ArchiveHarness
    private let bucket: SimulatedBucket
    private let folder: ClusterFolder
    private var state = ClusterState()
    /// The archive state in each of four restore points, of which the last two are retained.
    private var archives: [ArchiveState] = []

    init() throws {
        harness = try ArchiveHarness.evicted()
        bucket = harness.bucket
        folder = ClusterFolder(of: cluster, in: bucket)
        state.apply(.server(.found(store: cluster, name: "a")))
        for number in 1...4 as ClosedRange<UInt64> {
            try harness.fill(15)
            try harness.delete(before: Offset(Int64(number) * 20))
            // Upload objects that no manifest lists, as a deposed leader does.
            _ = try harness.put(withTail: true, seed: 1000 + number)
            try harness.commit(harness.put(withTail: true))
            archives.append(try #require(harness.log.archive))
            try keep(archives[archives.count - 1], as: number)
        }
    }

    private mutating func keep(_ archive: ArchiveState, as number: UInt64, start: Offset = .zero)
        throws
    {
        var point = RestorePoint(
            of: cluster, name: PointName(number: number, random: 9), time: ArchiveHarness.now)
        point.partitions = [RestorePointRow(log: id, state: archive, term: Term(1))]
        point.partitions[0].start = start
        try point.write(to: bucket)
        state.apply(ClusterEvent(.announce(number: number)))
        state.apply(ClusterEvent(.keep(point.summary, countMax: 2)))
    }

    /// Sweeps, and returns the dependent clusters that have prevented the sweep.
    @discardableResult
    private func sweep() throws -> [StoreID] {
        var sweep = BucketSweep(of: cluster, state.remote)
        let heirs = try sweep.expirePoints(in: bucket)
        guard heirs.isEmpty else { return heirs }
        try sweep.readPoints(in: bucket)
        for log in try sweep.logs(in: bucket) {
            _ = try sweep.deleteUnreferencedObjects(of: log, in: bucket)
        }
        return []
    }

    private func keys(of archive: ArchiveState) throws -> Set<String> {
        var keys: Set<String> = []
        try LogArchive(of: id, archive, from: UncachedSource(bucket)).forEachObject {
            keys.insert(ObjectKeys.key(of: $0, $1, in: id))
        }
        return keys
    }

    @Test(
        "a bucket sweep keeps all objects of a log while a retained manifest lacks some offsets")
    mutating func hole() throws {
        try harness.fill(30)
        try harness.tier()
        for key in bucket.keys where !key.hasSuffix(".tail") { bucket[key] = nil }
        let plan = try #require(harness.log.planMending(withTail: true, now: ArchiveHarness.now))
        let mended = try #require(try harness.run(plan, for: .repair(harness.inspection())))
        #expect(harness.log.logStartOffset < harness.log.localStart)
        let logs = folder.keys.folder(of: id)
        let stored = bucket.keys.count { $0.hasPrefix(logs) }
        for number in 5...8 as ClosedRange<UInt64> {
            try keep(mended, as: number, start: number < 7 ? .zero : harness.log.localStart)
            guard number > 5 else { continue }
            try sweep()
            #expect((bucket.keys.count { $0.hasPrefix(logs) } < stored) == (number == 8))
        }
    }

    @Test(
        "a lost manifest stops the bucket sweep of its log, unless the archive has no records",
        arguments: [false, true], [false, true])
    mutating func lostManifest(hasRecords: Bool, isDamaged: Bool) throws {
        var last = archives[3]
        last.manifest.serial.term = Term(1000)
        last.manifest.random += 1
        if !hasRecords {
            last.end = last.tailEnd
            last.start = last.tailEnd.offset
        }
        let manifest = ObjectKeys.key(of: last.manifest, .manifest, in: id)
        bucket[manifest] = isDamaged ? [1] : nil
        for number in 5...6 as ClosedRange<UInt64> { try keep(last, as: number) }
        let logs = folder.keys.folder(of: id)
        let stored = bucket.keys.filter { $0.hasPrefix(logs) }
        #expect(((try? sweep()) == nil) == hasRecords)
        let expected = stored.filter { hasRecords || $0 == manifest }
        #expect(bucket.keys.filter { $0.hasPrefix(logs) } == expected)
    }

    @Test("a bucket sweep deletes expired restore points and objects, but not other programs' keys")
    func kept() throws {
        let logs = folder.keys.folder(of: id)
        let foreign = [logs + "notes.txt", logs + "1-1-1.segment", folder.keys.points + "0-0"]
        for key in foreign { bucket[key] = [1] }
        let later = bucket.keys.filter {
            folder.keys.object(at: $0, in: id).map { $0.serial > archives[2].manifest.serial }
                == true
        }
        let points = state.remote.points.map { folder.keys.point($0.name) }
        let expected = try keys(of: archives[2]).union(later + foreign + points)
        try sweep()
        #expect(Set(bucket.keys) == expected)
        #expect(try folder.points().map(\.number) == [3, 4])
        #expect(try harness.records() == harness.retained)
    }

    @Test("a bucket sweep keeps a needed object even if a stray key has the same random number")
    func strayKeys() throws {
        let needed = try keys(of: archives[2]).union(keys(of: archives[3]))
        for key in needed.sorted() {
            var stray = try #require(folder.keys.object(at: key, in: id))
            stray.serial = .init(term: .zero, sequence: 1)
            bucket[ObjectKeys.key(of: stray, .tail, in: id)] = [1]
        }
        let unrecorded = folder.keys.point(PointName(number: 5, random: 1))
        bucket[unrecorded] = [1]
        try sweep()
        #expect(needed.union([unrecorded]).isSubset(of: bucket.keys))
    }

    @Test("a bucket sweep keeps old objects if a recovery has listed them in the newest manifest")
    mutating func recovered() throws {
        var survivor = archives[0]
        let bytes = bucket[ObjectKeys.key(of: survivor.manifest, .manifest, in: id)]
        survivor.manifest.serial.term = Term(1000)
        survivor.manifest.random += 1
        bucket[ObjectKeys.key(of: survivor.manifest, .manifest, in: id)] = bytes
        try keep(survivor, as: 5)
        let needed = try keys(of: survivor).union(keys(of: archives[3]))
        try sweep()
        #expect(needed.isSubset(of: bucket.keys))
    }

    @Test("a bucket sweep deletes no log data if a restore point or a manifest cannot be read")
    func failedRead() throws {
        let needed = try keys(of: archives[2]).union(keys(of: archives[3]))
        let read = needed.filter { $0.hasSuffix(".page") || $0.hasSuffix(".manifest") }
        #expect(read.count > 2)
        for key in read.sorted() + state.remote.points.map({ folder.keys.point($0.name) }) {
            let bytes = exchange(&bucket[key], with: nil)
            #expect(throws: BucketError.self) { try sweep() }
            #expect(!bucket.takeDeleted().contains { $0.hasPrefix(folder.keys.logs) })
            bucket[key] = bytes
        }
    }

    @Test("a bucket sweep deletes no objects of a log whose archive is missing a segment")
    mutating func lostSegment() throws {
        let key = try #require(keys(of: archives[3]).sorted().last { $0.hasSuffix(".segment") })
        for twin in bucket.keys
        where twin.prefix(key.count - 25) == key.dropLast(25) && twin.hasSuffix(".segment") {
            bucket[twin] = nil
        }
        try sweep()
        #expect(!bucket.takeDeleted().contains { $0.hasPrefix(folder.keys.logs) })

        try harness.evict()
        bucket[ObjectKeys.key(of: archives[3].manifest, .manifest, in: id)] = nil
        let plan = try #require(harness.log.planMending(withTail: true, now: ArchiveHarness.now))
        let mended = try #require(try harness.run(plan, for: .repair(harness.inspection())))
        try harness.commit(mended)
        try #require(try !harness.inspection().run(bucket).segmentGaps.isEmpty)
        for number in 5...6 as ClosedRange<UInt64> { try keep(mended, as: number) }
        try sweep()
        #expect(!bucket.takeDeleted().contains { $0.hasPrefix(folder.keys.logs) })
    }

    /// Repairs the archive, sweeps, and expects that all records can still be read.
    private func expectIntactAfterRepairAndSweep() throws {
        let plan = try #require(harness.log.planMending(withTail: true, now: ArchiveHarness.now))
        try harness.commit(try #require(try harness.run(plan, for: .repair(harness.inspection()))))
        try sweep()
        #expect(bucket.takeDeleted().contains { $0.hasSuffix(".segment") })
        #expect(try harness.inspection().run(bucket).firstProblem == nil)
        #expect(try harness.records() == harness.retained)
    }

    @Test("a bucket sweep deletes no object of a manifest that was rebuilt beside duplicates")
    mutating func rebuiltManifest() throws {
        for number in 5...6 as ClosedRange<UInt64> { try keep(archives[3], as: number) }
        try harness.fill(15)
        try harness.tier()
        let manifest = try #require(harness.log.archive).manifest
        bucket[ObjectKeys.key(of: manifest, .manifest, in: id)] = nil
        try expectIntactAfterRepairAndSweep()
    }

    @Test("a bucket sweep does not delete the duplicate that has replaced a damaged object")
    mutating func substitute() throws {
        try harness.evict()
        for number in 5...6 as ClosedRange<UInt64> { try keep(archives[3], as: number) }
        let row = try #require(harness.segments().last)
        bucket[ObjectKeys.key(of: row.object, .segment, in: id)]?.removeLast()
        try expectIntactAfterRepairAndSweep()
    }

    @Test(
        "a bucket sweep deletes nothing while any cluster has marked the folder as still needed",
        arguments: [7, 8] as [UInt128])
    func heirs(heir: UInt128) throws {
        try folder.addMarker(ofDependent: StoreID(rawValue: heir))
        #expect(try sweep() == [StoreID(rawValue: heir)])
        #expect(bucket.takeDeleted().isEmpty)
        try folder.removeMarker(ofDependent: StoreID(rawValue: heir))
        #expect(try sweep().isEmpty && bucket.takeDeleted().count > 1)
    }
}
