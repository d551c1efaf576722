// SPDX-License-Identifier: Apache-2.0

internal import Bytes
public import Faults

/// The answer to a request in the metadata log.
///
/// ```
///  0  1  kind: 0 done, 1 server, 2 producer ids, 3 refused
///  1  …  server: u32 number
///        producer ids: i64 first, i64 end
///        refused: u16 error code, text message
/// ```
public enum ClusterOutcome: Sendable, Equatable {
    /// The state is as requested.
    case done
    /// The store was admitted as the server with this number.
    case server(UInt32)
    /// The server may give out these producer ids.
    case producerIDs(Range<Int64>)
    /// The request does not fit the state and has changed nothing.
    case refused(Fault)

    /// Whether the request was refused.
    public var isRefused: Bool {
        if case .refused = self { true } else { false }
    }

    /// The outcome's bytes.
    public var encoded: [UInt8] {
        var bytes: [UInt8] = []
        append(to: &bytes)
        return bytes
    }

    /// Decodes an outcome; `nil` if the bytes are malformed.
    public init?(_ bytes: [UInt8]) {
        var reader = ByteReader(bytes)
        do throws(ByteReader.Malformed) {
            self = try ClusterOutcome(&reader)
            try reader.expectEnd()
        } catch {
            return nil
        }
    }

    func append(to bytes: inout [UInt8]) {
        switch self {
        case .done: bytes.append(0)
        case .server(let number):
            bytes.append(1)
            bytes.appendBigEndian(number)
        case .producerIDs(let ids):
            bytes.append(2)
            bytes.appendBigEndian(ids.lowerBound)
            bytes.appendBigEndian(ids.upperBound)
        case .refused(let fault):
            bytes.append(3)
            bytes.appendBigEndian(UInt16(truncatingIfNeeded: fault.code.rawValue))
            bytes.appendText(fault.message)
        }
    }

    init(_ reader: inout ByteReader) throws(ByteReader.Malformed) {
        switch try reader.integer(UInt8.self) {
        case 0: self = .done
        case 1: self = .server(try reader.integer())
        case 2:
            let first = try reader.integer(Int64.self)
            let end = try reader.integer(Int64.self)
            guard 0 <= first, first <= end else { throw ByteReader.Malformed() }
            self = .producerIDs(first..<end)
        case 3:
            // A newer release may have refused with a code that this one does not know.
            let code = ErrorCode(rawValue: Int(try reader.integer(UInt16.self)))
            self = .refused(Fault(code ?? .internalError, try reader.text()))
        default: throw ByteReader.Malformed()
        }
    }
}
