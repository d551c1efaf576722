// SPDX-License-Identifier: Apache-2.0

import CommitLog
import RaftCore
import Records
import Replication
import TestSupport
import Testing

@Suite("The end of a group's archive")
struct ArchiveEndingTests {
    private let harness = NodeHarness(3)
    private let leader: Int
    private let values = (0..<20).map { "r\($0)" }
    private var objects: [(footer: SliceFooter, first: LogPosition, entries: [LogEntry])] = []
    private var follower: Int { (leader + 1) % 3 }
    private var other: Int { (leader + 2) % 3 }

    init() throws {
        harness.logSettings.segmentSizeMax = 1024
        harness.logSettings.archive.mode = .uploading
        try harness.startAll()
        leader = try #require(harness.elect())
    }

    private func log(_ number: Int) throws -> Log { try #require(harness.replica(number)).log }

    /// Appends the records, and archives the closed segments.
    private mutating func fill() throws {
        for value in values {
            harness.append(value, at: leader)
            harness.settle()
        }
        let reader = try log(leader).entryReader()
        for slice in try upload().segments {
            let entries = try reader.read(
                from: slice.first.index, through: slice.end.index.previous, bytesMax: 1 << 20)
            objects.append((try slice.verify().footer, slice.first, entries))
        }
    }

    /// Appends the state of the upload that is due.
    @discardableResult
    private func upload() throws -> UploadPlan {
        let replica = try #require(harness.replica(leader))
        let log = replica.log
        let plan = try #require(log.planUpload(withTail: false, now: .none))
        var manifest = ObjectReference(
            serial: .init(term: log.term, sequence: log.lastIndex.rawValue), cluster: 5, random: 1)
        manifest.describe([1])
        let state = ArchiveState(
            manifest: manifest, start: plan.start, end: plan.end, tailEnd: plan.end)
        harness.turn(leader) { #expect($0.commit(state, of: plan, to: replica)) }
        harness.run(ticks: 4)
        return plan
    }

    private func evict(at numbers: Int...) throws {
        for number in numbers {
            let replica = try #require(harness.replica(number))
            harness.turn(number) { $0.evict(before: replica.log.highWatermark, from: replica) }
            try #require(replica.log.hasEvictedRecords)
        }
        harness.run(ticks: 30)
    }

    private func download(at number: Int) throws {
        let replica = try #require(harness.replica(number))
        while var download = try replica.log.beginDownload() {
            let end = download.end
            let first = try #require(objects.lastIndex { $0.first.offset < end.offset })
            for object in objects[first...] where object.first < end {
                try download.begin(objectWith: object.footer, at: object.first)
                try download.add(
                    Array(object.entries.prefix(end.index.distance(from: object.first.index))))
            }
            try download.finish()
            try #require(try harness.nodes[number]?.install(download, in: replica) == .installed)
            harness.settle()
        }
        try #require(!replica.log.hasEvictedRecords)
    }

    private func configure(_ mode: ArchiveSettings.Mode, at numbers: [Int] = [0, 1, 2]) throws {
        harness.logSettings.archive.mode = mode
        for log in numbers.compactMap({ harness.replica($0)?.log }) {
            var settings = log.settings
            settings.archive.mode = mode
            try log.configure(settings)
        }
    }

    /// Runs rounds of questions, and retention after each.
    private func tick(rounds: Int = 6, mayAsk: Bool = true) {
        for _ in 0..<rounds {
            for number in 0..<3 {
                guard let replica = harness.replica(number) else { continue }
                harness.turn(number) { $0.tickArchiveEnding(of: replica, mayAsk: mayAsk) }
            }
            harness.run(ticks: 30)
        }
    }

    @Test("waits until all members have downloaded their records") mutating func all() throws {
        try fill()
        try evict(at: leader, follower, other)
        try configure(.downloading)
        for number in [leader, follower, other] {
            tick()
            #expect(try !log(leader).mayEndArchive && log(number).archiveEnding == .downloading)
            try download(at: number)
        }
        tick()
        #expect(try upload().endsArchive)
        for number in 0..<3 {
            harness.crash(number)
            try harness.start(number)
        }
        _ = try #require(harness.elect())
        harness.run(ticks: 30)
        for number in 0..<3 {
            #expect(try harness.values(number) == values && !log(number).hasArchivedRecords)
        }
    }

    @Test("waits until the journals have synced the downloads") mutating func journal() throws {
        try fill()
        try evict(at: follower)
        try configure(.downloading)
        tick()
        try download(at: follower)
        harness.stalled = [follower]
        tick()
        #expect(try !log(leader).mayEndArchive, "a power cut would bring back the higher start")
        harness.stalled = []
        tick()
        #expect(try log(leader).mayEndArchive)
    }

    @Test("waits for the journal also if only a vote has the higher start")
    mutating func vote() throws {
        try fill()
        // No time passes until the download has ended, so only the election writes to the journal.
        let replica = try #require(harness.replica(follower))
        harness.turn(follower) { $0.evict(before: replica.log.highWatermark, from: replica) }
        harness.settle()
        harness.perform(.transfer(to: harness.ids[other]), at: leader)
        harness.settle()
        let journal = try #require(harness.nodes[follower]).journal
        try #require(journal.record(of: harness.group)?.durable.start ?? .zero > .zero)
        try download(at: follower)
        #expect(replica.hasOutdatedStart)
        harness.stalled = [follower]
        harness.run(ticks: 30)
        #expect(replica.hasOutdatedStart, "a power cut would bring back the higher start")
        harness.stalled = []
        harness.run(ticks: 30)
        #expect(!replica.hasOutdatedStart)
        #expect(journal.record(of: harness.group)?.durable.start == .zero)
    }

    @Test("lets a follower that was down copy the downloaded entries") mutating func copy() throws {
        harness.crash(follower)
        try fill()
        try evict(at: leader, other)
        try configure(.downloading)
        // The leader then waits for the reply to a snapshot.
        harness.drops = { if case .snapshot = $0.message.body { true } else { false } }
        try harness.start(follower)
        tick()
        for number in [leader, other] { try download(at: number) }
        tick()
        #expect(try harness.values(follower) == values && log(leader).mayEndArchive)
    }

    @Test("is refused by followers that have evicted since their answer") mutating func late()
        throws
    {
        try fill()
        try configure(.downloading)
        tick()
        for number in [follower, other] {
            try configure(.uploading, at: [number])
            try log(number).archiveEnding = .none
            try evict(at: number)
        }
        #expect(try upload().endsArchive)
        harness.run(ticks: 30)
        for number in 0..<3 { #expect(try log(number).hasArchivedRecords) }
        #expect(try log(follower).archiveEnding == .downloading)
        #expect(harness.replica(other)?.hasRefusedArchiveEnd == true)
        #expect(harness.replica(other)?.lacksLeadersRecords == true)
        try download(at: follower)
        harness.run(ticks: 30)
        #expect(try !log(follower).hasArchivedRecords && harness.values(follower) == values)
        #expect(try log(other).logStartOffset == .zero && log(other).hasArchivedRecords)
    }

    @Test("deletes no record that a member still has", arguments: [false, true])
    mutating func keeps(leaderHasEvicted: Bool) throws {
        try fill()
        try evict(at: leaderHasEvicted ? leader : other, follower)
        try configure(.deleting)
        tick()
        #expect(try log(leader).logStartOffset == .zero && !log(leader).mayEndArchive)
        #expect(try log(follower).archiveEnding == .downloading)
    }

    @Test("deletes the evicted records without a member that is down, but not unasked")
    mutating func deletes() throws {
        try fill()
        harness.crash(other)
        try evict(at: leader, follower)
        let start = try log(leader).localStart
        try configure(.deleting)
        tick(mayAsk: false)
        #expect(try log(leader).logStartOffset == .zero && log(follower).archiveEnding == .none)
        tick()
        try harness.start(other)
        tick()
        for number in 0..<3 { #expect(try log(number).logStartOffset == start) }
        #expect(try harness.values(leader) == Array(values[Int(start.rawValue)...]))
    }

    @Test(
        "is prepared by notes whose bytes are the same as ever",
        arguments: [
            (
                "archive-question",
                ArchiveNote.question(localStart: Offset(70), ordersDownload: true)
            ),
            ("archive-answer", .answer(localStart: Offset(70))),
        ])
    func bytes(name: String, note: ArchiveNote) throws {
        var message = PeerMessage(
            group: harness.group,
            message: Message(
                from: harness.ids[0], to: harness.ids[1], term: Term(3), body: PeerMessage.noteBody)
        )
        message.archiveNote = note
        let golden = GoldenFiles("../Golden")
        #expect(
            try golden.text(name, orRewrite: message.encoded) == GoldenFiles.text(message.encoded))
        #expect(try PeerMessage(decoding: EntryBytes(copying: golden.bytes(name))) == message)
    }
}
