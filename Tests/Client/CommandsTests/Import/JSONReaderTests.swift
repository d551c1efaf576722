// SPDX-License-Identifier: Apache-2.0

import CordwoodClient
import Testing

@testable import Commands

@Suite("Records as JSON")
struct JSONReaderTests {
    private static let place = #""topic":"t","partition":2,"offset":9"#

    @Test(
        "are read as each tool prints them",
        arguments: [
            #"{"key":"k","value":"}\"","timestamp_ms":5,"partition":2,"headers":[{"name":"h","value":"1"}]}"#,
            "\u{feff}[\r\n"
                + #"{\#(place),"timestamp":"1970-01-01T00:00:00.005Z","key":"k","value":"}\"","headers":[{"name":"h","value":"1"}]}]"#,
            #"{\#(place),"tstype":"create","ts":5,"broker":1,"headers":["h","1"],"key":"k","payload":"}\""}"#,
            #"{\#(place),"ts":5,"headers":{"h":["1"]},"key":"k","payload":"}\""}"#,
            #"""
            {
              "topic": "t",
              "key": "k",
              "value": "}\"",
              "headers": [
                {
                  "key": "h",
                  "value": "1"
                }
              ],
              "timestamp": 5,
              "partition": 2,
              "offset": 9
            }
            """#,
        ])
    func tools(_ text: String) {
        var reader = JSONReader(keepsPartitions: true)
        let (records, error) = reader.readAll(Array(text.utf8))
        let expected = LineFormat.Parts(
            key: [0x6b], value: [0x7d, 0x22], headers: [.init("h", [0x31])], partition: 2,
            timestamp: Timestamp(milliseconds: 5))
        #expect(records == [expected] && error == nil)
    }

    @Test("keep the tombstones of kcat and rpk, and the binary data of kcat")
    func contents() {
        let text =
            #"{\#(Self.place),"payload":null}{\#(Self.place),"timestamp":5}"#
            + #"{\#(Self.place),"timestamp":5,"value":"\\ufffd"}{\#(Self.place),"payload":"\u0000é"#
        var reader = JSONReader()
        let records = reader.readAll(Array(text.utf8) + [0xff, 0x22, 0x7d]).records
        #expect(records.map(\.value) == [nil, nil, Array(#"\ufffd"#.utf8), [0, 0xc3, 0xa9, 0xff]])
    }

    @Test(
        "are refused at their line if they lack the record's bytes",
        arguments: [
            (#"{\#(place),"timestamp":5,"value":"a\ufffd"}"#, "rpk has replaced"),
            (#"{\#(place),"timestamp":5,"value_size":3}"#, "rpk has left out"),
            (#"{\#(place),"payload":null,"payload_error":"x"}"#, "kcat could not"),
            (#"{"schema":{},"payload":{}}"#, "it has no member"),
            (#"{"value":1,"id":2}"#, "unknown member"),
            ("% Reached end", "it is not a JSON object"),
            ("{\"value\":1\n{\"value\":2}", "the object has no closing"),
            ("{\"value\":\"a\n", "a string has no closing"),
        ])
    func refusals(_ text: String, _ reason: String) {
        var reader = JSONReader()
        let (records, error) = reader.readAll(Array("{\"value\":1}\n\n\(text)".utf8))
        #expect(records.count == 1 && reader.line == 3)
        #expect(error?.reason.prefix(reason.count) == reason[...])
    }

    @Test("are not blamed for a value that has no fields, or for being plain objects")
    func plainObjects() {
        let error = #expect(throws: BadInput.self) { try KeyField(path: "id").key(of: [0x33]) }
        #expect(error?.reason == "its value is not a JSON object")
        var reader = JSONReader()
        let hint = reader.readAll(Array(#"{"id":1,"value":3}"#.utf8)).error?.hint
        #expect(hint?.hasPrefix("To store each object as a value") == true)
    }

    @Test("are told from lines of JSON, with the option that reads them")
    func notLines() {
        let error = #expect(throws: BadInput.self) {
            try KeyField(path: "id").key(of: Array(#"[{"id":1}]"#.utf8))
        }
        #expect(error?.hint?.contains("-i json") == true)
    }

    @Test("lose the indentation of a value, but not the spaces of its strings")
    func indented() {
        var reader = JSONReader()
        let records = reader.readAll(Array("{\"value\": [\n  \"a\\\" b\\\\\", 1\n]}".utf8)).records
        #expect(records.map(\.value) == [Array(#"["a\" b\\",1]"#.utf8)])
    }

    @Test("are refused if their array is cut")
    func cutArray() {
        var reader = JSONReader()
        #expect(reader.readAll(Array(#"[{"value":1},"#.utf8)).error != nil)
    }
}
