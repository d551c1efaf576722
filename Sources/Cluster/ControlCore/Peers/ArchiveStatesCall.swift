// SPDX-License-Identifier: Apache-2.0

package import Bytes
internal import ClusterCore
internal import CommitLog
package import Completions
package import HostCore
internal import Records

/// Asks a server for the archives and the local offsets of its replicas: a topic id and a u32 for each log.
package struct ArchiveStatesCall: PeerCall {
    /// For each open replica: topic id, u32 partition, u8 1 if it leads, i64 first and end of the offsets
    /// that it could upload, u8 1 and the state of the archive, or 0.
    package struct Response: ByteCodable {
        var holdings: [ArchiveHolding]
    }

    package static let kind = PeerCallKind.archiveStates
    package static let timeout = Duration.seconds(5)

    var logs: [LogID]
}

extension ArchiveStatesCall {
    package init(_ reader: inout ByteReader) throws(ByteReader.Malformed) {
        logs = try reader.readToEnd()
    }

    package func append(to bytes: inout [UInt8]) { bytes.write(toEnd: logs) }
}

extension ArchiveStatesCall.Response {
    package init(_ reader: inout ByteReader) throws(ByteReader.Malformed) {
        holdings = try reader.readToEnd()
    }

    package func append(to bytes: inout [UInt8]) { bytes.write(toEnd: holdings) }
}

extension ArchiveHolding: ByteCodable {
    package init(_ reader: inout ByteReader) throws(ByteReader.Malformed) {
        self.init(
            log: try reader.read(), leads: try reader.read(), offsets: try reader.read(),
            state: try reader.read())
    }

    package func append(to bytes: inout [UInt8]) {
        bytes.write(log)
        bytes.write(leads)
        bytes.write(offsets)
        bytes.write(state)
    }
}
