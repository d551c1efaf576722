// SPDX-License-Identifier: Apache-2.0

import CommitLog
import RaftCore
import Records
import SimulatedDisk
import Testing

@testable import Replication

@Suite("Compacted replicas")
struct CompactionTests {
    /// Nodes whose first one leads, and whose tombstones may go as soon as all have cleaned past them.
    private func makeGroup(_ count: Int = 3, voters: Int? = nil) throws -> NodeHarness {
        let harness = NodeHarness(count)
        harness.logSettings.compaction = CompactionSettings()
        harness.logSettings.compaction?.tombstoneRetention = 0
        (harness.firstLeader, harness.votersAtFirst) = (0, voters)
        try harness.startAll()
        try #require(harness.elect() == 0)
        return harness
    }

    @Test("keep a tombstone while a member is away, which then deletes its value")
    func absentMember() throws {
        let harness = try makeGroup()
        harness.write(["key=1", "other=1"])
        harness.cut = [3]
        harness.write(["key=", "other=2"])
        try harness.compact(0)
        for _ in 0..<10 { try harness.followCleaning() }
        #expect(try harness.texts(0) == ["key=", "other=2"])
        #expect(harness.replica(0)?.membersBehindInCleaning == [harness.ids[2]])

        harness.cut = []
        harness.run(ticks: 5)
        harness.perform(.transfer(to: harness.ids[2]), at: 0)
        harness.run(ticks: 5)
        #expect(
            try harness.leader == 2 && harness.texts(2) == ["key=1", "other=1", "key=", "other=2"])
        for _ in 0..<6 { try harness.followCleaning() }
        for number in 0..<3 { #expect(try harness.texts(number) == ["other=2"]) }
    }

    /// A group that has purged the tombstone of a value, which its third disk had at an earlier time.
    private func makePurgedGroup(_ count: Int = 3) throws -> (NodeHarness, SimulatedFileSystem) {
        let harness = try makeGroup(count, voters: 3)
        harness.write(["key=1", "other=1"])
        let image = harness.disks[2].copy(seed: 1)
        harness.write(["key=", "other=2", "last=1"])
        try harness.compact(0)
        for _ in 0..<6 { try harness.followCleaning() }
        for number in 0..<3 { try #require(try harness.texts(number) == ["other=2", "last=1"]) }
        return (harness, image)
    }

    @Test(
        "stop a replica whose log ends below the horizon, also if the others have restarted",
        arguments: [true, false])
    func rolledBack(othersRestart: Bool) throws {
        let (harness, image) = try makePurgedGroup()
        harness.crash(2)
        harness.disks[2] = image
        for number in 0..<2 where othersRestart {
            harness.crash(number)
            // The journal has the horizon too.
            harness.disks[number].erase("/store/log/cleaned")
            try harness.start(number)
        }
        try harness.start(2)
        harness.run(ticks: 100)
        #expect(harness.replica(2)?.raft.hasFailed == true)
        #expect(harness.replica(2)?.log.nextOffset == Offset(2))
    }

    @Test("let a follower wait for the horizon while the leader's question is lost")
    func lostQuestion() throws {
        let (harness, image) = try makePurgedGroup()
        harness.crash(2)
        harness.disks[2] = image
        try harness.start(2)
        harness.drops = { if case .cleaning = $0.message.body { true } else { false } }
        harness.run(ticks: 100)
        #expect(harness.replica(2)?.raft.hasFailed == false)
        #expect(harness.replica(2)?.log.nextOffset == Offset(2))
    }

    @Test("let a new replica copy a purged log and keep its horizon, as far as it has come")
    func newCopy() throws {
        for restarts in [false, true] {
            let (harness, _) = try makePurgedGroup(4)
            harness.replica(0)?.raft.settings.messageEntriesMax = 1
            harness.drops = {
                restarts && $0.message.to == harness.ids[3]
                    && $0.entries.contains { $0.baseOffset == Offset(4) }
            }
            let voters = Array(harness.ids.prefix(3))
            harness.perform(.changeMembers(voters: voters, learners: [harness.ids[3]]), at: 0)
            harness.run(ticks: 30)
            harness.crash(3)
            harness.drops = { _ in false }
            try harness.start(3)
            let copy = try #require(harness.replica(3))
            #expect(copy.log.horizon == Offset(restarts ? 4 : 5))
            // The rest has no cleaned entry, so it hides no purge.
            harness.run(ticks: 30)
            #expect(try harness.texts(3) == ["other=2", "last=1"])
        }
    }

    @Test("purge only once the journal has the horizon")
    func horizonIsRecordedFirst() throws {
        let harness = try makeGroup(1)
        harness.write(["key=1", "key=", "other=1"])
        try harness.compact(0)
        harness.turn(0) { $0.tickCleaning(of: $0.sortedReplicas[0], allReplicasAreMembers: true) }
        let (node, replica) = (try #require(harness.nodes[0]), try #require(harness.replica(0)))
        let pass = try #require(
            replica.log.beginCleaning(now: node.now.wall, limits: CleaningLimits(), seed: 1))
        try pass.step()
        #expect(try node.advance(pass, of: replica) == .waiting)
        harness.settle()
        #expect(try node.advance(pass, of: replica) != .waiting)
        #expect(try harness.texts(0) == ["other=1"])
    }

    @Test("exchange clean offsets without waking a quiet group")
    func quiet() throws {
        let harness = try makeGroup()
        for number in 0..<3 { harness.replica(number)?.raft.settings.quietTicks = 4 }
        harness.write(["key=1", "key=", "other=1"])
        harness.run(ticks: 30)
        try harness.compact(0)
        for _ in 0..<6 { try harness.followCleaning() }
        for number in 0..<3 {
            #expect(try harness.texts(number) == ["other=1"])
            #expect(
                !harness.events[number].contains {
                    if case .observed(.woke) = $0 { true } else { false }
                })
        }
    }

