// SPDX-License-Identifier: Apache-2.0

internal import ArchiveCore
package import Bytes
internal import ClusterCore
package import Completions

/// Asks a server for the rows of logs that it leads: u64 round, then a topic id and a u32 for each log.
///
/// The controller repeats the call until it has all rows.
package struct ArchiveCall: PeerCall {
    /// The rows that are ready, as in a restore point.
    package struct Response: PeerPayload {
        var rows: [PointRow]
    }

    package static let kind = PeerCallKind.archive
    package static let timeout = Duration.seconds(5)

    var round: UInt64
    var logs: [LogID]
}

extension ArchiveCall {
    package init(_ reader: inout ByteReader) throws(ByteReader.Malformed) {
        (round, logs) = (try reader.integer(), try reader.listToEnd(of: LogID.init))
    }

    package func append(to bytes: inout [UInt8]) {
        bytes.appendBigEndian(round)
        for log in logs { log.append(to: &bytes) }
    }
}

extension ArchiveCall.Response {
    package init(_ reader: inout ByteReader) throws(ByteReader.Malformed) {
        rows = try reader.listToEnd(of: PointRow.init)
    }

    package func append(to bytes: inout [UInt8]) { for row in rows { row.append(to: &bytes) } }
}
