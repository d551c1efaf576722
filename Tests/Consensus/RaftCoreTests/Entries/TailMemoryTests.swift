// SPDX-License-Identifier: Apache-2.0

import Positions
import Testing

@testable import RaftCore

@Suite("The sizes of entries that a leader keeps")
struct TailMemoryTests {
    /// A leader that commits by itself, and has one learner.
    private struct Group {
        let learner = ReplicaID(node: 2)
        var raft: Raft

        init() {
            let id = ReplicaID(node: 1)
            var start = RaftStart()
            start.configuration = Configuration(voters: [id], learners: [learner])
            raft = Raft(id: id, settings: RaftSettings(), start: start, seed: 1)
            receive(.tick)
            receive(.campaign)
        }

        /// The number of entries whose sizes the leader has.
        var tailCount: Int { raft.lastIndex.next.distance(from: raft.entries.tailFirst) }

        /// Passes an input, and reports everything as stored.
        mutating func receive(_ input: Input) {
            var effects: [Effect] = []
            raft.receive(input, into: &effects)
            for case .saveHardState(_, let version) in effects {
                receive(.hardStateSaved(version: version))
            }
            raft.receive(.entriesStored(through: raft.lastIndex, epoch: raft.epoch), into: &effects)
        }

        mutating func append(_ count: Int) {
            receive(.appended(Array(repeating: EntryInfo(term: raft.term, size: 10), count: count)))
        }
    }

    @Test("reach back to a member that lags, until it has caught up")
    func laggingMember() {
        var group = Group()
        group.append(1000)
        #expect(group.raft.commit == group.raft.lastIndex)
        #expect(group.tailCount >= 1000)
        let reply = Message(
            from: group.learner, to: group.raft.id, term: group.raft.term,
            body: .appendReply(.accepted(match: group.raft.lastIndex)))
        group.receive(.message(reply))
        group.append(1)
        #expect(group.tailCount == EntryTable.tailCountMin)
        #expect(group.raft.entries.tailCountPeak < 4 * EntryTable.tailCountMin)
    }

    @Test("do not reach back to a silent member")
    func silentMember() {
        var group = Group()
        for _ in 0..<(3 * RaftSettings().electionTicks) { group.receive(.tick) }
        group.append(1000)
        #expect(group.tailCount == EntryTable.tailCountMin)
    }
}
