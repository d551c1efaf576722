// SPDX-License-Identifier: Apache-2.0

import LogAPI
import Records
import SwiftProtobuf
import Testing

@testable import Admin

@Suite("The filter of a search")
struct RecordFilterTests {
    private func matches(
        _ value: String, at path: String, _ text: String, _ comparison: TextPattern.Comparison
    ) -> Bool {
        RecordFilter(scope: .json, name: path, pattern: TextPattern(text, comparison))
            .matches(Record(Cordwood_V1_Record()), decodedKey: nil, decodedValue: Array(value.utf8))
    }

    @Test("a pattern finds exactly the texts that contain it")
    func patterns() {
        let words = (1..<128).map { String(String($0, radix: 2).dropFirst()) }
        for word in words where !word.isEmpty {
            let pattern = TextPattern(word, .contains)
            let wrong = words.filter {
                pattern.matches(Array($0.utf8)) != ($0.firstRange(of: word) != nil)
            }
            #expect(wrong.isEmpty, "\(word)")
        }
    }

    @Test("contains ignores case, and equals does not")
    func cases() {
        #expect(TextPattern("Order", .contains).matches([0xff] + Array("an ORDER".utf8)))
        #expect(TextPattern("ärger", .contains).matches(Array("viel ÄRGER".utf8)))
        #expect(!TextPattern("{", .contains).matches(Array("[".utf8)))
        #expect(!TextPattern("Order", .equals).matches(Array("order".utf8)))
    }

    @Test("a path selects members, elements, and all elements of an array")
    func paths() {
        let value = #"{"id":9007199254740993,"a.b":true,"items":[{"sku":"x"},{"sku":"y"}],"idx":1}"#
        #expect(matches(value, at: "id", "9007199254740993", .equals))
        #expect(!matches(value, at: "id", "1", .equals))
        #expect(matches(value, at: "a.b", "true", .equals))
        #expect(matches(value, at: "items.sku", "y", .equals))
        #expect(matches(value, at: "items.1.sku", "y", .equals))
        #expect(!matches(value, at: "items.0.sku", "y", .equals))
        #expect(matches(value, at: "items", "", .contains))
        #expect(!matches(value, at: "other", "", .contains))
    }

    @Test("broken and deeply nested values have no fields")
    func invalidJSON() {
        #expect(!matches(#"{"id":1} x"#, at: "id", "1", .equals))
        let nested = String(repeating: "[", count: 5000) + "1" + String(repeating: "]", count: 5000)
        #expect(!matches(nested, at: "", "1", .equals))
    }
}

@Suite("The bounds of a search")
struct SearchProgressTests {
    /// Takes the offsets 10, 12 and 14 of a message that ends at 20.
    private func progress(limit: Int, size: Int, isMatch: Bool) -> SearchProgress {
        var message = Cordwood_V1_ConsumeResponse()
        message.records = [10, 12, 14].map { offset in .with { $0.offset = offset } }
        message.nextOffset = 20
        var progress = SearchProgress(from: .init(partition: 0), limit: limit, matchedSizeMax: 100)
        let candidate = SearchProgress.Candidate(size: size, isMatch: isMatch, isUndecoded: false)
        progress.take(message, [candidate, candidate, candidate])
        return progress
    }

    @Test("a search continues at the first record that it has not tested")
    func bounds() {
        let half = SearchProgress.scannedSizeMax / 2
        for bounded in [
            progress(limit: 2, size: 1, isMatch: true), progress(limit: 9, size: 50, isMatch: true),
            progress(limit: 9, size: half, isMatch: false),
        ] {
            #expect(bounded.isFull)
            #expect(bounded.scannedCount == 2)
            #expect(bounded.cursor?.description == "0=14")
        }
    }

    @Test("a search ends after its last partition")
    func partitions() {
        var progress = progress(limit: 9, size: 1, isMatch: true)
        #expect(progress.pages.map { $0.records.map(\.offset) } == [[10, 12, 14]])
        #expect(progress.cursor?.description == "0=20")
        progress.endPartition(last: 1)
        #expect(progress.cursor?.description == "1")
        progress.endPartition(last: 1)
        #expect(progress.cursor == nil)
    }
}
