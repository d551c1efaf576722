// SPDX-License-Identifier: Apache-2.0

package import Bytes
package import Records

/// The durable state of a share partition, which its leader stores whole at the group's coordinator.
///
/// An offset below ``end`` is finished unless one of the ``spans`` has it.
///
/// ```
/// at size field
///  0    8 state epoch
///  8    8 term of the leader that may write
/// 16    8 sequence
/// 24    8 term of the offsets; 0 after a reset
/// 32    8 end
/// 40   24 counts of rejected records, exhausted records and dead letters
/// 64    2 number of spans
/// 66    … as many, ascending: i64 first offset, u16 number of offsets, u8 status, i16 deliveries
/// ```
public struct ShareState: Sendable, Equatable {
    /// The reason why delivered records are not finished.
    package enum Status: UInt8, Sendable {
        /// They are to be delivered again, unless a member holds them.
        case available = 0
        /// They wait for the end of their backoff.
        case delayed = 1
        /// They wait for their dead letters.
        case rejected = 2
        case exhausted = 3

        package var isArchiving: Bool { self == .rejected || self == .exhausted }
    }

    /// Consecutive records in flight.
    package struct Span: Sendable, Equatable {
        package var offsets: Range<Int64>
        package var status: Status
        /// The number of deliveries that have ended.
        package var deliveries: Int16

        package init(_ offsets: Range<Int64>, _ status: Status, deliveries: Int16) {
            self.offsets = offsets
            self.status = status
            self.deliveries = deliveries
        }
    }

    /// Numbers of records since the share partition began; they wrap around.
    package struct Counts: Sendable, Equatable {
        package var rejected: UInt64 = 0
        package var exhausted: UInt64 = 0
        package var deadLetters: UInt64 = 0
    }

    /// A random number that each load and each reset replaces, and that a write must name.
    package internal(set) var epoch: UInt64 = 0
    /// The highest term in which a leader has loaded the state.
    package internal(set) var leaderTerm = Term.zero
    /// Orders the writes of an epoch.
    package var sequence: UInt64 = 0
    /// The term of the leader in whose log the offsets are valid; `nil` after a reset.
    package var term: Term?
    /// The first offset that was never delivered or skipped.
    package var end: Int64
    package var counts = Counts()
    package var spans: [Span] = []

    package init(start: Int64) { end = start }

    /// The offset before which all records are finished.
    package var start: Int64 { spans.first?.offsets.lowerBound ?? end }
    package var inFlightCount: Int { spans.reduce(0) { $0 + $1.offsets.count } }
    /// The number of finished offsets after the ``start``.
    package var finishedCount: Int64 { end - start - Int64(inFlightCount) }

    /// The number of records that wait for their dead letters.
    package var archivingCount: Int {
        spans.reduce(0) { $0 + ($1.status.isArchiving ? $1.offsets.count : 0) }
    }

    /// Whether the leader has work to do although no member may be fetching.
    var needsLeader: Bool { term == nil || spans.contains(where: \.status.isArchiving) }

    /// An estimate of the memory at the coordinator in bytes, with that of a write and a snapshot.
    var footprint: Int { 384 + 64 * spans.count }

    // MARK: Bytes

    package func append(to bytes: inout [UInt8]) {
        let numbers = [
            epoch, leaderTerm.rawValue, sequence, term?.rawValue ?? 0, UInt64(end), counts.rejected,
            counts.exhausted, counts.deadLetters,
        ]
        for number in numbers { bytes.appendBigEndian(number) }
        bytes.appendBigEndian(UInt16(spans.count))
        for span in spans {
            bytes.appendBigEndian(span.offsets.lowerBound)
            bytes.appendBigEndian(UInt16(span.offsets.count))
            bytes.append(span.status.rawValue)
            bytes.appendBigEndian(span.deliveries)
        }
    }

    package init(_ reader: inout ByteReader) throws(ByteReader.Malformed) {
        epoch = try reader.integer()
        leaderTerm = Term(try reader.integer())
        sequence = try reader.integer()
        let stored = Term(try reader.integer())
        term = stored == .zero ? nil : stored
        end = try reader.integer()
        counts = Counts(
            rejected: try reader.integer(), exhausted: try reader.integer(),
            deadLetters: try reader.integer())
        for _ in 0..<(try reader.integer(UInt16.self)) {
            let (first, count) = (try reader.integer(Int64.self), try reader.integer(UInt16.self))
            let status = Status(rawValue: try reader.integer())
            let deliveries = try reader.integer(Int16.self)
            guard let status, first >= spans.last?.offsets.upperBound ?? 0, first < end, count > 0,
                count <= end - first, (0..<Int16.max).contains(deliveries)
            else { throw ByteReader.Malformed() }
            spans.append(Span(first..<(first + Int64(count)), status, deliveries: deliveries))
        }
        guard end >= 0, inFlightCount <= UInt16.max else { throw ByteReader.Malformed() }
    }
}
