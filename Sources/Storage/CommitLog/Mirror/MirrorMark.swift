// SPDX-License-Identifier: Apache-2.0

internal import Bytes
package import Records

/// The state of a log that copies a partition of another cluster, as stored in a state entry of
/// that log.
///
/// ```
///  0   1  tag = 2             18  1  1 to forget producers    35  8  caught up (ms)
///  1   8  term of the entry   19  4  source's epoch           43  8  end of the padding
///  9   8  its index           23  8  first offset of that     51  8  first missed offset
/// 17   1  phase               31  4  the epoch before it      59  8  end of the missed offsets
/// ```
package struct MirrorMark: Sendable, Equatable {
    package enum Phase: UInt8, Sendable {
        case copying
        /// No more records are copied. The log skips ahead to `padEnd`, and then aborts its open
        /// transactions.
        case sealing
        /// The mirroring has ended, and the log accepts records from producers.
        case sealed
    }

    /// The value for an epoch that is not known.
    package static let noEpoch: Int32 = -1

    package var phase = Phase.copying
    /// Whether this entry makes the log forget all producers and abort all open transactions.
    ///
    /// This is needed when the mirroring ends, because the copied producer ids belong to the source
    /// cluster. It is also needed if the log has skipped offsets that may have held the marker of
    /// an open transaction.
    package var forgetsProducers = false
    /// The source's leader epoch of the offsets from ``epochStart`` on.
    package private(set) var epoch = noEpoch
    private var epochStart = Offset.zero
    private var earlierEpoch = noEpoch
    /// The log has all records that the source had at this time.
    package var caughtUp: Timestamp
    /// The offset to which the log must skip before it accepts more records.
    ///
    /// The log covers the skipped offsets with gap entries, which hold no records.
    package var padEnd = Offset.zero
    /// The latest range of offsets that the source deleted before they were copied.
    package var missed = Offset.zero..<Offset.zero

    package init(caughtUp: Timestamp) { self.caughtUp = caughtUp }

    /// Returns the source's leader epoch of the last offset in a log that ends at `end`.
    ///
    /// That may be the earlier epoch, because a truncation can keep this mark and remove all
    /// records after it.
    package func lastEpoch(before end: Offset) -> Int32 { end > epochStart ? epoch : earlierEpoch }

    /// Records that a new leader epoch of the source begins at `end`, the log's end offset.
    package mutating func begin(epoch: Int32, at end: Offset) {
        (earlierEpoch, self.epoch, epochStart) = (lastEpoch(before: end), epoch, end)
    }

    func payload(term: Term, index: LogIndex) -> [UInt8] {
        var bytes = [StateEntry.Tag.mirror.rawValue]
        bytes.appendBigEndian(term.rawValue)
        bytes.appendBigEndian(index.rawValue)
        bytes += [phase.rawValue, forgetsProducers ? 1 : 0]
        bytes.appendBigEndian(epoch)
        bytes.appendBigEndian(epochStart.rawValue)
        bytes.appendBigEndian(earlierEpoch)
        bytes.appendBigEndian(caughtUp.rawValue)
        for offset in [padEnd, missed.lowerBound, missed.upperBound] {
            bytes.appendBigEndian(offset.rawValue)
        }
        return bytes
    }
}

extension MirrorMark {
    /// Reads a whole payload; `nil` if it is malformed, or has another tag.
    package init?(payload: [UInt8]) {
        var reader = ByteReader(payload)
        guard let mark = try? MirrorMark(&reader), reader.isAtEnd else { return nil }
        self = mark
    }

    private init(_ reader: inout ByteReader) throws(ByteReader.Malformed) {
        func offset() throws(ByteReader.Malformed) -> Offset {
            let offset = Offset(try reader.integer(Int64.self))
            guard offset.isPossible else { throw ByteReader.Malformed() }
            return offset
        }
        guard try reader.fixed(StateEntry.sizes.lowerBound)[0] == StateEntry.Tag.mirror.rawValue,
            let phase = Phase(rawValue: try reader.integer())
        else { throw ByteReader.Malformed() }
        (self.phase, forgetsProducers) = (phase, try reader.integer(UInt8.self) != 0)
        (epoch, epochStart) = (try reader.integer(), try offset())
        earlierEpoch = try reader.integer()
        caughtUp = Timestamp(rawValue: try reader.integer())
        padEnd = try offset()
        let (first, end) = (try offset(), try offset())
        guard first <= end else { throw ByteReader.Malformed() }
        missed = first..<end
    }
}
