// SPDX-License-Identifier: Apache-2.0

import AccessCore
import Faults
import Testing

@Suite("The users")
struct UsersTests {
    @Test("have names that every client can send")
    func names() throws {
        try UserName.check("bob@example.org")
        try UserName.check("b\u{f6}b")
        for name in ["*", "", "a,b", "a=b", "a\n", String(repeating: "x", count: 250)] {
            #expect(throws: Fault.self) { try UserName.check(name) }
        }
    }

    @Test("have credentials within Kafka's limits, whose keys no log shows")
    func credentials() throws {
        let good = ScramCredential(
            mechanism: .sha256, iterations: 4096, salt: Array(repeating: 1, count: 16),
            storedKey: Array(repeating: 222, count: 32), serverKey: Array(repeating: 223, count: 32)
        )
        try good.check()
        #expect("\(good)" == "SCRAM-SHA-256 with 4096 iterations")
        var shown = ""
        dump(good, to: &shown)
        #expect(!shown.contains("222"))
        let changes: [(inout ScramCredential) -> Void] = [
            { $0.iterations = 4095 }, { $0.iterations = 16_385 }, { $0.salt = [] },
            { $0.salt = Array(repeating: 1, count: 256) }, { $0.storedKey.removeLast() },
            { $0.serverKey.append(0) }, { $0.mechanism = .sha512 },
        ]
        for change in changes {
            var credential = good
            change(&credential)
            #expect(throws: Fault.self) { try credential.check() }
        }
    }

    @Test("who administrate are named with their proof")
    func administrators() throws {
        let text = "certificate:CN=a:b,O=c, password:ops"
        let administrators = try #require(Administrators(text: text))
        #expect(administrators.text == text)
        #expect(administrators.contains(Principal(name: "CN=a:b,O=c", proof: .certificate)))
        #expect(administrators.contains(Principal(name: "ops", proof: .password)))
        #expect(!administrators.contains(Principal(name: "ops", proof: .certificate)))
        #expect(Administrators(text: "") == Administrators.none)
        for text in ["root", "certificate:", "password:,token:a", "nothing:ANONYMOUS", "User:root"]
        {
            #expect(Administrators(text: text) == nil, "\(text)")
        }
    }
}
