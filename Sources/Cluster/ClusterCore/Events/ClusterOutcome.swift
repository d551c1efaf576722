// SPDX-License-Identifier: Apache-2.0

package import Bytes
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

    /// The outcome as its bytes hold it: a refusal has only its code and message.
    var withoutHint: ClusterOutcome {
        guard case .refused(let fault) = self else { return self }
        return .refused(Fault(fault.code, fault.message))
    }

    /// The outcome's bytes.
    public var encoded: [UInt8] {
        var bytes: [UInt8] = []
        append(to: &bytes)
        return bytes
    }

    /// Decodes an outcome; `nil` if the bytes are malformed.
    public init?(_ bytes: [UInt8]) { self.init(decoding: bytes) }
}

extension ClusterOutcome: ByteCodable {
    private enum Kind: UInt8, ByteCodable {
        case done = 0
        case server = 1
        case producerIDs = 2
        case refused = 3
    }

    package init(_ reader: inout ByteReader) throws(ByteReader.Malformed) {
        switch try reader.read(Kind.self) {
        case .done:
            self = .done
        case .server:
            self = .server(try reader.read())
        case .producerIDs:
            self = .producerIDs(try reader.readNonNegativeRange())
        case .refused:
            // A later release may have refused with a code that this release does not know.
            let code = ErrorCode(rawValue: Int(try reader.read(UInt16.self)))
            self = .refused(Fault(code ?? .internalError, try reader.read(String.self)))
        }
    }

    package func append(to bytes: inout [UInt8]) {
        switch self {
        case .done:
            bytes.write(Kind.done)
        case .server(let number):
            bytes.write(Kind.server)
            bytes.write(number)
        case .producerIDs(let ids):
            bytes.write(Kind.producerIDs)
            bytes.write(ids)
        case .refused(let fault):
            bytes.write(Kind.refused)
            bytes.write(UInt16(truncatingIfNeeded: fault.code.rawValue))
            bytes.write(fault.message)
        }
    }
}
