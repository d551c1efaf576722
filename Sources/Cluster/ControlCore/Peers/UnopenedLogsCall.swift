// SPDX-License-Identifier: Apache-2.0

package import Bytes
internal import Completions
package import HostCore
internal import Replication

/// Asks a server which of the listed replica directories contain files.
///
/// The response lists the directories that contain files. Each entry of the request and the
/// response has:
///
/// - the topic id and the partition (u32)
/// - the replica's assignment number (u32), or 0 for the metadata log
/// - 1 for the old files that a rebuild has set aside, or 0 for the current files (u8)
struct UnopenedLogsCall: PeerCall {
    typealias Response = UnopenedLogsCall

    static let kind = PeerCallKind.files
    static let timeout = Duration.seconds(30)

    var logs: [UnopenedLog]
}

extension UnopenedLogsCall {
    init(_ reader: inout ByteReader) throws(ByteReader.Malformed) {
        logs = try reader.readToEnd()
    }

    func append(to bytes: inout [UInt8]) { bytes.write(toEnd: logs) }
}

extension UnopenedLog: ByteCodable {
    package init(_ reader: inout ByteReader) throws(ByteReader.Malformed) {
        let group = try reader.read(RaftGroupID.self)
        let number = try reader.read(UInt32.self)
        self.init(
            group: group, assignment: group == .metadata && number == 0 ? nil : number,
            isFromBeforeRebuild: try reader.readStrictBool())
    }

    package func append(to bytes: inout [UInt8]) {
        bytes.write(group)
        bytes.write(assignment ?? 0)
        bytes.write(isFromBeforeRebuild)
    }
}
