// SPDX-License-Identifier: Apache-2.0

package import Bytes
package import ClusterCore
package import CommitLog
package import Records

/// The state of one log in a restore point.
package struct PointRow: Sendable, Equatable {
    package var log: LogID
    /// The state of the log's archive; `nil` if the log has no archive.
    package var state: ArchiveState?
    /// The log start offset, which may be higher than the older value in `state`.
    package var start = Offset.zero
    /// The highest known term of the log's Raft group.
    package var term: Term
    /// The term of the last archived entry.
    package var lastTerm = Term.zero
    /// The time up to which the archive has all committed records; `.none` if the log is not
    /// tiered.
    ///
    /// It is 0 until the first upload has finished.
    package var time = Timestamp.none

    package init(log: LogID, state: ArchiveState?, term: Term) {
        self.log = log
        self.state = state
        self.term = term
    }

    /// The offset after the records that a restore brings back.
    package var end: Offset { state?.tailEnd.offset ?? .zero }
}

/// The binary encoding of a log's state in a restore point.
///
/// The fields, in order:
/// - the topic id, and the partition (u32)
/// - `term` (u64)
/// - `lastTerm` (u64)
/// - `time` (i64)
/// - `start` (i64)
/// - 1 (u8) followed by the archive state, or 0 (u8) if the log has no archive
extension PointRow: ByteCodable {
    package init(_ reader: inout ByteReader) throws(ByteReader.Malformed) {
        log = try reader.read()
        term = try reader.read()
        lastTerm = try reader.read()
        time = try reader.read()
        start = try reader.read()
        state = try reader.read()
        guard term <= .max, lastTerm <= .max, start <= end else { throw ByteReader.Malformed() }
    }

    package func append(to bytes: inout [UInt8]) {
        bytes.write(log)
        bytes.write(term)
        bytes.write(lastTerm)
        bytes.write(time)
        bytes.write(start)
        bytes.write(state)
    }
}
