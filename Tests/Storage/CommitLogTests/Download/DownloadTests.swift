// SPDX-License-Identifier: Apache-2.0

import Disk
import Records
import SimulatedDisk
import TestSupport
import Testing

@testable import CommitLog

@Suite("A log that gets its evicted segments back")
struct DownloadTests {
    /// A log whose closed segments are evicted, and their content.
    private struct Evicted {
        var harness: ReplicaHarness
        var objects: [(footer: SliceFooter, first: LogPosition, entries: [LogEntry])] = []
        var entries: [LogEntry] = []
        /// The owner's record after the eviction.
        var vouched = DurableExtent.none

        var log: Log { harness.log }
    }

    private let now = ReplicaHarness.now
    private let committed = ["a", "b", "c", "d", "e", "f", "g"]

    private func tiering(_ settings: inout LogSettings) {
        settings.segmentSizeMax = 600
        (settings.archive.mode, settings.archive.localSize) = (.uploading, 0)
    }

    private func settle(_ log: Log) throws {
        log.commitAll()
        try log.sync()
        try log.takeRemoval()?.run().get()
    }

    private func append(_ plan: UploadPlan, to log: Log) throws {
        var manifest = ObjectReference(
            serial: .init(term: log.term, sequence: log.lastIndex.rawValue), cluster: 1, random: 2)
        manifest.describe([1])
        let state = ArchiveState(
            manifest: manifest, start: plan.start, end: plan.end, tailEnd: plan.tailEnd)
        _ = try log.append(state, now: now)
        try settle(log)
    }

    /// Each term has an aborted transaction that spans segments.
    private func evicted(seed: UInt64 = 0) throws -> Evicted {
        var evicted = Evicted(
            harness: try ReplicaHarness(disk: SimulatedFileSystem(seed: seed), seed: 1, tiering))
        let log = evicted.log
        try evicted.harness.disk.syncDirectory("/")
        for (term, texts) in [(2, committed[..<2]), (3, committed[2..<4])] {
            try evicted.harness.lead(UInt64(term), 0..<0)
            let transaction = TransactionIdentity(Int64(term))
            for text in texts {
                log.put("aborted", in: transaction)
                log.put(text)
            }
            log.end(transaction, .abort)
        }
        for text in committed[4...] { log.put(text) }
        try log.roll(now: now)
        try settle(log)
        let plan = try #require(log.planUpload(withTail: false, now: now))
        for slice in plan.segments {
            let entries = try log.entryReader().read(
                from: slice.first.index, through: slice.end.index.previous, bytesMax: 1 << 20)
            evicted.objects.append((try slice.verify().footer, slice.first, entries))
        }
        try append(plan, to: log)
        evicted.entries = try log.allEntries()
        log.evict(before: log.highWatermark)
        try settle(log)
        log.ageProducers(at: 0)
        log.checkpointIsDue = true
        try settle(log)
        try #require(log.closed.isEmpty && log.transactions.isEmpty && evicted.objects.count > 3)
        evicted.vouched = log.durable
        return evicted
    }

    private func fetch(for log: Log, from evicted: Evicted) throws -> SegmentDownload {
        var download = try #require(try log.beginDownload())
        let end = download.end
        let first = try #require(evicted.objects.lastIndex { $0.first.offset < end.offset })
        for object in evicted.objects[first...] where object.first < end {
            try download.begin(objectWith: object.footer, at: object.first)
            try download.add(
                Array(object.entries.prefix(end.index.distance(from: object.first.index))))
        }
        try download.finish()
        return download
    }

    private func downloadAll(for log: Log, from evicted: Evicted) throws {
        try settle(log)
        while log.hasEvictedRecords {
            let outcome = try log.install(fetch(for: log, from: evicted))
            try #require(outcome == .installed)
            log.checkInvariants()
            try settle(log)
        }
    }

    private func endArchive(of log: Log) throws {
        (log.settings.archive.mode, log.archiveEnding) = (.downloading, .due)
        let plan = try #require(log.planUpload(withTail: false, now: now))
        try #require(plan.endsArchive && !plan.needsManifest)
        try append(plan, to: log)
    }

    private func reopen(_ evicted: Evicted, vouched: DurableExtent) throws -> Log {
        evicted.harness.disk.crashAfter(calls: nil)
        evicted.harness.disk.crash()
        let log = try ReplicaHarness(
            disk: evicted.harness.disk, seed: 99, vouched: vouched, tiering
        ).log
        try log.resumeCleaning(from: .none)
        log.commitAll()
        return log
    }

    @Test("has the same entries, terms and aborted transactions as before") func same() throws {
        let evicted = try evicted()
        try downloadAll(for: evicted.log, from: evicted)
        for isReopened in [false, true] {
            let log = isReopened ? try reopen(evicted, vouched: evicted.log.durable) : evicted.log
            #expect(log.localStart == .zero && log.recovery.damages.isEmpty)
            #expect(try log.allEntries() == evicted.entries && log.visible() == committed)
            #expect(try log.snapshot.endOffset(ofTerm: Term(2)) == (Term(2), Offset(5)))
            #expect(log.snapshot.markersEnd == Offset(10))
            #expect(log.snapshot.segments.allSatisfy { !$0.isCleaned })
        }
    }

