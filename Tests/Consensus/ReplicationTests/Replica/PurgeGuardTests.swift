// SPDX-License-Identifier: Apache-2.0

import RaftCore
import Records
import Testing

@testable import Replication

@Suite("The guard against purged tombstones")
struct PurgeGuardTests {
    private let first = Term(1)
    private let second = Term(2)
    private let horizon = Offset(10)

    @Test("waits for the horizon of the present leader")
    func waits() {
        var purges = PurgeGuard(hasRecords: false)
        purges.note(horizon: .zero, in: first)
        #expect(purges.verdict(onEntryAt: .zero, in: second) == .wait)
    }

    @Test("lets a log that had records at its start go on only from the horizon")
    func earlierRecords() {
        var purges = PurgeGuard(hasRecords: true)
        purges.note(horizon: horizon, in: first)
        purges.noteRecords(in: first)
        #expect(purges.verdict(onEntryAt: Offset(9), in: first) == .rebuild(horizon: horizon))
        #expect(purges.verdict(onEntryAt: horizon, in: first) == .take)
        #expect(purges.copiedHorizon == .zero)
    }

    @Test(
        "lets a new copy go on at the next leader only if the earlier one had its horizon",
        arguments: [Offset(10), Offset(5), nil], [true, false])
    func nextLeader(earlier: Offset?, recordsComeFirst: Bool) {
        var purges = PurgeGuard(hasRecords: false)
        if recordsComeFirst { purges.noteRecords(in: first) }
        if let earlier { purges.note(horizon: earlier, in: first) }
        if !recordsComeFirst { purges.noteRecords(in: first) }
        purges.noteRecords(in: second)
        purges.note(horizon: horizon, in: second)
        #expect(
            purges.verdict(onEntryAt: Offset(3), in: second)
                == (earlier == horizon ? .take : .rebuild(horizon: horizon)))
    }
}
