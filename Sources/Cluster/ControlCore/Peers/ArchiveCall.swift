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
    package struct Response: ByteCodable {
        var rows: [PointRow]
    }

    package static let kind = PeerCallKind.archive
    package static let timeout = Duration.seconds(5)

    var round: UInt64
    var logs: [LogID]
}

extension ArchiveCall {
    package init(_ reader: inout ByteReader) throws(ByteReader.Malformed) {
        round = try reader.read()
        logs = try reader.readToEnd()
    }

    package func append(to bytes: inout [UInt8]) {
        bytes.write(round)
        bytes.write(toEnd: logs)
    }
}

extension ArchiveCall.Response {
    package init(_ reader: inout ByteReader) throws(ByteReader.Malformed) {
        rows = try reader.readToEnd()
    }

    package func append(to bytes: inout [UInt8]) { bytes.write(toEnd: rows) }
}
