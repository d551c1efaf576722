// SPDX-License-Identifier: Apache-2.0

internal import Bytes
internal import CommitLog
internal import Faults

/// The answer to a ``Call``.
///
/// ```
/// 8 id of the call │ 1 flags: 0 failed, 1 with a hint, 2 with offsets │ …
///   succeeded: payload
///   failed:    4 code │ message │ hint │ 8 first offset, 8 end offset
/// ```
///
/// Texts have a length of 2 bytes.
struct Answer: Sendable, Equatable {
    private static let failedFlag: UInt8 = 1
    private static let hintFlag: UInt8 = 2
    private static let offsetsFlag: UInt8 = 4
    /// The maximum size of a text.
    private static let textSizeMax = 16 << 10

    var id: UInt64
    var result: Result<[UInt8], Fault>

    /// The bytes before the payload; all bytes of a failure.
    var head: [UInt8] {
        var bytes: [UInt8] = []
        bytes.appendBigEndian(id)
        guard case .failure(let fault) = result else { return bytes + [0] }
        bytes.append(
            Self.failedFlag | (fault.hint == nil ? 0 : Self.hintFlag)
                | (fault.validOffsets == nil ? 0 : Self.offsetsFlag))
        bytes.appendBigEndian(UInt32(fault.code.rawValue))
        bytes.append(text: fault.message, sizeMax: Self.textSizeMax)
        if let hint = fault.hint { bytes.append(text: hint, sizeMax: Self.textSizeMax) }
        if let offsets = fault.validOffsets {
            bytes.appendBigEndian(offsets.lowerBound)
            bytes.appendBigEndian(offsets.upperBound)
        }
        return bytes
    }

    /// The payload; empty for a failure.
    var payload: [UInt8] {
        if case .success(let payload) = result { payload } else { [] }
    }
}

extension Answer {
    init(decoding payload: EntryBytes) throws(FrameFlaw) {
        var reader = ByteReader(payload.array)
        guard let id: UInt64 = try? reader.integer(), let flags: UInt8 = try? reader.integer()
        else {
            throw .malformed("an answer")
        }
        guard flags != 0 else {
            self.init(id: id, result: .success(reader.rest()))
            return
        }
        guard flags & Self.failedFlag != 0, let fault = Self.fault(flags, from: &reader) else {
            throw .malformed("an answer")
        }
        self.init(id: id, result: .failure(fault))
    }

    private static func fault(_ flags: UInt8, from reader: inout ByteReader) -> Fault? {
        guard let code: UInt32 = try? reader.integer(),
            let message = reader.text(sizeMax: textSizeMax)
        else { return nil }
        // A newer server may know more codes.
        var fault = Fault(ErrorCode(rawValue: Int(code)) ?? .unexpectedAnswer, message)
        if flags & hintFlag != 0 {
            guard let hint = reader.text(sizeMax: textSizeMax) else { return nil }
            fault.hint = hint
        }
        if flags & offsetsFlag != 0 {
            guard let first: Int64 = try? reader.integer(), let end: Int64 = try? reader.integer(),
                first <= end
            else { return nil }
            fault.validOffsets = first..<end
        }
        return fault
    }
}
