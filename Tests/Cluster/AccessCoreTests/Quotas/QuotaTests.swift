// SPDX-License-Identifier: Apache-2.0

import AccessCore
import Faults
import TestSupport
import Testing

@Suite("Quotas of clients")
struct QuotaTests {
    private static let subjects = [
        QuotaSubject(user: "u", clientID: "c"), QuotaSubject(user: "u", clientID: "*"),
        QuotaSubject(user: "u"), QuotaSubject(user: "*", clientID: "c"),
        QuotaSubject(user: "*", clientID: "*"), QuotaSubject(user: "*"),
        QuotaSubject(clientID: "c"), QuotaSubject(clientID: "*"),
    ]

    @Test("the quota that names the client best counts", arguments: subjects.indices)
    func precedence(first: Int) {
        let quotas = Self.subjects[first...].enumerated().map { number, subject in
            ClientQuota(subject, .producedBytes, limit: UInt64(number + 1))
        }
        var random = TestSeed.generator(UInt64(first))
        let table = QuotaTable(quotas.shuffled(using: &random))
        let found = table.find(.producedBytes, user: "u", clientID: "c")
        #expect(found?.limit == 1)
        let subject = Self.subjects[first]
        #expect(found?.sharers.user == (subject.user == nil ? nil : "u"))
        #expect(found?.sharers.clientID == (subject.clientID == nil ? nil : "c"))
        #expect(table.find(.consumedBytes, user: "u", clientID: "c") == nil)
    }

    @Test("names that do not fit count for nobody")
    func others() {
        let table = QuotaTable([
            ClientQuota(QuotaSubject(user: "u", clientID: "c"), .producedBytes, limit: 1),
            ClientQuota(QuotaSubject(address: "10.0.0.1"), .connections, limit: 2),
        ])
        #expect(table.find(.producedBytes, user: "u", clientID: "d") == nil)
        #expect(table.find(.producedBytes, user: "v", clientID: "c") == nil)
        #expect(table.find(connectionsFrom: "10.0.0.1")?.limit == 2)
        #expect(table.find(connectionsFrom: "10.0.0.2") == nil)
        #expect(QuotaTable().isEmpty)
    }

    @Test("an address has its quota however it is spelled")
    func spellings() {
        let table = QuotaTable([
            ClientQuota(QuotaSubject(address: "2001:DB8:0:0:0:0:0:1"), .connections, limit: 1),
            ClientQuota(QuotaSubject(address: "10.0.0.1"), .connections, limit: 2),
        ])
        #expect(table.find(connectionsFrom: "2001:db8::1")?.limit == 1)
        #expect(table.find(connectionsFrom: "::ffff:10.0.0.1")?.limit == 2)
    }

    @Test("a quota that could never apply is refused")
    func checks() throws {
        let user = QuotaSubject(user: "u")
        let address = QuotaSubject(address: "::1")
        try ClientQuota(user, .consumedBytes, limit: 1).check()
        try ClientQuota(address, .connections, limit: ClientQuota.limitMax).check()
        try ClientQuota(QuotaSubject(address: "*"), .connections, limit: 1).check()
        let refused = [
            ClientQuota(user, .consumedBytes, limit: 0),
            ClientQuota(user, .consumedBytes, limit: ClientQuota.limitMax + 1),
            ClientQuota(user, .connections, limit: 1),
            ClientQuota(address, .consumedBytes, limit: 1),
            ClientQuota(QuotaSubject(), .consumedBytes, limit: 1),
            ClientQuota(QuotaSubject(user: ""), .consumedBytes, limit: 1),
            ClientQuota(QuotaSubject(user: "a\nb"), .consumedBytes, limit: 1),
            ClientQuota(
                QuotaSubject(clientID: String(repeating: "c", count: 250)), .consumedBytes, limit: 1
            ),
            ClientQuota(QuotaSubject(user: "u", address: "::1"), .connections, limit: 1),
            ClientQuota(QuotaSubject(address: "10.0.0.0/8"), .connections, limit: 1),
            ClientQuota(QuotaSubject(address: "somewhere"), .connections, limit: 1),
        ]
        for quota in refused { #expect(throws: Fault.self, "\(quota)") { try quota.check() } }
    }

    @Test("ten seconds of the limit come at once, and more has to wait")
    func allowance() {
        var allowance = Allowance()
        #expect(allowance.isWhole(at: 0))
        #expect(allowance.take(10_000, limit: 1000, at: 0) == 0)
        #expect(allowance.take(1000, limit: 1000, at: 0) == 1000)
        #expect(allowance.take(0, limit: 1000, at: 400) == 600)
        #expect(allowance.take(1000, limit: 1000, at: 1000) == 1000)
        #expect(allowance.take(0, limit: 1000, at: 2000) == 0)
        #expect(!allowance.isWhole(at: 11_999))
        #expect(allowance.isWhole(at: 12_000))
        for _ in 0..<2 {
            #expect(
                allowance.take(.max, limit: 1, at: 22_000) == Allowance.waitMillisecondsMax)
        }
    }

    @Test("a client that waits as told keeps to its quota in the long run")
    func longRun() {
        var random = TestSeed.generator()
        let limit: UInt64 = 1_000_000
        for _ in 0..<50 {
            var allowance = Allowance()
            var (now, total): (Int64, UInt64) = (0, 0)
            while now < 600_000 {
                let amount = UInt64.random(in: 1...3_000_000, using: &random)
                total += amount
                now += allowance.take(amount, limit: limit, at: now)
                now += .random(in: 0...5, using: &random)
            }
            // Ten seconds come at once.
            #expect(total <= limit * UInt64(now / 1000 + 11), "\(total) bytes in \(now) ms")
            #expect(total >= limit * 590)
        }
    }
}
