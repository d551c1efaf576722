// SPDX-License-Identifier: Apache-2.0

package import Bytes
package import ClusterCore
package import CommitLog
package import Records

/// The state of one log in a restore point.
package struct RestorePointRow: Sendable, Equatable {
    /// How much of the log a restore point covers.
    package enum Coverage: Sendable, Equatable {
        /// The log's new records are not uploaded, because its topic is not tiered.
        case notTiered
        /// The log is tiered, but the restore point may lack any of its records.
        case awaitingFirstUpload
        /// The archive has all records that were committed before this time.
        case complete(upTo: Timestamp)
    }

    package var log: LogID
    /// The state of the log's archive; `nil` if the log has no archive.
    package var state: ArchiveState?
    /// The log start offset; it exceeds `state.start` if records were deleted after the last
    /// upload.
    package var start = Offset.zero
    /// The highest known term of the log's Raft group.
    package var term: Term
    /// The term of the last archived entry.
    package var lastTerm = Term.zero
    package var coverage = Coverage.notTiered

    package init(log: LogID, state: ArchiveState?, term: Term) {
        self.log = log
        self.state = state
        self.term = term
    }

    /// The offset after the records that a restore brings back.
    package var end: Offset { state?.tailEnd.offset ?? .zero }

    /// Whether the log's new records are uploaded for each restore point.
    package var isTiered: Bool { coverage != .notTiered }
}

extension RestorePointRow.Coverage {
    /// The time up to which the log is complete; `nil` if the log is not tiered.
    ///
    /// For a log that awaits its first upload, this is the start of 1970. A restore point's header
    /// and the preview of a restore both use this encoding.
    package var encodedTime: Timestamp? {
        switch self {
        case .notTiered: nil
        case .awaitingFirstUpload: Timestamp(rawValue: 0)
        case .complete(let time): time
        }
    }
}

extension RestorePointRow.Coverage: ByteCodable {
    package init(_ reader: inout ByteReader) throws(ByteReader.Malformed) {
        let time = try reader.read(Timestamp.self)
        switch time.rawValue {
        case Timestamp.none.rawValue: self = .notTiered
        case 0: self = .awaitingFirstUpload
        default: self = .complete(upTo: time)
        }
    }

    package func append(to bytes: inout [UInt8]) { bytes.write(encodedTime ?? Timestamp.none) }
}

/// The binary encoding of a log's state in a restore point.
///
/// The fields, in order:
/// - the topic id, and the partition (u32)
/// - `term` (u64)
/// - `lastTerm` (u64)
/// - `coverage` (i64): -1 if the log is not tiered, 0 before its first upload, otherwise the time
/// - `start` (i64)
/// - 1 (u8) followed by the archive state, or 0 (u8) if the log has no archive
extension RestorePointRow: ByteCodable {
    package init(_ reader: inout ByteReader) throws(ByteReader.Malformed) {
        log = try reader.read()
        term = try reader.read()
        lastTerm = try reader.read()
        coverage = try reader.read()
        start = try reader.read()
        state = try reader.read()
        guard term <= .max, lastTerm <= .max, start <= end else { throw ByteReader.Malformed() }
    }

    package func append(to bytes: inout [UInt8]) {
        bytes.write(log)
        bytes.write(term)
        bytes.write(lastTerm)
        bytes.write(coverage)
        bytes.write(start)
        bytes.write(state)
    }
}
