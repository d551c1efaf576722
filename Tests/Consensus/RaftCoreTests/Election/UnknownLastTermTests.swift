// SPDX-License-Identifier: Apache-2.0

import Positions
import RaftCore
import Testing

@Suite("A replica whose log is empty after retention")
struct UnknownLastTermTests {
    private let ids = (1...3).map { ReplicaID(node: $0) }

    /// Whether a replica whose log has ended at entry 4 grants a pre-vote to a candidate.
    private func grants(knowingLastTerm term: Term, toLogEndingAt index: UInt64) -> Bool {
        var start = RaftStart()
        start.hardState = HardState(term: Term(2), vote: nil)
        start.startIndex = LogIndex(4)
        start.startTerm = term
        start.lastIndex = LogIndex(4)
        start.configuration = Configuration(voters: ids)
        var raft = Raft(id: ids[0], settings: RaftSettings(), start: start, seed: 1)
        var effects: [Effect] = []
        raft.receive(.tick, into: &effects)
        for case .saveHardState(_, let version) in effects {
            raft.receive(.hardStateSaved(version: version), into: &effects)
        }
        let request = VoteRequest(
            isPreVote: true, isTransfer: false, lastIndex: LogIndex(index), lastTerm: Term(2))
        let message = Message(from: ids[1], to: ids[0], term: Term(9), body: .voteRequest(request))
        raft.receive(.message(message), into: &effects)
        let grant = Message.Body.voteReply(VoteReply(isPreVote: true, isGranted: true))
        return effects.contains {
            if case .send(let sent) = $0 { sent.body == grant } else { false }
        }
    }

    @Test("votes only for a candidate that has its last entry")
    func knownTerm() {
        #expect(grants(knowingLastTerm: Term(2), toLogEndingAt: 4))
        #expect(!grants(knowingLastTerm: Term(2), toLogEndingAt: 3))
    }

    @Test("does not vote if damage has taken the term of its last entry")
    func unknownTerm() {
        #expect(!grants(knowingLastTerm: .zero, toLogEndingAt: 3))
    }
}
