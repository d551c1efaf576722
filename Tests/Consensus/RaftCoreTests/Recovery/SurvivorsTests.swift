// SPDX-License-Identifier: Apache-2.0

import Positions
import RaftCore
import Testing

@Suite("The replicas that are left of a group")
struct SurvivorsTests {
    private static func id(_ node: UInt64) -> ReplicaID { ReplicaID(node: node) }

    private static func survivor(
        _ node: UInt64, last index: UInt64, term: UInt64 = 1, voters: [UInt64],
        outgoing: [UInt64] = [], learners: [UInt64] = []
    ) -> Survivor {
        Survivor(
            id: id(node), lastIndex: LogIndex(index), lastTerm: Term(term), term: Term(term),
            configuration: Configuration(
                voters: voters.map(id), outgoing: outgoing.map(id), learners: learners.map(id)))
    }

    @Test("elect a leader by themselves as long as they are a majority")
    func majority() {
        let first = Self.survivor(1, last: 5, voters: [1, 2, 3])
        let second = Self.survivor(2, last: 9, voters: [1, 2, 3])
        #expect(Survivors.outlook(of: [first, second]) == .election)
        #expect(Survivors.outlook(of: [first]) == .restoration(first.id))
        #expect(Survivors.outlook(of: []) == .loss)
    }

    @Test("are restored from the newest log: the latest term counts before the length")
    func newest() {
        let voters: [UInt64] = [1, 2, 3, 4, 5]
        let long = Self.survivor(1, last: 90, term: 2, voters: voters)
        let late = Self.survivor(2, last: 50, term: 3, voters: voters)
        #expect(Survivors.outlook(of: [long, late]) == .restoration(late.id))
        #expect(Survivors.outlook(of: [late, long]) == .restoration(late.id))
    }

    @Test("are restored from a learner if the only voter is lost")
    func learner() {
        let learner = Self.survivor(2, last: 5, voters: [1], learners: [2])
        #expect(Survivors.outlook(of: [learner]) == .restoration(learner.id))
    }

    @Test("need both majorities while members change")
    func joint() {
        // 4 and 5 may have committed entries that 3 has never seen: 1 and 2 refuse it their votes.
        let old = Self.survivor(3, last: 5, voters: [1, 2, 3])
        let joint = [1, 2].map {
            Self.survivor($0, last: 6, voters: [3, 4, 5], outgoing: [1, 2, 3])
        }
        #expect(Survivors.outlook(of: joint + [old]) == .restoration(joint[1].id))
    }

    @Test("go on by themselves under a leader whose removal is not committed yet")
    func leaving() {
        var leader = Self.survivor(4, last: 7, voters: [2])
        let heir = Self.survivor(2, last: 6, voters: [2], outgoing: [4])
        leader.isLeaving = true
        #expect(Survivors.outlook(of: [leader, heir]) == .election)
        #expect(Survivors.outlook(of: [leader]) == .restoration(leader.id))
    }

    @Test("cannot be restored while the newest log is damaged")
    func damage() {
        var newest = Self.survivor(1, last: 9, voters: [1, 2, 3, 4, 5])
        newest.canLead = false
        let other = Self.survivor(2, last: 8, voters: [1, 2, 3, 4, 5])
        #expect(Survivors.outlook(of: [newest, other]) == .damage(newest.id))
        // An equal log without damage will do.
        let equal = Self.survivor(2, last: 9, voters: [1, 2, 3, 4, 5])
        #expect(Survivors.outlook(of: [newest, equal]) == .restoration(equal.id))
    }

    @Test("are not restored beside failed voters that could elect a leader after a restart")
    func failedVoters() {
        var first = Self.survivor(1, last: 9, voters: [1])
        let second = Self.survivor(2, last: 9, voters: [1])
        (first.canLead, first.votes) = (false, false)
        #expect(Survivors.outlook(of: [first, second]) == .damage(first.id))
        var three = (1...3).map { Self.survivor($0, last: 9, voters: [1, 2, 3]) }
        for index in 0..<2 { (three[index].canLead, three[index].votes) = (false, false) }
        #expect(Survivors.outlook(of: three) == .damage(three[0].id))
        three.remove(at: 1)
        #expect(Survivors.outlook(of: three) == .restoration(three[1].id))
    }

    @Test("begin a term far above all that are known")
    func term() {
        let survivor = Self.survivor(1, last: 9, term: 7, voters: [1, 2, 3])
        #expect(Survivors.nextTerm(after: [survivor]) >= Term(100))
        #expect(Survivors.nextTerm(after: [survivor], known: Term(5000)) > Term(5100))
        #expect(Survivors.nextTerm(after: [survivor], known: .max) < .max)
    }
}
