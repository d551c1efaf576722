// SPDX-License-Identifier: Apache-2.0

import CordwoodClient
import Records
import Testing

@testable import Commands

@Suite("The comparison of a partition with its source")
struct RecordComparisonTests {
    /// Parses one word for each offset: `key=value`, the tombstone `key=`, or `-` for no record.
    private func records(_ text: String) -> [Record?] {
        text.split(separator: " ").enumerated().map { offset, word in
            let parts = word.split(separator: "=").map { Array($0.utf8) }
            let value = parts.dropFirst().first
            return word == "-"
                ? nil : Record(key: parts[0], value: value, offset: Offset(Int64(offset)))
        }
    }

    /// The differences, each with its first offset.
    private func compare(
        _ source: String, _ copy: String, compacting: (source: Bool, copy: Bool) = (true, true),
        promotedAt end: Int64? = nil, later: String = ""
    ) -> [String] {
        var comparison = RecordComparison(
            sourceCompacts: compacting.source, copyCompacts: compacting.copy,
            promotionEnd: end.map { Offset($0) })
        for (source, copy) in zip(records(source), records(copy)) {
            comparison.note(source: source, copy: copy)
        }
        for case let record? in records(later) { comparison.noteLater(record) }
        comparison.finish()
        return comparison.differences.map { "\($0.key) \($0.value.firstOffset.rawValue)" }.sorted()
    }

    @Test("without compaction, each record must be on both sides")
    func plain() {
        #expect(compare("a=1 - a=2", "a=1 - a=2", compacting: (false, false)) == [])
        #expect(
            compare("a=1 - a=2 a=3", "- a=1 a=9 a=3", compacting: (false, false))
                == ["changed 2", "extra 1", "missing 0"])
    }

    @Test("only a side that compacts may lack a replaced record")
    func replaced() {
        #expect(compare("a=1 - a=2 b=2", "- b=1 a=2 b=2") == [])
        #expect(compare("a=1 a=2", "- a=2", compacting: (true, false)) == ["missing 0"])
        #expect(compare("- a=2", "a=1 a=2", compacting: (false, true)) == ["extra 0"])
    }

    @Test("compaction does not excuse a lost latest value, or a lost tombstone")
    func latestValues() {
        #expect(compare("a=1 a=2", "a=1 -") == ["missing 1"])
        #expect(compare("- -", "a=1 -") == ["extra 0"])
        #expect(compare("a=1 a=", "a=1 -") == ["extra 0"])
        #expect(compare("- -", "a=1 a=") == [])
        #expect(compare("a=1 a=", "- -") == [])
    }

    @Test("a later record explains why a side has removed a key's earlier values")
    func laterRecords() {
        #expect(compare("- -", "a=1 b=1", later: "a=2") == ["extra 1"])
    }

    @Test("after the promotion, the copy's new records are its own, and the source's are missing")
    func promoted() {
        #expect(compare("a=1 b=1 -", "- b=1 a=2", promotedAt: 2) == [])
        #expect(compare("a=1 b=1 c=1", "a=1 b=2 -", promotedAt: 1) == ["missing 1"])
    }

    @Test("keys beyond the limit are counted as unchecked")
    func manyKeys() {
        var comparison = RecordComparison(
            sourceCompacts: true, copyCompacts: true, promotionEnd: nil, keysMax: 1)
        for record in records("a=1 b=1 a=2") { comparison.note(source: record, copy: nil) }
        comparison.finish()
        #expect(comparison.uncheckedCount == 1 && comparison.differences[.missing]?.count == 1)
    }

    @Test("a cursor repeats empty reads, and notices a log start that passes it")
    func cursor() async throws {
        func page(start: Int64 = 0, next: Int64, _ offsets: Int64...) -> SourceRecords {
            SourceRecords(
                start: Offset(start), end: Offset(9), next: Offset(next),
                records: offsets.map { Record(value: [], offset: Offset($0)) })
        }
        var pages = [page(next: 1, 0), page(next: 1), page(next: 4, 3), page(start: 6, next: 7, 6)]
        var cursor = try await SourceCursor(from: .zero) { _ in pages.removeFirst() }
        #expect(try await cursor.next(before: Offset(9))?.offset == .zero)
        #expect(try await cursor.next(before: Offset(3)) == nil)
        #expect(try await cursor.next(before: Offset(4))?.offset == Offset(3))
        await #expect(throws: SourceCursor.Overtaken.self) {
            try await cursor.next(before: Offset(9))
        }
        var tail = try await SourceCursor(from: .zero) { _ in page(next: 0) }
        #expect(try await tail.next(before: Offset(9)) == nil)
    }
}
