// SPDX-License-Identifier: Apache-2.0

import LogAPI
import Records
import Testing

@Suite("A dead letter")
struct DeadLetterTests {
    private static let mark = Record.Header(DeadLetter.groupHeader, Array("mailers".utf8))
    private let origin = Record.Header("origin", [1])
    private let retained = Offset(5)..<Offset(9)

    private func makeLetter(copy: [UInt8]? = nil, _ changes: [String: String] = [:]) -> DeadLetter?
    {
        let fields = ["topic": "mail", "partition": "2", "offset": "7", "group": "mailers"]
        let headers = fields.merging(changes) { $1 }.map {
            Record.Header("__dlq.errors.\($0.key)", Array($0.value.utf8))
        }
        return DeadLetter(
            Record(value: copy, headers: headers, timestamp: Timestamp(milliseconds: 100_000)))
    }

    private func original(at time: Int64 = 90_000) -> Record {
        Record(
            value: [7], headers: [Self.mark, origin], timestamp: Timestamp(milliseconds: time),
            offset: Offset(7))
    }

    @Test("names its original")
    func place() throws {
        let letter = try #require(makeLetter())
        #expect(letter.topic == "mail" && letter.partition == 2 && letter.offset == Offset(7))
        #expect(DeadLetter(Record(value: [1])) == nil)
    }

    @Test(
        "needs a valid position",
        arguments: [
            ["partition": "-1"], ["partition": "4294967296"], ["offset": ""], ["offset": "-1"],
            ["offset": "9223372036854775807"],
        ])
    func malformed(changes: [String: String]) { #expect(makeLetter(changes) == nil) }

    @Test("sends the original with its headers and one mark", arguments: [nil, [UInt8(7)]])
    func sendsOriginal(copy: [UInt8]?) throws {
        let sent = try makeLetter(copy: copy)?.record(original: original(), retained: retained)
        #expect(sent == Record(value: [7], headers: [origin, Self.mark]))
    }

    @Test("sends its copy if the original has expired, or another record has its offset")
    func sendsCopy() throws {
        let letter = try #require(makeLetter(copy: [8]))
        let copy = Record(value: [8], headers: [Self.mark])
        #expect(try letter.record(original: nil, retained: Offset(8)..<Offset(9)) == copy)
        #expect(try letter.record(original: original(), retained: retained) == copy)
    }

    @Test("without a copy sends neither an empty record nor a later one")
    func withoutCopy() throws {
        let letter = try #require(makeLetter())
        #expect(throws: DeadLetter.Obstacle.expired) {
            try letter.record(original: nil, retained: Offset(8)..<Offset(9))
        }
        #expect(throws: DeadLetter.Obstacle.replaced) {
            try letter.record(original: original(at: 105_001), retained: retained)
        }
        #expect(try letter.record(original: original(at: 105_000), retained: retained).value == [7])
    }

    @Test("does not bring back a record that was aborted or compacted away")
    func notCommitted() {
        #expect(throws: DeadLetter.Obstacle.notCommitted) {
            try makeLetter(copy: [7])?.record(original: nil, retained: retained)
        }
    }
}
