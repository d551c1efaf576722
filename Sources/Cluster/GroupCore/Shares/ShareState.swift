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
    /// The round in which a mirror has imported the start offset; `nil` after a load or a reset.
    ///
    /// Only the coordinator knows it: it is part of the ``GroupRecord``, not of the bytes above.
    package var importRound: UInt64?
    /// The source's start offset from which this state descends; only the coordinator knows it too.
    package var origin: MirrorOrigin?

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
    ///
    /// An imported state waits for a member, since a load would end its imports.
    var needsLeader: Bool {
        importRound == nil && (term == nil || spans.contains(where: \.status.isArchiving))
    }

    /// An estimate of the memory at the coordinator in bytes, with that of a write and a snapshot.
    var footprint: Int { 384 + 64 * spans.count }
}

// MARK: - Bytes

extension ShareState: ByteCodable {
    package init(_ reader: inout ByteReader) throws(ByteReader.Malformed) {
        epoch = try reader.read()
        leaderTerm = try reader.read()
        sequence = try reader.read()
        let storedTerm = try reader.read(Term.self)
        term = storedTerm == .zero ? nil : storedTerm
        end = try reader.readNonNegative(Int64.self)
        counts = try reader.read()
        spans = try reader.read(countedBy: UInt16.self)

        var previousEnd: Int64 = 0
        for span in spans {
            guard span.offsets.lowerBound >= previousEnd else { throw ByteReader.Malformed() }
            previousEnd = span.offsets.upperBound
        }
        guard previousEnd <= end, inFlightCount <= UInt16.max else { throw ByteReader.Malformed() }
    }

    package func append(to bytes: inout [UInt8]) {
        bytes.write(epoch)
        bytes.write(leaderTerm)
        bytes.write(sequence)
        bytes.write(term ?? .zero)
        bytes.write(end)
        bytes.write(counts)
        bytes.write(spans, countedBy: UInt16.self)
    }
}

extension ShareState.Counts: ByteCodable {
    package init(_ reader: inout ByteReader) throws(ByteReader.Malformed) {
        rejected = try reader.read()
        exhausted = try reader.read()
        deadLetters = try reader.read()
    }

    package func append(to bytes: inout [UInt8]) {
        bytes.write(rejected)
        bytes.write(exhausted)
        bytes.write(deadLetters)
    }
}

extension ShareState.Status: ByteCodable {}

extension ShareState.Span: ByteCodable {
    package init(_ reader: inout ByteReader) throws(ByteReader.Malformed) {
        let first = try reader.readNonNegative(Int64.self)
        let count = Int64(try reader.read(UInt16.self))
        guard count > 0, count <= Int64.max - first else { throw ByteReader.Malformed() }
        offsets = first..<(first + count)
        status = try reader.read()
        deliveries = try reader.read()
        guard (0..<Int16.max).contains(deliveries) else { throw ByteReader.Malformed() }
    }

    package func append(to bytes: inout [UInt8]) {
        bytes.write(offsets.lowerBound)
        bytes.write(UInt16(offsets.count))
        bytes.write(status)
        bytes.write(deliveries)
    }
}
