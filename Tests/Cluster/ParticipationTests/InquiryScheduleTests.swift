// SPDX-License-Identifier: Apache-2.0

import Participation
import Records
import Testing

@Suite("The schedule of inquiries")
struct InquiryScheduleTests {
    @Test("asks once a round about each transaction that was open in the round before")
    func rounds() {
        var schedule = InquirySchedule(interval: 100)
        let participant = Participant.partition(topic: 5, 3)
        let rounds: [(open: [UInt64], asked: [UInt64])] = [
            ([1], []), ([1, 1, 2], [1]), ([2, 3], [2]), ([1, 2], [2]),
        ]
        for round in rounds {
            let now = schedule.nextTime
            let calls = schedule.inquiries(
                about: round.open.map { (TransactionIdentity(ticket: $0), participant) }, at: now)
            #expect(
                calls == round.asked.map { .inquire(TransactionIdentity(ticket: $0), participant) })
            #expect(schedule.nextTime == now + 100)
        }
    }
}
