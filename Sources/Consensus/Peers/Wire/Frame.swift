// SPDX-License-Identifier: Apache-2.0

internal import CommitLog

/// The unit of the protocol between servers.
///
/// Big-endian:
///
/// ```
///  at size field
///   0   4  length of the payload
///   4   4  CRC32C of the kind and the payload
///   8   1  kind
///   9   …  payload
/// ```
///
/// The checksum covers everything, although entries have their own: the fields between the entries
/// have none.
struct Frame: Sendable {
    /// The type of a frame's content.
    enum Kind: UInt8 {
        /// The identity of a server: ``Hello``.
        case hello = 1
        /// The proof that a server knows a key: ``Proof``.
        case proof = 2
        /// The end of a successful handshake; empty.
        case welcome = 3
        /// The reason for closing the connection during the handshake; UTF-8.
        case refusal = 4
        /// A `NodeMessage`.
        case messages = 5
        /// A one-way message: ``Note``.
        case note = 6
        /// A request: ``Call``.
        case call = 7
        /// The answer to a request: ``Answer``.
        case answer = 8
        /// A request for a ``pong``; empty, or padded as a probe.
        case ping = 9
        /// A sign of life: ``Pong``, or empty.
        case pong = 10
        /// A refusal for ever: the other server must stop; UTF-8.
        case dismissal = 11
    }

    /// The size of the fields before the payload.
    static let headSize = 9
    /// The maximum size of a payload: the largest entry of a log, and the fields of its message.
    static let payloadSizeMax = (64 << 20) + (64 << 10)
    /// The maximum size of a payload during the handshake.
    static let handshakeSizeMax = 4 << 10

    var kind: Kind
    var payload: EntryBytes
}

/// Why received bytes are not a valid frame.
enum FrameFlaw: Error, Equatable, CustomStringConvertible {
    case length(UInt32, max: Int)
    case unknownKind(UInt8)
    case checksum
    /// The content that cannot be decoded.
    case malformed(String)
    /// A frame of this kind may not be sent now.
    case unexpected(Frame.Kind)

    var description: String {
        switch self {
        // The first bytes of other protocols: a TLS record, "GET " and "POST".
        case .length(0x1603_0000...0x1603_04ff, _): "received a TLS handshake on a plaintext port"
        case .length(0x4745_5420, _), .length(0x504f_5354, _): "received an HTTP request"
        case .length(let length, let max): "frame size \(length) exceeds the limit of \(max) bytes"
        case .unknownKind(let kind): "unknown frame kind \(kind)"
        case .checksum: "frame checksum mismatch"
        case .malformed(let content): "malformed content: \(content)"
        case .unexpected(let kind): "unexpected frame: \(kind)"
        }
    }
}
