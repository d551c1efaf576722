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
    /// The log start offset, which may have risen since the archive state was appended to the log.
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

    /// Decodes the state of one log.
    ///
    /// The fields, in order:
    /// - the topic id, and the partition (u32)
    /// - `term` (u64)
    /// - `lastTerm` (u64)
    /// - `time` (i64)
    /// - `start` (i64)
    /// - 1 (u8) followed by the archive state, or 0 (u8) if the log has no archive
    package init(_ reader: inout ByteReader) throws(ByteReader.Malformed) {
        log = try LogID(&reader)
        term = Term(try reader.integer(UInt64.self))
        lastTerm = Term(try reader.integer(UInt64.self))
        time = Timestamp(rawValue: try reader.integer())
        start = Offset(try reader.integer(Int64.self))
        state = try reader.integer(UInt8.self) == 0 ? nil : try ArchiveState(&reader)
        guard term <= .max, lastTerm <= .max, start >= .zero, start <= end else {
            throw ByteReader.Malformed()
        }
    }

    package func append(to bytes: inout [UInt8]) {
        log.append(to: &bytes)
        bytes.appendBigEndian(term.rawValue)
        bytes.appendBigEndian(lastTerm.rawValue)
        bytes.appendBigEndian(time.rawValue)
        bytes.appendBigEndian(start.rawValue)
        bytes.append(state == nil ? 0 : 1)
        bytes += state?.payload ?? []
    }
}
