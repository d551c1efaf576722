// SPDX-License-Identifier: Apache-2.0

import CommitLog
import RaftCore
import Records
import Replication
import Testing

@Suite("The archive of a group's log")
struct ArchivingTests {
    private typealias Upload = (state: ArchiveState, plan: UploadPlan)

    private let harness = NodeHarness(3)
    private let leader: Int
    private var follower: Int { (leader + 1) % 3 }

    init() throws {
        harness.logSettings.segmentSizeMax = 1024
        harness.logSettings.archive.mode = .uploading
        try harness.startAll()
        leader = try #require(harness.elect())
        fill()
    }

    private func fill() {
        for number in 0..<20 {
            harness.append("r\(number)", at: leader)
            harness.settle()
        }
    }

    private func upload() throws -> Upload {
        let log = try #require(harness.replica(leader)).log
        let plan = try #require(log.planUpload(withTail: false, now: .none))
        var manifest = ObjectReference(
            serial: .init(term: log.term, sequence: log.lastIndex.rawValue), cluster: 5, random: 1)
        manifest.describe([1])
        return (
            ArchiveState(manifest: manifest, start: .zero, end: plan.end, tailEnd: plan.end), plan
        )
    }

    private func commit(_ upload: Upload, at number: Int) throws -> Bool {
        let replica = try #require(harness.replica(number))
        var isAppended = false
        harness.turn(number) { isAppended = $0.commit(upload.state, of: upload.plan, to: replica) }
        return isAppended
    }

    @Test("takes one state after each base, and only from the leader") func base() throws {
        let first = try upload()
        #expect(try !commit(first, at: follower))
        #expect(try commit(first, at: leader))
        #expect(try !commit(first, at: leader), "a state is not committed")
        harness.run(ticks: 4)
        #expect((0..<3).allSatisfy { harness.replica($0)?.log.archive == first.state })
        #expect(try !commit(first, at: leader), "the base has changed")
        #expect(try commit(upload(), at: leader))
    }

    @Test("refuses the upload of an earlier term, also from the same leader") func term() throws {
        let old = try upload()
        for (from, heir) in [(leader, follower), (follower, leader)] {
            harness.perform(.transfer(to: harness.ids[heir]), at: from)
            harness.run(ticks: 4)
            try #require(harness.leader == heir)
            #expect(try !commit(old, at: leader) && !commit(old, at: follower))
        }
        #expect(try commit(upload(), at: leader))
    }

    @Test("reaches a replica that lacks evicted entries, with the log start") func snapshot() throws
    {
        harness.crash(follower)
        fill()
        #expect(try commit(upload(), at: leader))
        harness.run(ticks: 4)
        let replica = try #require(harness.replica(leader))
        harness.turn(leader) { $0.evict(before: replica.log.highWatermark, from: replica) }
        try harness.start(follower)
        harness.run(ticks: 40)
        let log = try #require(harness.replica(follower)).log
        #expect(log.localStart > Offset(20) && log.localStart == replica.log.localStart)
        #expect(log.logStartOffset == .zero && log.archive == replica.log.archive)
    }
}
