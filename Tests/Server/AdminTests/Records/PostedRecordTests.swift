// SPDX-License-Identifier: Apache-2.0

import Bytes
import Faults
import LogAPI
import Records
import Testing

@testable import Admin

@Suite("Records as text and JSON")
struct PostedRecordTests {
    private func parse(_ body: String, as encoding: ContentEncoding = .text) throws(Fault)
        -> [Record]
    {
        try PostedRecord.parse(Array(body.utf8), as: encoding).map(\.record)
    }

    @Test(
        "a value is stored in its encoding",
        arguments: [
            (ContentEncoding.text, #""test""#, "test"), (.json, #""test""#, #""test""#),
            (.base64, #""aGk=""#, "hi"), (.text, #""""#, ""),
            (
                .text, #"{"b": 1.50, "a": [9007199254740993]}"#,
                #"{"b":1.50,"a":[9007199254740993]}"#
            ),
        ])
    func values(encoding: ContentEncoding, value: String, stored: String) throws {
        #expect(
            try parse(#"{"value":\#(value)}"#, as: encoding) == [Record(value: Array(stored.utf8))])
    }

    @Test("a body is a record, an array, or an object with an array")
    func shapes() throws {
        let json = #"{"key":"k","value":null,"headers":{"a":"b"},"timestamp_ms":5}"#
        let record = Record(
            key: [0x6b], value: nil, headers: [.init("a", [0x62])],
            timestamp: Timestamp(milliseconds: 5))
        for body in [json, "[\(json)]", #"{"records":[\#(json)]}"#] {
            #expect(try parse(body, as: .json) == [record])
        }
    }

    @Test(
        "a mistake is named",
        arguments: [
            ("hello", "cannot be read as JSON"), ("[]", "has no records"),
            ("[1]", "must be an object"),
            (#"{"key":"k"}"#, "has no value"), (#"{"value":1,"vaule":1}"#, "vaule"),
            (#"{"value":1,"value":2}"#, "twice"), (#"{"value":1,"value_text":""}"#, "has both"),
            (#"{"value_base64":"hello world"}"#, "value_base64 is not base64"),
            (#"{"value":1,"partition":-1}"#, "partition must be"),
            (#"{"value":1,"timestamp_ms":1.5}"#, "timestamp_ms must be"),
            (#"{"value":1,"headers":[{"value":""}]}"#, "has no name"),
            (#"{"records":[{"value":1}],"partition":1}"#, "partition"),
        ])
    func mistakes(body: String, message: String) {
        let fault = #expect(throws: Fault.self) { try parse(body) }
        #expect(fault?.message.contains(message) == true)
    }

    @Test("a record that was read can be produced unchanged", arguments: ContentEncoding.allCases)
    func roundTrip(encoding: ContentEncoding) throws {
        let texts = ["", "null", "a\n\"é\"", #""a""#, #"{"a":1.0}"#, "\u{0}\u{1}"]
        let contents: [[UInt8]?] = [nil, [0xff]] + texts.map { Array($0.utf8) }
        let records = contents.map { Record(key: $0, value: $0, headers: [.init("h", $0)]) }
        var response = Cordwood_V1_ConsumeResponse()
        response.records = records.map { Cordwood_V1_Record($0) }
        let read = try #require(
            JSONParser(encoding.text(of: response)).document()["records"]?.asArray)
        let posted = read.map { json in
            let members = json.asObject?.filter { $0.name != "offset" } ?? []
            return JSON.object(
                json["key"] == nil && members.count == 1
                    ? members + [.init("value", .null)] : members)
        }
        #expect(try parse(JSON.array(posted).text, as: encoding) == records)
    }
}
