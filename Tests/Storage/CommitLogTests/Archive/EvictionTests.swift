// SPDX-License-Identifier: Apache-2.0

import Disk
import Records
import SimulatedDisk
import Testing

@testable import CommitLog

@Suite("A log whose older records are in an archive")
struct EvictionTests {
    private let now = ReplicaHarness.now
    private let unlimited = Log.EvictionLimits(firstNeeded: nil, retryTime: 0)

    private func tiering(_ settings: inout LogSettings) {
        settings.segmentSizeMax = 600
        (settings.archive.mode, settings.archive.localSize) = (.uploading, 0)
    }

    /// A log with committed records in several segments.
    private func filled(seed: UInt64 = 0) throws -> ReplicaHarness {
        let harness = try ReplicaHarness(
            disk: SimulatedFileSystem(seed: seed), seed: 1, committedHint: .zero, vouched: .none,
            tiering)
        try harness.disk.syncDirectory("/")
        try harness.lead(2, 0..<14)
        try settle(harness.log)
        return harness
    }

    private func settle(_ log: Log) throws {
        log.commitAll()
        try log.sync()
    }

    /// Appends the state after an upload of the closed segments, and returns its tiered end.
    @discardableResult
    private func archive(_ log: Log) throws -> Offset {
        let plan = try #require(log.planUpload(withTail: false, now: now))
        var manifest = ObjectReference(
            serial: .init(term: log.term, sequence: log.lastIndex.rawValue), cluster: 1, random: 2)
        manifest.describe([1])
        let state = ArchiveState(
            manifest: manifest, start: plan.start, end: plan.end, tailEnd: plan.tailEnd)
        _ = try log.append(state, now: now)
        return plan.end.offset
    }

    private func evict(_ log: Log, _ limits: Log.EvictionLimits? = nil, after time: Int64 = 0)
        -> Offset
    {
        let now = Timestamp(milliseconds: now.rawValue + time)
        while let end = log.expiredLocalEnd(limits ?? unlimited, now: now) {
            log.evict(before: end)
        }
        log.checkInvariants()
        return log.localStart
    }

    @Test("evicts only after the state is committed and durable", arguments: [false, true])
    func settledState(commitsFirst: Bool) throws {
        let log = try filled().log
        #expect(evict(log) == .zero)
        let end = try archive(log)
        if commitsFirst { log.commitAll() } else { try log.sync() }
        #expect(evict(log) == .zero && !log.isArchiveSettled)
        try settle(log)
        #expect(evict(log) == end && end > .zero && log.logStartOffset == .zero)
        #expect(log.takeRemoval() == nil, "the local start is not durable")
    }

    @Test("keeps the segments that a follower lacks") func firstNeeded() throws {
        let log = try filled().log
        try archive(log)
        try settle(log)
        let third = log.closed[2].header
        var limits = Log.EvictionLimits(firstNeeded: third.baseIndex.previous, retryTime: 0)
        let second = log.closed[1].baseOffset
        #expect(evict(log, limits) == second)
        limits.firstNeeded = third.baseIndex
        #expect(evict(log, limits) == third.baseOffset)
    }

    @Test("keeps a batch while its producer may repeat it", arguments: [false, true])
    func retries(producerIsIdle: Bool) throws {
        let harness = try filled()
        let log = harness.log
        log.put(Log.batch(["a"], of: ProducerIdentity(id: 1, epoch: 0), isTransactional: false))
        let base = log.active.baseOffset
        try harness.append(15..<24)
        try settle(log)
        let end = try archive(log)
        try settle(log)
        let limits = Log.EvictionLimits(firstNeeded: nil, retryTime: 1000)
        #expect(evict(log, limits, after: 999) == base && base < end)
        if producerIsIdle { for time in [0, 1000] as [Int64] { log.ageProducers(at: time) } }
        #expect(evict(log, limits, after: producerIsIdle ? 999 : 1000) == end)
    }

