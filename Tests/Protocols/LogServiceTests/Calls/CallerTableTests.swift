// SPDX-License-Identifier: Apache-2.0

import AccessCore
import BrokerRuntime
import GRPCCore
import Testing

@testable import LogService

@Suite("Callers behind connections")
struct CallerTableTests {
    private let table = CallerTable()
    private let alice = Caller(
        principal: Principal(name: "alice", proof: .certificate), host: "10.0.0.7")

    private func metadata(of number: UInt64, for passed: Caller? = nil) -> Metadata {
        var metadata: Metadata = [CallerTable.key: "\(number)"]
        if let passed {
            metadata.addBinary(passed.passedOn(withGroups: true), forKey: Caller.passedOnKey)
        }
        return metadata
    }

    @Test("a call has the caller of its connection, until that is closed")
    func finds() {
        let number = table.add(alice)
        #expect(table.caller(of: metadata(of: number), at: "x") === alice)
        table.remove(number)
        let unknown = table.caller(of: metadata(of: number), at: "x")
        #expect(unknown.principal == .anonymous)
        #expect(unknown.host == "x")
    }

    @Test("only another server may name the caller")
    func passesOn() {
        let server = Caller(principal: Principal(name: "db", proof: .certificate), host: "10.0.0.1")
        let client = table.add(server)
        #expect(table.caller(of: metadata(of: client, for: alice), at: "x") === server)
        let peer = table.add(server, isServer: true)
        let found = table.caller(of: metadata(of: peer, for: alice), at: "x")
        #expect(found.principal == alice.principal)
        #expect(found.host == alice.host)
        // An earlier release names nobody: the call has the rights of the server's certificate.
        #expect(table.caller(of: metadata(of: peer), at: "x") === server)
    }

    @Test("the groups of a caller have these bytes, and are left out for earlier releases")
    func groups() {
        var principal = Principal(name: "a", proof: .token)
        principal.groups = ["b", "cd"]
        let caller = Caller(principal: principal, host: "h")
        #expect(
            caller.passedOn(withGroups: true) == [131, 1, 104, 0, 2, 0, 1, 98, 0, 2, 99, 100, 97])
        #expect(caller.passedOn(withGroups: false) == [3, 1, 104, 97])
        let found = Caller(passedOnIn: metadata(of: 1, for: caller))?.principal
        #expect(found == principal && found?.groups == ["b", "cd"])
    }

    @Test(
        "damaged bytes name nobody",
        arguments: [[], [1], [9, 0, 0x61], [1, 200, 0x61], [131, 0, 0, 1]] as [[UInt8]])
    func refuses(bytes: [UInt8]) {
        var metadata = Metadata()
        metadata.addBinary(bytes, forKey: Caller.passedOnKey)
        #expect(Caller(passedOnIn: metadata) == nil)
    }
}
