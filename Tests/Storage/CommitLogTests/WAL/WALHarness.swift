// SPDX-License-Identifier: Apache-2.0

import Bytes
import Disk
import Records
import SimulatedDisk
import Testing

@testable import CommitLog

/// Replicas' logs with a write-ahead log on an in-memory disk, owned as a server's log thread owns them.
final class WALHarness {
    /// I/O that was begun, and runs and ends in separate steps.
    enum Work {
        case batch(WALCommit)
        case ticket(Log, SyncTicket, isFlush: Bool)
        case upkeep(WALUpkeep)
    }

    let disk: SimulatedFileSystem
    let folder: WALFolder
    var settings: WALSettings
    var logSettings = LogSettings()
    var now: Int64 = 0
    private(set) var wal: WriteAheadLog
    private(set) var logs: [String: Log] = [:]
    /// Work that has not run.
    var pending: [Work] = []
    /// The ends of work that has run.
    var endings: [() -> Void] = []
    /// Whether a manifest must exist, as the journal of votes would say.
    private(set) var isExpected = false
    private(set) var failures: [WALError] = []
    private var flushCount = 0
    private var random: SplitMix64

    init(seed: UInt64 = 1, _ change: (inout WALSettings) -> Void = { _ in }) throws {
        disk = SimulatedFileSystem(seed: seed)
        random = SplitMix64(seed: ~seed)
        folder = WALFolder("/data/wal", forLogsIn: "/data/partitions", on: disk)
        settings = WALSettings(size: WALSettings.sizes.lowerBound)
        (settings.fileSize, settings.fileCountMax, settings.recordSizeMax) = (32 << 10, 8, 2048)
        change(&settings)
        wal = WriteAheadLog(
            WALWriter(in: folder, settings: settings, parked: [], seed: random.next()))
        logSettings.commitRule = .byCaller
        logSettings.isMended = true
        try disk.createDirectory(folder.logsPath)
        try disk.syncAll(at: "/data")
    }

    /// Three logs that are acknowledged by records from now on, with two entries each.
    static func busy(
        seed: UInt64 = 1, _ change: (inout WALSettings) -> Void = { _ in }
    ) throws -> WALHarness {
        let harness = try WALHarness(seed: seed, change)
        for name in names { try harness.open(name) }
        for name in names { try harness.append(0, to: name) }
        try harness.appendToAll(1)
        try #require(!harness.wal.hasRecords)
        return harness
    }

    static let names = ["a", "b", "c"]

    // MARK: Logs

