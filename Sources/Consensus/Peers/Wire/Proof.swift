// SPDX-License-Identifier: Apache-2.0

internal import Bytes
internal import CommitLog

/// The codes that prove the knowledge of a key, one for each key of the sender.
///
/// ```
/// 1 number of codes, at most 16 │ 32 bytes each
/// ```
///
/// A server without keys sends no codes.
struct Proof: Sendable, Equatable {
    static let codesMax = 16
    static let codeSize = 32

    var codes: [[UInt8]]

    var encoded: [UInt8] { [UInt8(codes.count)] + codes.joined() }
}

extension Proof {
    init(decoding payload: EntryBytes) throws(FrameFlaw) {
        var reader = ByteReader(payload.array)
        guard let count: UInt8 = try? reader.integer(), count <= Self.codesMax,
            payload.count == 1 + Int(count) * Self.codeSize
        else { throw .malformed("a proof") }
        codes = (0..<count).compactMap { _ in try? reader.fixed(Self.codeSize) }
    }
}
