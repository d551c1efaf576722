// SPDX-License-Identifier: Apache-2.0

internal import ClusterCore

/// A share group member's acknowledgement of a range of consecutive offsets.
package struct Acknowledgement: Sendable, Equatable {
    /// The acknowledgement types, numbered as in Kafka's protocol.
    package enum Kind: Int8, Sendable {
        /// The offset has no record, because compaction has removed the record from its batch.
        case gap = 0
        case accept = 1
        case release = 2
        case reject = 3
        case renew = 4
    }

    /// A validated range of offsets with one acknowledgement type.
    struct ValidatedRange: Equatable {
        var offsets: Range<Int64>
        var kind: Kind
    }

    /// The first acknowledged offset.
    private let first: Int64
    /// The last acknowledged offset, inclusive.
    private let last: Int64
    /// The raw acknowledgement types: one for all offsets, or one for each offset.
    private let kinds: [Int8]

    /// Stores the fields of a request without validating them.
    ///
    /// - Parameter kinds: Either a single ``Kind`` that applies to all offsets, or one for each
    ///   offset.
    package init(first: Int64, last: Int64, kinds: [Int8]) {
        self.first = first
        self.last = last
        self.kinds = kinds
    }

    /// Validates the acknowledgements of a partition, and merges adjacent offsets with the same
    /// acknowledgement type.
    static func validatedRanges(of all: [Acknowledgement], mayRenew: Bool) throws(ShareError)
        -> [ValidatedRange]
    {
        var ranges: [ValidatedRange] = []
        // Sort first: some clients list the gap acknowledgements after all other offsets.
        for batch in all.sorted(by: { $0.first < $1.first }) {
            guard batch.first >= ranges.last?.offsets.upperBound ?? 0, batch.first <= batch.last,
                batch.last < .max
            else { throw .invalid("acknowledged offsets must not overlap or be negative") }
            let count = batch.last - batch.first + 1
            guard batch.kinds.count == 1 || batch.kinds.count == count else {
                throw .invalid("\(count) offsets have \(batch.kinds.count) acknowledgement types")
            }
            var offsets = batch.first..<batch.first
            for number in batch.kinds {
                guard let kind = Kind(rawValue: number), kind != .renew || mayRenew else {
                    throw .invalid("acknowledgement type \(number) is not valid in this request")
                }
                offsets =
                    offsets.upperBound..<(offsets.upperBound + (batch.kinds.count == 1 ? count : 1))
                if let range = ranges.last, range.kind == kind,
                    range.offsets.upperBound == offsets.lowerBound
                {
                    ranges[ranges.count - 1].offsets = range.offsets.lowerBound..<offsets.upperBound
                } else if ranges.count < ShareSettings.inFlightLimitMax {
                    ranges.append(ValidatedRange(offsets: offsets, kind: kind))
                } else {
                    throw .invalid("more records are acknowledged than can be in flight")
                }
            }
        }
        return ranges
    }
}