    func directory(_ name: String) -> String { "\(folder.logsPath)/\(name)" }
    func store(_ name: String) -> String { directory(name) + "/" + SegmentName.store(.zero) }
    func log(_ name: String) throws -> Log { try #require(logs[name]) }

    @discardableResult
    func open(_ name: String, vouched: DurableExtent = .none, term: Term? = nil) throws -> Log {
        try disk.createDirectory(directory(name))
        try disk.syncDirectory(folder.logsPath)
        try LogReplay.replayParked(name, in: folder)
        let log = try Log(
            directory: directory(name), group: LogHarness.group, on: disk, settings: logSettings,
            now: ReplicaHarness.now, seed: random.next(), vouched: vouched)
        log.beginTerm(term ?? Term(log.lastTerm.rawValue + 1))
        wal.attach(log)
        log.usesRecords = true
        logs[name] = log
        return log
    }

    func detach(_ name: String) { logs.removeValue(forKey: name).map(wal.detach) }

    /// Appends a batch, whose number tells it from others.
    func append(_ number: Int, to name: String, size: Int = 20) throws {
        let log = try log(name)
        let result = log.append([LogHarness.batch(number, size: size)], now: ReplicaHarness.now)
        if let failure = result.failure { throw failure }
        offer(log)
    }

    /// Appends to all logs, and does all work.
    func appendToAll(_ number: Int, size: Int = 20) throws {
        for name in logs.keys.sorted() where logs[name]?.failure == nil {
            try append(number, to: name, size: size)
        }
        settle()
    }

    /// The payload checksums of a log's entries.
    static func entries(of log: Log) throws -> [UInt32] {
        let reader = log.entryReader()
        guard reader.firstIndex <= reader.lastIndex else { return [] }
        return try reader.read(
            from: reader.firstIndex, through: reader.lastIndex, bytesMax: 1 << 30
        )
        .map(\.payloadChecksum)
    }

    func entries() throws -> [String: [UInt32]] { try logs.mapValues(Self.entries) }

    // MARK: Work

    func offer(_ log: Log) {
        if log.needsSync, !wal.offer(log, at: now) { beginTicket(log) }
    }

    @discardableResult
    func beginTicket(_ log: Log, isFlush: Bool = false) -> Bool {
        guard let ticket = try? log.beginSync() else { return false }
        pending.append(.ticket(log, ticket, isFlush: isFlush))
        if isFlush { flushCount += 1 }
        return true
    }

    /// Begins the work that is due.
    func turn() {
        if wal.needsAnnouncement { (isExpected, wal.isAnnounced) = (true, true) }
        let (batch, recorded, refused) = wal.beginBatch(at: now)
        for log in refused { beginTicket(log) }
        if let batch {
            pending.append(.batch(batch))
            recording = recorded
        }
        while let log = wal.nextFlush(at: now, running: flushCount) {
            if !beginTicket(log, isFlush: true) { wal.postponeFlush(at: now) }
        }
        if let upkeep = wal.beginUpkeep(at: now) { pending.append(.upkeep(upkeep)) }
    }

    private var recording: [Log] = []

    func run(_ index: Int = 0) {
        switch pending.remove(at: index) {
        case .batch(let batch):
            let result = batch.run()
            endings.append { [unowned self] in
                wal.endBatch(result)
                for log in recording where log.redo != nil { offer(log) }
            }
        case .ticket(let log, let ticket, let isFlush):
            let result = ticket.run()
            endings.append { [unowned self] in
                if isFlush { flushCount -= 1 }
                log.endSync(ticket, result)
                offer(log)
            }
        case .upkeep(let upkeep):
            let outcome = upkeep.run()
            endings.append { [unowned self] in
                if let failure = wal.endUpkeep(outcome, at: now) { failures.append(failure) }
            }
        }
    }

    func end(_ index: Int = 0) { endings.remove(at: index)() }

    /// Does all work that is due.
    func settle() {
        repeat {
            while !pending.isEmpty { run() }
            while !endings.isEmpty { end() }
            turn()
        } while !pending.isEmpty
    }

    func pass(_ milliseconds: Int64) {
        for _ in 0..<max(1, milliseconds / 100) {
            now += min(100, milliseconds)
            settle()
        }
    }

    // MARK: Stopping and starting

    func crash(losingCache: Bool) {
        if losingCache { disk.crash() } else { disk.crashKeepingCache() }
        disk.crashAfter(calls: nil)
        (logs, pending, endings, recording, flushCount) = ([:], [], [], [], 0)
    }

    /// Replays the write-ahead log, and begins a new one.
    func recover(acceptsLoss: Bool = false) throws {
        let recovery = try WALRecovery(folder, isExpected: isExpected)
        if let loss = recovery.loss, !acceptsLoss { throw loss }
        for replay in recovery.replays { try replay.run(acceptsLoss: acceptsLoss).get() }
        let parked = try retire()
        wal = WriteAheadLog(
            WALWriter(in: folder, settings: settings, parked: parked, seed: random.next()))
    }

    @discardableResult
    func retire() throws -> [String] {
        let parked = try folder.clear()
        isExpected = !parked.isEmpty
        if parked.isEmpty { try folder.remove() }
        return parked
    }

    /// Cuts the power, and opens all logs again.
    func restart(losingCache: Bool = true) throws {
        let names = logs.keys.sorted()
        crash(losingCache: losingCache)
        try recover()
        for name in names { try open(name) }
    }

    /// Cuts the power so that the stores lose all that was not flushed.
    func loseUnflushed() throws {
        let stores = try logs.values.map { log in
            (log.active.store.path, try #require(log.active.store.bytesOnDisk(at: 0, count: .max)))
        }
        crash(losingCache: true)
        for (path, bytes) in stores { disk.mutate(path) { $0 = bytes } }
    }

    /// Checks that all entries outlast the loss of everything that is not flushed.
    func expectKept(sourceLocation: SourceLocation = #_sourceLocation) throws {
        let before = try entries()
        try loseUnflushed()
        try recover()
        for name in before.keys.sorted() {
            #expect(try open(name).recovery.damages.isEmpty, sourceLocation: sourceLocation)
        }
        #expect(try entries() == before, sourceLocation: sourceLocation)
    }
}
