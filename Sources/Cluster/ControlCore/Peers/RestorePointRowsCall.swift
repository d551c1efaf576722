// SPDX-License-Identifier: Apache-2.0

internal import ArchiveCore
package import Bytes
internal import ClusterCore
package import Completions

/// Asks the leader of some logs for their entries in a new restore point.
///
/// An entry says which records of a log are in the bucket.
///
/// The response has one restore point entry for each log whose upload for the restore point has
/// finished.
///
/// The controller repeats the call until it has an entry for every log. The request has:
///
/// - `round`, an id that all repeats of the request share (u64)
/// - for each log, its topic id and partition (u32)
package struct RestorePointRowsCall: PeerCall {
    /// The new restore point's entries for the logs whose uploads have finished, encoded as in the
    /// restore point itself.
    package struct Response: ByteCodable {
        var rows: [RestorePointRow]
    }

    package static let kind = PeerCallKind.archive
    package static let timeout = Duration.seconds(5)

    /// A random id that stays the same while the controller repeats a request for the same entries.
    var round: UInt64
    var logs: [LogID]
}

extension RestorePointRowsCall {
    package init(_ reader: inout ByteReader) throws(ByteReader.Malformed) {
        round = try reader.read()
        logs = try reader.readToEnd()
    }

    package func append(to bytes: inout [UInt8]) {
        bytes.write(round)
        bytes.write(toEnd: logs)
    }
}

extension RestorePointRowsCall.Response {
    package init(_ reader: inout ByteReader) throws(ByteReader.Malformed) {
        rows = try reader.readToEnd()
    }

    package func append(to bytes: inout [UInt8]) { bytes.write(toEnd: rows) }
}
