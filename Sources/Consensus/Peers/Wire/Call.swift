// SPDX-License-Identifier: Apache-2.0

internal import Bytes
internal import CommitLog

/// A request to another server.
///
/// ```
/// 8 id, unique on the connection │ 2 kind │ payload
/// ```
struct Call: Sendable, Equatable {
    var id: UInt64
    var kind: UInt16
    var payload: [UInt8]

    /// The bytes before the payload.
    var head: [UInt8] {
        var bytes: [UInt8] = []
        bytes.appendBigEndian(id)
        bytes.appendBigEndian(kind)
        return bytes
    }
}

extension Call {
    init(decoding payload: EntryBytes) throws(FrameFlaw) {
        var reader = ByteReader(payload.array)
        guard let id: UInt64 = try? reader.integer(), let kind: UInt16 = try? reader.integer()
        else {
            throw .malformed("a call")
        }
        self.init(id: id, kind: kind, payload: reader.rest())
    }
}
