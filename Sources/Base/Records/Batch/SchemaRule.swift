// SPDX-License-Identifier: Apache-2.0

internal import Bytes

/// The requirement of a topic that its keys or its values name a registered schema.
package struct SchemaRule: Sendable {
    /// The standing of a schema in a topic.
    package enum Verdict: Sendable {
        case registered
        case foreign
        /// The schema may have been registered at another server a moment ago.
        case undecided
    }

    private let side: SchemaTag.Side
    private let judge: @Sendable (SchemaTag) -> Verdict

    package init(_ side: SchemaTag.Side, judge: @escaping @Sendable (SchemaTag) -> Verdict) {
        self.side = side
        self.judge = judge
    }

    /// The rule that a single record breaks.
    package func violation(in record: Record) -> RecordRules.Violation? {
        guard (side == .key ? record.key : record.value) != nil else { return nil }
        return violation(of: FramedData(side, of: record)?.tag, at: 0)
    }

    /// The rule that a record of a batch breaks.
    ///
    /// - Parameter accepted: The tag of an earlier record, so that most batches need one lookup.
    @inline(__always)
    func violation(
        in record: RecordView, of records: UnsafeRawBufferPointer, at index: Int,
        accepted: inout SchemaTag?
    ) -> RecordRules.Violation? {
        guard let range = side == .key ? record.key : record.value else { return nil }
        let tag =
            if record.headerCount > 0, let header = unsafe header(of: record, in: records) {
                unsafe SchemaTag(startOf: UnsafeRawBufferPointer(rebasing: records[header]))
            } else {
                unsafe SchemaTag(payload: UnsafeRawBufferPointer(rebasing: records[range]))
            }
        guard tag == nil || tag != accepted else { return nil }
        let violation = violation(of: tag, at: index)
        if violation == nil { accepted = tag }
        return violation
    }

    private func violation(of tag: SchemaTag?, at index: Int) -> RecordRules.Violation? {
        switch tag.map(judge) {
        case .registered: nil
        case .undecided: .undecidedSchema(tag, side, at: index)
        case .foreign, nil: .foreignSchema(tag, side, at: index)
        }
    }

    /// The value of the last header with a tag; a cursor has checked the lengths.
    private func header(of record: RecordView, in records: UnsafeRawBufferPointer) -> Range<Int>? {
        var (cursor, found) = (record.headers.lowerBound, Range<Int>?.none)
        func field() -> Range<Int>? {
            guard let length = unsafe Varint.readZigZag32(records, at: &cursor), length >= 0 else {
                return nil
            }
            cursor += Int(length)
            return (cursor - Int(length))..<cursor
        }
        for _ in 0..<record.headerCount {
            let (name, value) = (field() ?? 0..<0, field())
            if unsafe records[name].elementsEqual(side.header.utf8) { found = value }
        }
        return found
    }
}