    @Test("count no clean offset of an earlier term")
    func earlierTerm() throws {
        let harness = try makeGroup()
        harness.write(["key=1", "key=", "other=1"])
        for number in 1..<3 { try harness.compact(number) }
        harness.turn(0) { $0.tickCleaning(of: $0.sortedReplicas[0], allReplicasAreMembers: true) }
        harness.settle()
        for (from, to) in [(0, 1), (1, 0)] {
            harness.perform(.transfer(to: harness.ids[to]), at: from)
            harness.run(ticks: 5)
        }
        // The third replica may have been rebuilt meanwhile.
        harness.cut = [3]
        for _ in 0..<4 { try harness.followCleaning() }
        #expect(try harness.texts(0) == ["key=", "other=1"])
    }

    @Test("send a learner nothing before its addition is committed, and no removed value later")
    func learner() throws {
        let harness = try makeGroup(4, voters: 3)
        harness.write(["key=1", "key=", "other=1"])
        let voters = Array(harness.ids.prefix(3))
        harness.cut = [2, 3]
        harness.perform(.changeMembers(voters: voters, learners: [harness.ids[3]]), at: 0)
        harness.run(ticks: 5)
        #expect(harness.replica(3)?.log.lastIndex == .zero)

        harness.cut = [4]
        harness.run(ticks: 5)
        // The leader has the value in its cache too.
        try harness.compact(0)
        harness.cut = []
        harness.run(ticks: 10)
        #expect(try harness.texts(3) == ["key=", "other=1"])
    }

