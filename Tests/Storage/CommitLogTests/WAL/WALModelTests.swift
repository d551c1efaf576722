// SPDX-License-Identifier: Apache-2.0

import Bytes
import Disk
import Foundation
import Records
import SimulatedDisk
import TestSupport
import Testing

@testable import CommitLog

/// Random calls, faults and crashes; after each start every log must have its durable entries, and no
/// others than it had.
private final class WALModel {
    struct Mismatch: Error, CustomStringConvertible { let description: String }

    /// The entries of a log from an index on, of which the first ones are durable.
    struct Content {
        var first = LogIndex(1)
        var entries: [UInt32] = []
        var durableCount = 0
    }

    private let harness: WALHarness
    private var random: SplitMix64
    /// For each log its content, and before it that of a truncation or reset that has failed.
    private var contents: [String: [Content]] = [:]
    private var counter = 0
    private let hasFaults: Bool
    private(set) var trace: [String] = []
    private(set) var replayedCount = 0

    init(seed: UInt64) throws {
        var random = SplitMix64(seed: seed)
        harness = try WALHarness(seed: seed) { settings in
            settings.fileSize = [16 << 10, 32 << 10].randomElement(using: &random)!
            settings.fileCountMax = [2, 3, 8].randomElement(using: &random)!
            settings.flushMilliseconds = [300, 20_000].randomElement(using: &random)!
            settings.ageMilliseconds = [1500, 600_000].randomElement(using: &random)!
        }
        harness.logSettings.segmentSizeMax = [2048, 1 << 20].randomElement(using: &random)!
        hasFaults = Bool.random(using: &random)
        self.random = random
        for name in ["a", "b", "c", "d"] { contents[name] = [Content()] }
        try start()
    }

    private func pick(_ range: Range<Int>) -> Int { Int.random(in: range, using: &random) }

    func run(steps: Int) throws {
        for _ in 0..<steps {
            try step()
            for (name, log) in harness.logs where log.failure == nil {
                let count = Int(log.syncedIndex.next.rawValue - log.firstIndex.rawValue)
                contents[name]![0].durableCount = count
            }
            if harness.disk.isStopped { try crash() }
        }
        try crash()
    }

    private func step() throws {
        let name = contents.keys.sorted()[pick(0..<contents.count)]
        switch pick(0..<1000) {
        case ..<330: try append(to: name)
        case ..<480: harness.turn()
        case ..<680: if !harness.pending.isEmpty { harness.run(pick(0..<harness.pending.count)) }
        case ..<880: if !harness.endings.isEmpty { harness.end(pick(0..<harness.endings.count)) }
        case ..<910: harness.settle()
        case ..<940: harness.now += [1, 20, 150].randomElement(using: &random)!
        case ..<955: truncate(name)
        case ..<958: reset(name)
        case ..<975: try reopen(name)
        case ..<977: try replace(name)
        case ..<987: planFault()
        case ..<992: harness.disk.faults = FaultPlan()
        case ..<996: harness.disk.crashAfter(calls: pick(1..<12))
        case ..<999: try crash()
        default: try stop()
        }
    }

    private func append(to name: String) throws {
        guard let log = harness.logs[name], log.failure == nil else { return }
        counter += 1
        // Equal sizes make an old frame fit the place of a new one.
        let batch = LogHarness.batch(counter, size: [20, 20, 20, 600, 2500][pick(0..<5)])
        let before = log.lastIndex
        let result = log.append([batch], now: ReplicaHarness.now)
        trace.append("append to \(name): \(log.lastIndex) \(result.failure.map { "\($0)" } ?? "")")
        // A write that has failed may be in the file all the same.
        if log.lastIndex > before || log.failure != nil {
            contents[name]![0].entries.append(LogEntry(appended: batch).payloadChecksum)
        }
        harness.offer(log)
    }

    /// Runs a call after which a log has another content, or either if it fails.
    private func change(_ name: String, to content: Content, by call: (Log) throws -> Void) {
        guard let log = harness.logs[name], log.failure == nil else { return }
        do {
            try call(log)
            contents[name] = [content]
            harness.offer(log)
        } catch {
            if log.failure != nil { contents[name]!.append(content) }
        }
    }

    private func truncate(_ name: String) {
        var content = contents[name]![0]
        guard !content.entries.isEmpty, harness.logs[name]?.failure == nil,
            harness.logs[name] != nil
        else { return }
        let kept = max(0, content.entries.count - pick(1..<6))
        trace.append("truncate \(name) to \(kept)")
        contents[name]![0].durableCount = min(kept, content.durableCount)
        content.entries.removeSubrange(kept...)
        content.durableCount = kept
        change(name, to: content) { log in
            let term = log.term
            try log.truncate(after: content.first.advanced(by: kept).previous)
            log.beginTerm(term)
        }
    }

