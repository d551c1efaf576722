// SPDX-License-Identifier: Apache-2.0

import Faults
import Foundation
import LogAPI
import Testing

@testable import Admin

@Suite("Base64 in requests")
struct Base64CheckTests {
    private func parse(_ body: String) throws(Fault) -> Cordwood_V1_ProduceRequest {
        try RequestFields.message(Cordwood_V1_ProduceRequest.self, of: [], body: Array(body.utf8))
    }

    @Test(
        "is refused unless an encoder could have written it",
        arguments: [
            "hello world", "hello", "order-7", "aGk= ", "aG k=", "aGl=", "aA=", "+_8=", "aGk=aGk=",
            "é",
        ])
    func invalid(text: String) {
        let fault = #expect(throws: Fault.self) {
            try parse(#"{"records":[{"value":"\#(text)"}]}"#)
        }
        #expect(fault?.message.hasPrefix("records[0].value is not base64") == true)
    }

    @Test(
        "is checked in every field of bytes, under both of its names",
        arguments: [
            (#"{"encodedBatch":"a b c d"}"#, "encodedBatch"),
            (#"{"encoded_batch":"a b c d"}"#, "encoded_batch"),
            (#"{"records":[{},{"k\u0065y":"a b c d"}]}"#, "records[1].key"),
            (#"{"records":[{"headers":[{"value":"a b c d"}]}]}"#, "records[0].headers[0].value"),
        ])
    func fields(body: String, path: String) {
        let fault = #expect(throws: Fault.self) { try parse(body) }
        #expect(fault?.message.hasPrefix(path + " is not base64") == true)
    }

    @Test(
        "may be URL-safe and lack its padding, as in all JSON of protobuf",
        arguments: ["+/8=", "+/8", "-_8=", "-_8"])
    func spellings(text: String) throws {
        let request = try parse(#"{"records":[{"value":"\#(text)"}]}"#)
        #expect(request.records[0].value == Data([0xfb, 0xff]))
    }

    @Test("may be empty or null, and other texts are not checked")
    func valid() throws {
        let request = try parse(
            #"{"records":[{"key":"","value":"+/8=","headers":[{"name":"a b","value":null}]}]}"#)
        #expect(request.records[0].hasKey && request.records[0].value == Data([0xfb, 0xff]))
    }
}
