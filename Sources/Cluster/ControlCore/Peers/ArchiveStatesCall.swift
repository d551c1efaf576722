// SPDX-License-Identifier: Apache-2.0

package import Bytes
internal import ClusterCore
internal import CommitLog
package import Completions
internal import HostCore
internal import Records

/// Asks a server for the archives and the local offsets of its replicas: a topic id and a u32 for each log.
package struct ArchiveStatesCall: PeerCall {
    /// For each open replica: topic id, u32 partition, u8 1 if it leads, i64 first and end of the offsets
    /// that it could upload, u8 1 and the state of the archive, or 0.
    package struct Response: PeerPayload {
        var holdings: [ArchiveHolding]
    }

    package static let kind = PeerCallKind.archiveStates
    package static let timeout = Duration.seconds(5)

    var logs: [LogID]
}

extension ArchiveStatesCall {
    package init(_ reader: inout ByteReader) throws(ByteReader.Malformed) {
        logs = try reader.listToEnd(of: LogID.init)
    }

    package func append(to bytes: inout [UInt8]) { for log in logs { log.append(to: &bytes) } }
}

extension ArchiveStatesCall.Response {
    package init(_ reader: inout ByteReader) throws(ByteReader.Malformed) {
        holdings = try reader.listToEnd { reader throws(ByteReader.Malformed) in
            let (log, leads) = (try LogID(&reader), try reader.flag())
            let (first, end) = (try Offset(&reader), try Offset(&reader))
            guard first <= end else { throw ByteReader.Malformed() }
            return ArchiveHolding(
                log: log, leads: leads, offsets: first..<end,
                state: try reader.flag() ? try ArchiveState(&reader) : nil)
        }
    }

    package func append(to bytes: inout [UInt8]) {
        for holding in holdings {
            holding.log.append(to: &bytes)
            bytes.append(holding.leads ? 1 : 0)
            holding.offsets.lowerBound.append(to: &bytes)
            holding.offsets.upperBound.append(to: &bytes)
            bytes.append(holding.state == nil ? 0 : 1)
            bytes += holding.state?.payload ?? []
        }
    }
}
