// SPDX-License-Identifier: Apache-2.0

import Testing

@testable import BrokerRuntime

@Suite("Tickets of forwarded calls")
struct RelayTicketsTests {
    private let tickets = RelayTickets()

    @Test("a ticket is valid once, and only for its receiver")
    func once() throws {
        let issued = tickets.issue(for: [7], from: 1, to: 2)
        let ticket = try #require(RelayTickets.Ticket(issued.encoded))
        #expect(ticket.issuer == 1)
        #expect(tickets.redeem(ticket.redemption(by: 3)) == nil)
        #expect(tickets.redeem(ticket.redemption(by: 2)) == [7])
        #expect(tickets.redeem(ticket.redemption(by: 2)) == nil)
    }

    @Test("a ticket ends with its call, and others stay")
    func revoked() {
        let ended = tickets.issue(for: [7], from: 1, to: 2)
        let running = tickets.issue(for: [8], from: 1, to: 2)
        tickets.revoke(ended)
        #expect(tickets.redeem(ended.redemption(by: 2)) == nil)
        #expect(tickets.redeem(running.redemption(by: 2)) == [8])
    }

    @Test("malformed bytes are refused", arguments: [0, 3, 19, 21])
    func malformed(count: Int) {
        let bytes = [UInt8](repeating: 0, count: count)
        #expect(RelayTickets.Ticket(bytes) == nil)
        #expect(tickets.redeem(bytes) == nil)
    }
}
