// SPDX-License-Identifier: Apache-2.0

package import Bytes
internal import ClusterCore
internal import CommitLog
package import Completions
package import HostCore
internal import Records

/// Asks a server about its replicas of the listed logs: which records they have on disk, and which
/// records they know to be in the bucket.
///
/// The request has a topic id and a partition (u32) for each log.
package struct ArchiveStatesCall: PeerCall {
    /// For each requested replica that is open, its local offsets and its archive state.
    ///
    /// The archive state describes which of the log's records are in the bucket.
    ///
    /// Each entry has:
    ///
    /// - the topic id and the partition (u32)
    /// - whether the replica leads (u8)
    /// - the first and the end offset of the records that the replica could upload (i64 each)
    /// - whether the log has an archive (u8), and if so the archive's state
    package struct Response: ByteCodable {
        var statuses: [ReplicaArchiveStatus]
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
        statuses = try reader.readToEnd()
    }

    package func append(to bytes: inout [UInt8]) { bytes.write(toEnd: statuses) }
}

extension ReplicaArchiveStatus: ByteCodable {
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
