// SPDX-License-Identifier: Apache-2.0

internal import Bytes
internal import CommitLog

/// A one-way message between servers.
///
/// ```
/// 2 kind │ payload
/// ```
struct Note: Sendable, Equatable {
    var kind: UInt16
    var payload: [UInt8]

    /// The bytes before the payload.
    var head: [UInt8] {
        var bytes: [UInt8] = []
        bytes.appendBigEndian(kind)
        return bytes
    }
}

extension Note {
    init(decoding payload: EntryBytes) throws(FrameFlaw) {
        var reader = ByteReader(payload.array)
        guard let kind: UInt16 = try? reader.integer() else { throw .malformed("a note") }
        self.init(kind: kind, payload: reader.rest())
    }
}
