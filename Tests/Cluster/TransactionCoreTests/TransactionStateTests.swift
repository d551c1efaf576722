// SPDX-License-Identifier: Apache-2.0

import Bytes
import Participation
import Records
import TestSupport
import Testing
import TransactionCore

@Suite("The bytes of a transactional id's fact")
struct TransactionStateTests {
    private func recode(_ bytes: [UInt8]) -> [UInt8]? {
        var reader = ByteReader(bytes)
        return (try? TransactionState(&reader))?.encoded
    }

    @Test("in the key are the same as ever, and others are refused")
    func key() throws {
        let key: [UInt8] = [1, 3, 0, 1, 0x70]
        #expect(TransactionState.key(of: Driver.id) == key)
        #expect(try TransactionState.id(inKey: key) == Driver.id)
        #expect(try TransactionState.id(inKey: [1, 1, 0, 1, 0x70]) == nil)
        for bytes: [UInt8] in [key + [0], [1, 3, 0, 1], [1, 3]] {
            #expect(throws: ByteReader.Malformed.self) { try TransactionState.id(inKey: bytes) }
        }
    }

    @Test("in the value are the same as ever, and others are refused")
    func value() throws {
        let driver = Driver()
        let producer = try driver.initialize()
        let idle = GoldenPayload("01 0000000000000065 0000 0000ea60 0000018bcfe56800 00 00 00")
        #expect(idle.mismatches(of: driver.log[Driver.id] ?? [], recode: recode) == [])
        let ticket = Hexadecimal.text(try driver.begin(producer).ticket.rawValue, digits: 16)
        driver.pass(1)
        driver.ask(driver.end(producer, .commit, raisesEpoch: true))
        let ending = GoldenPayload(
            """
            01 0000000000000065 0001 0000ea60 0000018bcfe56801 02 0000000000000065 0000 02 \(ticket) 01
            01 \(ticket) 0000000000000065 0000 0000018bcfe56800 00000002
            01 00000000000000000000000000000005 00000000 02 0001 67
            """)
        #expect(ending.mismatches(of: driver.log[Driver.id] ?? [], recode: recode) == [])
        for (index, value) in [(0, 2), (23, 4), (43, 2)] as [(Int, UInt8)] {
            var bytes = ending.bytes
            bytes[index] = value
            #expect(recode(bytes) == nil)
        }
    }
}