    @Test("knows the term before each downloaded segment") func termBefore() throws {
        let evicted = try evicted()
        let log = evicted.log
        while log.hasEvictedRecords, try log.install(fetch(for: log, from: evicted)) == .installed,
            log.firstIndex > LogIndex(1)
        {
            let before = log.firstIndex.previous
            let expected = evicted.entries[Int(before.rawValue) - 1].term
            #expect(try log.entryReader().term(at: before) == expected)
        }
        #expect(log.firstIndex == LogIndex(1))
    }

    @Test("loses nothing by a power cut at any call", arguments: [false, true])
    func powerCuts(journalIsOld: Bool) throws {
        var (run, isComplete) = (0, false)
        while !isComplete {
            let evicted = try evicted(seed: UInt64(run))
            // Each call is tried with two seeds.
            evicted.harness.disk.crashAfter(calls: 1 + run / 2)
            run += 1
            // The errors are those of the stopped disk.
            try? {
                try downloadAll(for: evicted.log, from: evicted)
                try endArchive(of: evicted.log)
            }()
            isComplete = !evicted.harness.disk.isStopped
            let log = try reopen(evicted, vouched: journalIsOld ? evicted.vouched : .none)
            let local = log.localStart
            #expect(log.logStartOffset == .zero && log.recovery.damages.isEmpty, "run \(run)")
            #expect(log.recovery.strayNames.isEmpty, "run \(run)")
            #expect(log.hasArchivedRecords || local == .zero, "run \(run)")
            #expect(try !log.visible(from: local.rawValue).contains("aborted"), "run \(run)")
            #expect(!isComplete || run > 100 && !log.hasArchivedRecords)
            try downloadAll(for: log, from: evicted)
            #expect(try log.allEntries().starts(with: evicted.entries), "run \(run)")
            #expect(try log.visible() == committed, "run \(run)")
        }
    }

    @Test("keeps the records after the end of its archive, in spite of an older checkpoint")
    func olderCheckpoint() throws {
        let evicted = try evicted()
        let older = evicted.harness.disk.copy(seed: 1)
        try downloadAll(for: evicted.log, from: evicted)
        try endArchive(of: evicted.log)
        evicted.harness.disk.restore(LogHarness.directory + "/checkpoint", from: older)
        let log = try reopen(evicted, vouched: evicted.vouched)
        try settle(log)
        #expect(try log.logStartOffset == .zero && log.visible() == committed)
    }

    @Test("keeps a later log start after the end of its archive") func laterStart() throws {
        let evicted = try evicted()
        try downloadAll(for: evicted.log, from: evicted)
        try endArchive(of: evicted.log)
        #expect(evicted.log.needsStartEntries)
        _ = try evicted.log.appendStart(Offset(1), now: now)
        try settle(evicted.log)
        #expect(try reopen(evicted, vouched: evicted.vouched).logStartOffset == Offset(1))
    }

    @Test("waits for a running sync, and drops a download for another start") func races() throws {
        let evicted = try evicted()
        let (log, download) = (evicted.log, try fetch(for: evicted.log, from: evicted))
        log.put("h")
        let ticket = try #require(try log.beginSync())
        #expect(try log.install(download) == .waiting)
        log.endSync(ticket, ticket.run())
        #expect(try log.install(download) == .installed)
        #expect(try log.install(download) == .obsolete)
    }

    @Test("refuses entries that do not reach its first one") func incomplete() throws {
        let evicted = try evicted()
        var download = try #require(try evicted.log.beginDownload())
        let object = try #require(evicted.objects.last)
        try download.begin(objectWith: object.footer, at: object.first)
        try download.add(object.entries.dropLast())
        #expect(throws: LogError.self) { try download.finish() }
    }

    @Test("ends its archive only with all records, and evicts nothing meanwhile") func ends() throws
    {
        let evicted = try evicted()
        let log = evicted.log
        (log.settings.archive.mode, log.archiveEnding) = (.downloading, .due)
        #expect(!log.mayEndArchive)
        try downloadAll(for: log, from: evicted)
        let archived = try #require(log.archive)
        var ended = archived
        ended.manifest.serial.sequence += 1
        ended.end = LogPosition(index: LogIndex(1), offset: .zero)
        _ = try log.append(ended, now: now)
        (log.settings.archive.mode, log.archiveEnding) = (.uploading, .none)
        log.evict(before: log.highWatermark)
        #expect(log.localStart == .zero && log.archive == archived && log.hasArchivedRecords)
        try settle(log)
        let plan = try #require(log.planUpload(withTail: false, now: now))
        #expect(!log.hasArchivedRecords && plan.segments.first?.first.offset == .zero)
    }

    @Test("marks a downloaded store in its header") func golden() throws {
        var header = StoreHeader(
            group: 7, salt: 0xabcd, baseOffset: Offset(40), baseIndex: LogIndex(11), previous: nil,
            created: now)
        header.cleaned = .init(
            size: 700, nextIndex: LogIndex(14), nextOffset: Offset(45), maxTimestamp: now)
        header.isDownloaded = true
        let files = GoldenFiles("../Golden/Files/downloads")
        #expect(
            try files.text("header", orRewrite: header.encoded) == GoldenFiles.text(header.encoded))
        #expect(try StoreHeader(checking: files.bytes("header"), group: 7) == header)
    }
}