    private func reset(_ name: String) {
        guard let last = harness.logs[name]?.lastIndex else { return }
        trace.append("reset \(name)")
        change(name, to: Content(first: last.advanced(by: 2))) { log in
            // The new store has the name of the first one.
            try log.reset(
                after: last.next, term: log.term, offset: log.highWatermark, configuration: [1],
                now: ReplicaHarness.now)
        }
    }

    private func planFault() {
        guard hasFaults else { return }
        var plan = FaultPlan()
        plan.pathPart = ["/wal/", ".store", ".store", ""][pick(0..<4)]
        switch pick(0..<6) {
        case 0: plan.write = .onCall(pick(1..<6))
        case 1: plan.capacity = harness.disk.usedSpace + UInt64(pick(0..<3000))
        case 2: plan.names = .onCall(pick(1..<4))
        default: plan.sync = .onCall(pick(1..<4))
        }
        plan.readsDirectly = pick(0..<4) > 0
        trace.append("faults: \(plan.pathPart) \(plan.sync) \(plan.write) \(plan.names)")
        harness.disk.faults = plan
    }

    /// Opens a failed log again while the others go on.
    private func reopen(_ name: String) throws {
        if let log = harness.logs[name] {
            guard log.failure != nil, !log.ticketIsOut else { return }
            trace.append("detach \(name)")
            harness.detach(name)
        }
        guard !harness.wal.holdsRecords(ofLogIn: harness.directory(name)) else { return }
        trace.append("reopen \(name)")
        try openAndCheck(name)
    }

    /// Deletes a log, and begins another one.
    private func replace(_ name: String) throws {
        guard harness.logs[name]?.ticketIsOut == false else { return }
        trace.append("delete \(name)")
        harness.detach(name)
        contents[name] = nil
        // A fault may leave some files.
        for file in (try? harness.disk.list(harness.directory(name))) ?? [] {
            try? harness.disk.remove(harness.directory(name) + "/" + file)
        }
        try? harness.disk.removeDirectory(harness.directory(name))
        counter += 1
        contents["log\(counter)"] = [Content()]
    }

    private func stop() throws {
        trace.append("stop")
        harness.wal.isClosing = true
        harness.settle()
        if !harness.wal.hasRecords { _ = try? harness.retire() }
        for log in harness.logs.values.sorted(by: { $0.directory < $1.directory }) {
            harness.wal.detach(log)
            try? log.close()
        }
        try crash()
    }

    private func crash() throws {
        repeat {
            let losesCache = Bool.random(using: &random)
            trace.append(losesCache ? "power cut" : "kill")
            harness.crash(losingCache: losesCache)
            harness.disk.faults = FaultPlan()
            if pick(0..<3) == 0 { harness.disk.crashAfter(calls: pick(1..<25)) }
            if pick(0..<4) == 0 { planFault() }
        } while try !start() || harness.disk.isStopped
    }

    @discardableResult
    private func start() throws -> Bool {
        do {
            replayedCount += try WALRecovery(harness.folder, isExpected: false).recordCount
            try harness.recover()
        } catch let error as WALError {
            guard case .file = error else { throw error }
            return false
        } catch is FileError {
            return false
        }
        for name in contents.keys.sorted() { try openAndCheck(name) }
        return true
    }

    private func openAndCheck(_ name: String) throws {
        let log: Log
        do {
            log = try harness.open(name)
        } catch WALError.damaged(let path, let reason) {
            throw Mismatch(description: "\(path) \(reason)")
        } catch {
            guard harness.disk.isStopped || hasFaults else { throw error }
            return
        }
        guard log.recovery.damages.isEmpty else {
            throw Mismatch(description: "\(name): \(log.recovery.damages)")
        }
        guard !harness.disk.isStopped else { return harness.detach(name) }
        let found = try WALHarness.entries(of: log)
        let isExpected = contents[name]!.contains {
            $0.first == log.firstIndex && $0.entries.starts(with: found)
                && found.count >= $0.durableCount
        }
        guard isExpected else {
            throw Mismatch(description: "\(name) has \(found), not \(contents[name]!)")
        }
        contents[name] = [Content(first: log.firstIndex, entries: found, durableCount: found.count)]
    }
}

@Suite("Logs with a write-ahead log beside lists of entries")
struct WALModelTests {
    @Test("keep their durable entries, and get no others, through any faults and crashes")
    func histories() throws {
        // `SEED=n SEEDS=1` repeats one history.
        let count = ProcessInfo.processInfo.environment["SEEDS"].flatMap(Int.init) ?? 30
        var replayedCount = 0
        for seed in (0..<UInt64(count)).map({ TestSeed.first + $0 }) {
            let model = try WALModel(seed: seed)
            do {
                try model.run(steps: 1200)
            } catch {
                let trace = model.trace.suffix(40).joined(separator: "\n")
                Issue.record("SEED=\(seed): \(error)\n\(trace)")
                return
            }
            replayedCount += model.replayedCount
        }
        #expect(replayedCount >= count - 1, "the histories make no use of the write-ahead log")
    }
}
