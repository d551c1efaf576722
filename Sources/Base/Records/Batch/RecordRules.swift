// SPDX-License-Identifier: Apache-2.0

/// The requirements of a topic for each record, beyond its format.
package struct RecordRules: Sendable {
    /// A record that breaks a rule.
    package enum Violation: Sendable, Equatable {
        case missingKey(at: Int)
        case timestamp(Timestamp, at: Int, valid: ClosedRange<Int64>)
        /// The tag is `nil` if the record names no schema.
        case foreignSchema(SchemaTag?, SchemaTag.Side, at: Int)
        case undecidedSchema(SchemaTag?, SchemaTag.Side, at: Int)
    }

    /// The records of a batch that break a rule, in their order; never empty.
    package struct Violations: Error, Equatable {
        package let all: [Violation]
    }

    /// The most violations that are listed for a batch.
    static let violationsMax = 1000

    package var requiresKeys: Bool
    /// The valid timestamps in milliseconds; `nil` for any.
    ///
    /// A record without a timestamp is always valid.
    package var timestamps: ClosedRange<Int64>?
    package var keySchema: SchemaRule?
    package var valueSchema: SchemaRule?

    package init(requiresKeys: Bool = false, timestamps: ClosedRange<Int64>? = nil) {
        self.requiresKeys = requiresKeys
        self.timestamps = timestamps
    }

    /// Whether every record is valid.
    package var isEmpty: Bool { !requiresKeys && !readsAllRecords }

    private var readsAllRecords: Bool {
        timestamps != nil || keySchema != nil || valueSchema != nil
    }

    /// The timestamps within two distances of a time; `nil` if neither distance is a limit.
    package static func timestamps(
        around now: @autoclosure () -> Timestamp, before: Int64, after: Int64
    ) -> ClosedRange<Int64>? {
        guard before < .max || after < .max else { return nil }
        let now = now().rawValue
        let first = now.subtractingReportingOverflow(before)
        let last = now.addingReportingOverflow(after)
        let lowest = first.overflow || before == .max ? .min : first.partialValue
        return lowest...(last.overflow ? .max : last.partialValue)
    }

    /// The rule that a record breaks; `nil` if it breaks none.
    package func violation(hasKey: Bool, timestamp: Timestamp, at index: Int) -> Violation? {
        if requiresKeys, !hasKey { return .missingKey(at: index) }
        guard let timestamps, timestamp != .none, !timestamps.contains(timestamp.rawValue) else {
            return nil
        }
        return .timestamp(timestamp, at: index, valid: timestamps)
    }

    /// The rule that a record outside a batch breaks.
    package func violation(in record: Record) -> Violation? {
        violation(hasKey: record.key != nil, timestamp: record.timestamp, at: 0)
            ?? keySchema?.violation(in: record) ?? valueSchema?.violation(in: record)
    }

    /// The violations in a records section that is uncompressed and valid; `nil` if there are none.
    package func violations(
        in records: UnsafeRawBufferPointer, of header: BatchHeader, _ summary: RecordBatch.Summary
    ) throws(BatchError) -> Violations? {
        guard readsAllRecords || requiresKeys && summary.firstKeyless != nil else { return nil }
        var cursor = unsafe RecordCursor(records)
        var (found, index) = ([Violation](), 0)
        var (key, value) = (SchemaTag?.none, SchemaTag?.none)
        while found.count < Self.violationsMax, let record = try cursor.next() {
            let time = Timestamp(rawValue: header.baseTimestamp.rawValue &+ record.timestampDelta)
            if let violation = unsafe violation(
                hasKey: record.key != nil, timestamp: time, at: index)
                ?? keySchema?.violation(in: record, of: records, at: index, accepted: &key)
                ?? valueSchema?.violation(in: record, of: records, at: index, accepted: &value)
            {
                found.append(violation)
            }
            index += 1
        }
        return found.isEmpty ? nil : Violations(all: found)
    }
}
