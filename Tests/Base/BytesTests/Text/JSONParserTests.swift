// SPDX-License-Identifier: Apache-2.0

import Bytes
import Testing

@Suite("Reading JSON")
struct JSONParserTests {
    @Test("keeps the order of members and the spelling of numbers")
    func spelling() throws {
        let text = #" {"b": [1.50, -0, 1E+400, 12345678901234567890], "a": "\ud83d\udc0e\/\n"} "#
        #expect(
            try JSONParser(Array(text.utf8)).document().text
                == #"{"b":[1.50,-0,1E+400,12345678901234567890],"a":"🐎/\n"}"#)
    }

    @Test(
        "refuses what is not JSON, and what exceeds its limits",
        arguments: [
            "", "01", "1.", "[1,]", #"{"a":1,}"#, #""\ud83d""#, "\"\t\"", "nul", "[[[1]]]",
            "[1,2,3,4,5]",
        ])
    func refusal(text: String) {
        #expect(throws: JSONParser.Failure.self) {
            try JSONParser(Array(text.utf8), depthMax: 2, valuesMax: 5).document()
        }
    }
}
