// SPDX-License-Identifier: Apache-2.0

import CordwoodClient
import Faults
import Testing

@testable import Commands

@Suite("Times as numbers")
struct EpochTimeTests {
    @Test(
        "the size of a number tells its unit",
        arguments: [
            ("1799098300", 1_799_098_300_000), ("1799098300.25", 1_799_098_300_250),
            ("1799098300.123456789", 1_799_098_300_123), ("1799098300123", 1_799_098_300_123),
            ("1799098300123456", 1_799_098_300_123), ("1799098300123456789", 1_799_098_300_123),
            ("0", 0), ("99999999", 99_999_999), ("100000000", 100_000_000_000),
            ("99999999999", 99_999_999_999_000), ("100000000000", 100_000_000_000),
        ] as [(String, Int64)])
    func units(text: String, milliseconds: Int64) throws {
        let time = Timestamp(milliseconds: milliseconds)
        #expect(Timestamp(text: text) == time)
        #expect(try StartText("@\(text)") == .position(.timestamp(time)))
    }

    @Test(
        "other text is no time",
        arguments: [
            "", ".", "1799098300.", "1.5", "-1", "+1", "1e9", "1799098300.1.2",
            "9223372036854775808",
        ])
    func refused(text: String) { #expect(EpochTime.milliseconds(text) == nil) }

    @Test(
        "a date without separators is refused with its usual form",
        arguments: [
            ("@20270105", "@2027-01-05"), ("@202701051000", "@2027-01-05T10:00"),
            ("@20270105100030", "@2027-01-05T10:00:30"),
        ])
    func compactDate(text: String, hint: String) {
        let fault = #expect(throws: Fault.self) { try StartText(text) }
        #expect(fault?.hint == hint)
    }
}