    @Test("continue inside of a skip", arguments: [true, false], [true, false])
    func insideOfSkip(hasConflict: Bool, arrivesTwice: Bool) throws {
        let harness = try makeGroup()
        harness.perform(.transfer(to: harness.ids[1]), at: 0)
        harness.run(ticks: 5)
        harness.write(["key=1", "key=2"])
        harness.cut = [3]
        harness.write(["key=3", "key=4", "key=5"])
        if hasConflict {
            // Entries of a later term, which no majority has got.
            let log = try #require(harness.replica(2)?.log)
            log.beginTerm(Term(3))
            _ = try log.appendControl(.noOp, payload: [], now: .none)
            try log.sync()
            harness.crash(2)
            try harness.start(2)
            for (from, to) in [(1, 0), (0, 1)] {
                harness.perform(.transfer(to: harness.ids[to]), at: from)
                harness.run(ticks: 5)
            }
        }
        try harness.compact(1)
        harness.cut = []
        for _ in 0..<30 {
            for number in 0..<3 { harness.tick(number) }
            for _ in 0..<5 {
                let messages = harness.network
                harness.network = []
                for message in messages + (arrivesTwice ? messages : []) {
                    harness.turn(Int(message.to) - 1) { $0.receive(message) }
                }
                for number in 0..<3 { harness.sync(number) }
            }
        }
        harness.write(["next=1"])
        harness.crash(2)
        try harness.start(2)
        harness.run(ticks: 5)
        #expect(try harness.texts(2) == ["key=1", "key=2", "key=5", "next=1"])
        #expect(try harness.replica(2)?.records().map(\.offset.rawValue) == [0, 1, 4, 5])
    }