    @Test("keeps both starts through a power cut at any call", arguments: [0, 2] as [Int64])
    func powerCuts(start: Int64) throws {
        var (run, isComplete) = (0, false)
        while !isComplete {
            let harness = try filled(seed: UInt64(run))
            let log = harness.log
            if start > 0 { _ = try log.appendStart(Offset(start), now: now) }
            try settle(log)
            // Each call is tried with four seeds.
            harness.disk.crashAfter(calls: 1 + run / 4)
            run += 1
            // The errors are those of the stopped disk.
            try? {
                try archive(log)
                try settle(log)
                if let end = log.expiredLocalEnd(unlimited, now: now) { log.evict(before: end) }
                try log.sync()
                try log.takeRemoval()?.run().get()
            }()
            isComplete = !harness.disk.isStopped
            harness.disk.crashAfter(calls: nil)
            harness.disk.crash()
            let again = try harness.reopened(seed: 99, committedHint: .zero, tiering).log
            for _ in 0..<2 {
                #expect(again.logStartOffset <= Offset(start), "run \(run)")
                let archived = again.snapshot.archive?.end.offset ?? again.logStartOffset
                #expect(again.localStart <= archived, "run \(run)")
                again.commitAll()
            }
            let local = again.localStart.rawValue
            #expect(again.logStartOffset == Offset(start), "run \(run)")
            #expect(try LogHarness.numbers(again.snapshot, from: local) == Array(Int(local)..<14))
            #expect(!isComplete || run > 20 && again.localStart == log.localStart && local > start)
        }
    }

    @Test("returns to the state before one that is truncated") func truncated() throws {
        let harness = try filled()
        let log = harness.log
        let end = try archive(log)
        try harness.append(14..<24)
        try settle(log)
        let (first, index) = (log.archive, log.lastIndex)
        #expect(try archive(log) > end)
        try log.sync()
        #expect(evict(log) == end)
        try log.truncate(after: index)
        try harness.lead(3, 24..<26)
        try settle(log)
        #expect(log.archive == first && log.isArchiveSettled && evict(log) == end)
        harness.disk.crash()
        let again = try harness.reopened(seed: 99, committedHint: .zero, tiering).log
        again.commitAll()
        #expect(again.archive == first && again.localStart == end && again.logStartOffset == .zero)
    }

    @Test("passes its log start and its archive to a replica that begins anew") func reset() throws
    {
        let leader = try filled().log
        let end = try archive(leader)
        _ = try leader.appendStart(Offset(2), now: now)
        try settle(leader)
        #expect(evict(leader) == end)
        let harness = try ReplicaHarness.leading(tiering)
        try harness.log.reset(
            after: leader.firstIndex.previous, term: Term(2), offset: leader.startOffset,
            configuration: [], states: leader.snapshotStates, now: now)
        harness.disk.crash()
        let log = try harness.reopened(seed: 99, committedHint: .zero, tiering).log
        #expect(log.logStartOffset == Offset(2) && log.localStart == end)
        #expect(log.archive?.manifest == leader.archive?.manifest)
        try log.append(replicated: leader.allEntries()[...], now: now)
        try settle(log)
        #expect(log.logStartOffset == Offset(2) && log.archive == leader.archive)
    }

    @Test("is not cleaned until the archived records are deleted") func cleaning() throws {
        let harness = try filled()
        let log = harness.log
        let end = try archive(log)
        log.settings.compaction = CompactionSettings()
        try harness.append(14..<24)
        func beginsCleaning() throws -> Bool {
            try settle(log)
            try log.prepareCleaning(now: now)
            try log.sync()
            return log.beginCleaning(now: now, limits: CleaningLimits(), seed: 1) != nil
        }
        #expect(try !beginsCleaning())
        _ = try log.appendStart(end, now: now)
        #expect(try beginsCleaning())
    }
}
