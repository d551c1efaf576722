// SPDX-License-Identifier: Apache-2.0

internal import Bytes
internal import Completions
internal import HostCore

/// Asks a server which of some directories have files; the response lists those.
///
/// For each: the group, the u32 assignment, and u8 1 for the files that were set aside or else 0.
struct FilesCall: PeerCall {
    typealias Response = FilesCall

    static let kind = PeerCallKind.files
    static let timeout = Duration.seconds(30)

    var logs: [UnopenedLog]
}

extension FilesCall {
    init(_ reader: inout ByteReader) throws(ByteReader.Malformed) {
        logs = try reader.listToEnd { reader throws(ByteReader.Malformed) in
            let (group, assignment) = (try reader.group(), try reader.integer(UInt32.self))
            let flag = try reader.integer(UInt8.self)
            guard flag < 2 else { throw ByteReader.Malformed() }
            return UnopenedLog(group: group, assignment: assignment, isAside: flag == 1)
        }
    }

    func append(to bytes: inout [UInt8]) {
        for log in logs {
            bytes.append(log.group)
            bytes.appendBigEndian(log.assignment)
            bytes.appendBigEndian(UInt8(log.isAside ? 1 : 0))
        }
    }
}