    @Test("replace entries of a lower term inside of a skip")
    func lowerTermInsideOfSkip() throws {
        let harness = NodeHarness(3)
        harness.logSettings.compaction = CompactionSettings()
        for number in 0..<3 {
            try harness.start(number)
            let log = try #require(harness.replica(number)?.log)
            log.beginTerm(Term(1))
            let texts = number == 2 ? ["kept=1", "stale=1", "stale=2"] : ["kept=1"]
            _ = log.append(texts.map(makeBatch), now: .none)
            if number != 2 { try log.appendSkip(of: 5, term: Term(2)) }
            try log.sync()
            harness.crash(number)
            try harness.start(number)
        }
        _ = try #require(harness.elect())
        harness.write(["next=1"])
        for number in 0..<3 { #expect(try harness.texts(number) == ["kept=1", "next=1"]) }
    }

    @Test("copy 2^33 removed offsets and 2,000 terms in a few messages")
    func longHistory() throws {
        let harness = NodeHarness(3)
        harness.logSettings.compaction = CompactionSettings()
        for number in 0..<2 {
            try harness.start(number)
            let log = try #require(harness.replica(number)?.log)
            for term in 1...2000 as ClosedRange<UInt64> {
                let span = term % 400 == 0 ? Int(Int32.max) : 1000
                try log.appendSkip(of: span, term: Term(term))
            }
            try log.sync()
            harness.crash(number)
            try harness.start(number)
        }
        let leader = try #require(harness.elect())
        harness.write(["key=1", "key=2"])
        try harness.compact(leader)
        let before = harness.readCount
        try harness.start(2)
        harness.run(ticks: 10)
        #expect(harness.readCount - before <= 4)
        harness.crash(2)
        try harness.start(2)
        harness.run(ticks: 10)
        let records = try #require(try harness.replica(2)?.records())
        #expect(records.map(\.offset.rawValue) == [5 * Int64(Int32.max) + 1_995_001])
    }

    @Test("repair a damaged entry although the group falls quiet between two attempts")
    func repairInQuietGroup() throws {
        let harness = try makeGroup()
        harness.write(["key=damaged", "key=2"])
        harness.settings.quietTicks = 2
        for number in 0..<2 { harness.replica(number)?.raft.settings.quietTicks = 2 }
        let store = "/store/log/00000000000000000000.store"
        let bytes = try #require(harness.disks[2].contents(store))
        harness.crash(2)
        harness.disks[2].flipBit(
            store, at: try #require(bytes.firstRange(of: Array("damaged".utf8))).lowerBound)
        try harness.start(2)
        harness.drops = { if case .repair = $0.message.body { true } else { false } }
        harness.run(ticks: 200)
        try #require(harness.replica(2)?.log.hasDamagedEntries == true)
        harness.drops = { _ in false }
        harness.run(ticks: 300)
        #expect(harness.replica(2)?.log.hasDamagedEntries == false)
    }

    @Test(
        "repair a damaged entry in place only while the leader has it whole",
        arguments: [true, false])
    func repair(isCleaned: Bool) throws {
        let harness = try makeGroup()
        harness.write(["key=damaged", "key=2"])
        if isCleaned { try harness.compact(0) }
        let store = "/store/log/00000000000000000000.store"
        let bytes = try #require(harness.disks[2].contents(store))
        harness.crash(2)
        harness.disks[2].flipBit(
            store, at: try #require(bytes.firstRange(of: Array("damaged".utf8))).lowerBound)
        try harness.start(2)
        harness.run(ticks: 20)
        #expect(harness.replica(2)?.log.hasDamagedEntries == isCleaned)
        #expect(
            harness.events[2].contains { if case .unrepairable = $0 { true } else { false } }
                == isCleaned)
    }
}

/// A batch of one record like `key=value`; `key=` is a tombstone.
private func makeBatch(_ text: String) -> BatchBuffer {
    let parts = text.split(separator: "=").map { Array($0.utf8) }
    var builder = BatchBuilder()
    builder.append(key: parts[0], value: parts.dropFirst().first, timestamp: .none)
    return builder.finish()
}

extension Log {
    /// Appends a skip over entries of one record each.
    fileprivate func appendSkip(of span: Int, term: Term) throws {
        let skip = LogEntry(
            term: term, kind: .skip, baseOffset: nextOffset, recordCount: span,
            maxTimestamp: Timestamp(rawValue: Int64(span)), payloadChecksum: 0,
            payload: EntryBytes(copying: []))
        try append(replicated: [skip], now: .none)
    }
}

extension NodeHarness {
    /// Commits records on all replicas that can be reached.
    fileprivate func write(_ records: [String]) {
        for text in records {
            let batch = makeBatch(text)
            turn(leader ?? 0) {
                _ = try? $0.append([batch], bytes: batch.count, to: $0.sortedReplicas[0])
            }
            settle()
        }
        run(ticks: 3)
    }

    fileprivate func texts(_ number: Int) throws -> [String] {
        try (replica(number)?.records() ?? []).map { record in
            [record.key, record.value].map { String(decoding: $0 ?? [], as: UTF8.self) }.joined(
                separator: "=")
        }
    }

    /// Has a replica close its active segment and clean all that it has.
    fileprivate func compact(_ number: Int) throws {
        let replica = try #require(self.replica(number))
        try replica.log.rollIfOld(now: Timestamp(rawValue: 1 << 50))
        try replica.log.prepareCleaning(now: .none)
        try replica.log.sync()
        try runPass(number)
        try #require(replica.log.cleanOffset == replica.log.highWatermark)
    }

    /// Lets all replicas exchange their clean offsets once, and run the passes that are due.
    fileprivate func followCleaning() throws {
        for number in ids.indices {
            turn(number) { $0.tickCleaning(of: $0.sortedReplicas[0], allReplicasAreMembers: true) }
        }
        settle()
        for number in ids.indices { try runPass(number) }
    }

    private func runPass(_ number: Int) throws {
        guard let node = nodes[number], let replica = replica(number),
            let pass = replica.log.beginCleaning(
                now: node.now.wall, limits: CleaningLimits(),
                seed: UInt64(events[number].count) + replica.log.size)
        else { return }
        repeat {
            try pass.step()
        } while try [.finished, .obsolete].contains(node.advance(pass, of: replica)) == false
        turn(number)
    }
}
