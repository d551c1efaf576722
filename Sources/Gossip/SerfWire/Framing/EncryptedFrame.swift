// SPDX-License-Identifier: Apache-2.0

internal import Bytes

/// The layout of data encrypted with AES-GCM; the Membership module does the encryption.
///
///     packet      version u8   nonce{12}   ciphertext   tag{16}
///     stream      0a   length u32 big endian of what follows   version nonce ciphertext tag
///
/// The additional authenticated data is the label in a packet; in a stream it is the first five
/// bytes of the stream and then the label, in both directions.
///
/// Version 1 encrypts the message unchanged. Version 0 first pads it to a multiple of 16 bytes
/// (PKCS #7, at least one byte); only nodes with memberlist's protocol 1 send it.
public struct EncryptedFrame: Sendable, Hashable {
    /// 0 or 1.
    public var version: UInt8
    /// Twelve bytes that must never repeat with the same key.
    public var nonce: ArraySlice<UInt8>
    public var ciphertext: ArraySlice<UInt8>
    /// The authentication tag, 16 bytes.
    public var tag: ArraySlice<UInt8>

    public static let nonceSize = 12
    public static let tagSize = 16
    /// The version to send.
    public static let currentVersion: UInt8 = 1
    /// The size of the type byte and the length before the frame in a stream.
    public static let streamHeaderSize = 5
    /// The maximum size of a frame in a stream: 20 MiB.
    public static let streamFrameMax = 20 << 20

    /// Returns the maximum overhead of encryption: 29 bytes, and up to 16 more for version 0.
    public static func overhead(version: UInt8) -> Int {
        let bare = 1 + nonceSize + tagSize
        return version == 0 ? bare + 16 : bare
    }

    /// Creates a frame from its parts.
    public init(version: UInt8, nonce: [UInt8], ciphertext: [UInt8], tag: [UInt8]) {
        precondition(nonce.count == Self.nonceSize, "a nonce has \(Self.nonceSize) bytes")
        precondition(tag.count == Self.tagSize, "a tag has \(Self.tagSize) bytes")
        self.version = version
        self.nonce = nonce[...]
        self.ciphertext = ciphertext[...]
        self.tag = tag[...]
    }

    /// Parses a packet.
    public init(packet: [UInt8]) throws(WireError) {
        try self.init(frame: packet[...])
    }

    /// Parses a stream body, which must extend exactly from `0a` to the end of the tag.
    public init(stream: [UInt8]) throws(WireError) {
        guard let first = stream.first else { throw .truncated }
        guard first == SwimType.encrypt else { throw .unknownType(first) }
        guard stream.count >= Self.streamHeaderSize else { throw .truncated }
        let length = stream[1..<Self.streamHeaderSize].reduce(0) { $0 << 8 | Int($1) }
        guard length <= Self.streamFrameMax else { throw .tooLong(limit: Self.streamFrameMax) }
        let frame = stream[Self.streamHeaderSize...]
        guard frame.count >= length else { throw .truncated }
        guard frame.count == length else {
            throw .malformed("an encrypted stream has trailing data after its frame")
        }
        try self.init(frame: frame)
    }

    private init(frame: ArraySlice<UInt8>) throws(WireError) {
        guard let version = frame.first else { throw .truncated }
        guard version <= 1 else { throw .unsupported("encryption version \(version)") }
        guard frame.count >= 1 + Self.nonceSize + Self.tagSize else { throw .truncated }
        let nonceEnd = frame.startIndex + 1 + Self.nonceSize
        let tagStart = frame.endIndex - Self.tagSize
        self.version = version
        nonce = frame[(frame.startIndex + 1)..<nonceEnd]
        ciphertext = frame[nonceEnd..<tagStart]
        tag = frame[tagStart...]
    }

    /// Returns whether a stream body is encrypted.
    public static func isStream(_ body: [UInt8]) -> Bool {
        body.first == SwimType.encrypt
    }

    /// The size of the frame in bytes, without the header of a stream.
    public var size: Int { 1 + nonce.count + ciphertext.count + tag.count }

    /// Returns the frame as a packet.
    public func packet() -> [UInt8] {
        var bytes: [UInt8] = []
        bytes.reserveCapacity(size)
        append(to: &bytes)
        return bytes
    }

    /// Returns the frame as a stream body.
    public func stream() -> [UInt8] {
        var bytes = Self.streamHeader(frameSize: size)
        bytes.reserveCapacity(bytes.count + size)
        append(to: &bytes)
        return bytes
    }

    private func append(to bytes: inout [UInt8]) {
        bytes.append(version)
        bytes.append(contentsOf: nonce)
        bytes.append(contentsOf: ciphertext)
        bytes.append(contentsOf: tag)
    }

    // MARK: Additional data

    /// Returns the additional authenticated data of a packet.
    public static func packetAdditionalData(label: [UInt8]) -> [UInt8] {
        label
    }

    /// Returns the additional authenticated data of a stream body.
    ///
    /// - Parameters:
    ///   - size: The size of the frame, from its version to its tag.
    ///   - label: The cluster's label; empty for none.
    public static func streamAdditionalData(frameSize size: Int, label: [UInt8]) -> [UInt8] {
        streamHeader(frameSize: size) + label
    }

    /// Returns the size of the frame for a message.
    public static func size(ofMessage count: Int, version: UInt8 = currentVersion) -> Int {
        let content = version == 0 ? count + 16 - count % 16 : count
        return 1 + nonceSize + content + tagSize
    }

    private static func streamHeader(frameSize: Int) -> [UInt8] {
        precondition(
            frameSize <= streamFrameMax, "a frame of \(frameSize) bytes is too long for a stream")
        var header = [SwimType.encrypt]
        header.appendBigEndian(UInt32(frameSize))
        return header
    }

    // MARK: Padding in version 0

    /// Returns the message in a decrypted plaintext: removes the padding in version 0.
    public func message(ofPlaintext plaintext: [UInt8]) throws(WireError) -> [UInt8] {
        guard version == 0 else { return plaintext }
        guard let last = plaintext.last, plaintext.count % 16 == 0, 1...16 ~= last else {
            throw .malformed("a message of encryption version 0 is not padded")
        }
        let padding = plaintext.suffix(Int(last))
        guard padding.allSatisfy({ $0 == last }) else {
            throw .malformed("a message of encryption version 0 is not padded")
        }
        return [UInt8](plaintext.dropLast(Int(last)))
    }

    /// Returns the plaintext to encrypt for a message: adds the padding in version 0.
    public static func plaintext(ofMessage message: [UInt8], version: UInt8) -> [UInt8] {
        guard version == 0 else { return message }
        let count = 16 - message.count % 16
        return message + [UInt8](repeating: UInt8(count), count: count)
    }
}
