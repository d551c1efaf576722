// SPDX-License-Identifier: Apache-2.0

internal import Records

/// Compares the committed records of one partition at a source with those of its copy.
///
/// The two sides compact at different times, so a record may be missing on a side that compacts. Such
/// a topic is equal if the records that both sides have are equal, and each key has the same latest
/// value on both sides. A tombstone and no record at all mean the same.
struct RecordComparison {
    enum Difference: String, CaseIterable {
        /// Only the source has the record.
        case missing
        /// Only the copy has the record.
        case extra
        /// The two records at an offset differ in key, value, headers or timestamp.
        case changed
    }

    /// The records with one kind of difference.
    struct Tally: Equatable {
        var count: Int
        var firstOffset: Offset
    }

    /// The offset of a key's latest value on each side; `nil` if the side has no value for it.
    private struct LatestValues {
        var source: Offset?
        var copy: Offset?
    }

    /// The most keys of a partition that are remembered, which take about 350 MB.
    static let keysMax = 4_000_000

    private(set) var equalCount = 0
    /// The records that are absent from a side that compacts.
    private(set) var compactedCount = 0
    /// Those of them whose key was not checked, because the partition has too many keys.
    private(set) var uncheckedCount = 0
    private(set) var differences: [Difference: Tally] = [:]

    private let sourceCompacts: Bool
    private let copyCompacts: Bool
    /// The offset from which the copy may have records of its own; `nil` before the promotion.
    private let promotionEnd: Offset?
    private let keysMax: Int
    /// By the 64-bit hash of the key.
    private var latest: [Int: LatestValues] = [:]

    init(sourceCompacts: Bool, copyCompacts: Bool, promotionEnd: Offset?, keysMax: Int = keysMax) {
        self.sourceCompacts = sourceCompacts
        self.copyCompacts = copyCompacts
        self.promotionEnd = promotionEnd
        self.keysMax = keysMax
    }

    /// Compares the records at one offset; the offsets of successive calls ascend.
    mutating func note(source: Record?, copy: Record?) {
        guard let record = source ?? copy else { return }
        if source == copy {
            equalCount += 1
            updateLatest(of: record) { $0 = LatestValues(source: $1, copy: $1) }
        } else if let promotionEnd, record.offset >= promotionEnd {
            if let source { report(.missing, source) }
            if let copy { noteLater(copy) }
        } else if source != nil, copy != nil {
            report(.changed, record)
        } else if source != nil {
            guard copyCompacts else { return report(.missing, record) }
            noteCompacted(record) { $0.source = $1 }
        } else {
            guard sourceCompacts else { return report(.extra, record) }
            noteCompacted(record) { $0.copy = $1 }
        }
    }

    /// Notes a record after the compared offsets, for whose sake its side may have removed earlier ones.
    mutating func noteLater(_ record: Record) {
        guard !latest.isEmpty, let key = record.key else { return }
        latest[key.hashValue] = nil
    }

    /// Forgets the keys on which both sides agree, and returns whether any are left.
    mutating func keepDisputedKeys() -> Bool {
        latest = latest.filter { $0.value.source != $0.value.copy }
        return !latest.isEmpty
    }

    /// Reports each key whose latest value differs, at the later of the two values.
    mutating func finish() {
        for values in latest.values where values.source != values.copy {
            guard let offset = [values.source, values.copy].compactMap({ $0 }).max() else {
                continue
            }
            count(offset == values.source ? .missing : .extra, at: offset)
        }
        latest = [:]
    }

    private mutating func report(_ difference: Difference, _ record: Record) {
        count(difference, at: record.offset)
        // One difference is enough for the key.
        noteLater(record)
    }

    private mutating func count(_ difference: Difference, at offset: Offset) {
        var tally = differences[difference] ?? Tally(count: 0, firstOffset: offset)
        tally.count += 1
        tally.firstOffset = min(tally.firstOffset, offset)
        differences[difference] = tally
    }

    private mutating func noteCompacted(
        _ record: Record, _ update: (inout LatestValues, _ value: Offset?) -> Void
    ) {
        compactedCount += 1
        if !updateLatest(of: record, update) { uncheckedCount += 1 }
    }

    /// Changes what is known of a record's key; returns `false` if no further key can be remembered.
    @discardableResult
    private mutating func updateLatest(
        of record: Record, _ update: (inout LatestValues, _ value: Offset?) -> Void
    ) -> Bool {
        guard sourceCompacts || copyCompacts, let key = record.key?.hashValue else { return true }
        guard latest.count < keysMax || latest[key] != nil else { return false }
        update(&latest[key, default: LatestValues()], record.value == nil ? nil : record.offset)
        return true
    }
}
