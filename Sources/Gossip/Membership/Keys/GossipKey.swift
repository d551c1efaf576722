// SPDX-License-Identifier: Apache-2.0

internal import Bytes

/// A key for packet encryption: 16, 24 or 32 bytes, for AES-128, -192 or -256 in GCM.
///
/// Its descriptions contain only its size.
public struct GossipKey: Sendable, Hashable {
    /// The bytes of the key.
    public let bytes: [UInt8]

    /// Creates a key from its bytes.
    public init(bytes: [UInt8]) throws(MembershipError) {
        guard [16, 24, 32].contains(bytes.count) else {
            throw MembershipError(
                .invalidKey, "a key must have 16, 24 or 32 bytes, not \(bytes.count)")
        }
        self.bytes = bytes
    }

    /// Creates a key from base64, the format that `serf keygen` prints.
    public init(base64: String) throws(MembershipError) {
        guard let bytes = Base64.decode(base64) else {
            throw MembershipError(
                .invalidKey,
                "the key (\(base64.utf8.count) characters) is not valid base64; generate one "
                    + "with 'openssl rand -base64 32'")
        }
        try self.init(bytes: bytes)
    }

    /// Returns a new key of 32 bytes from the system's random generator.
    public static func random() -> GossipKey {
        var generator = SystemRandomNumberGenerator()
        let bytes = (0..<32).map { _ in UInt8.random(in: 0...255, using: &generator) }
        // 32 bytes are a valid size.
        return GossipKey(checked: bytes)
    }

    /// Creates a key whose size a keyring has already checked.
    init(checked bytes: [UInt8]) { self.bytes = bytes }

    /// The key in base64, the format that ``init(base64:)`` reads.
    ///
    /// A secret: with it, all packets can be read and forged.
    public var base64: String { Base64.encode(bytes) }
}

extension GossipKey: CustomStringConvertible, CustomDebugStringConvertible, CustomReflectable {
    /// The size of the key.
    public var description: String { "a key of \(bytes.count) bytes" }
    /// The size of the key.
    public var debugDescription: String { description }
    /// An empty mirror, which hides the key.
    public var customMirror: Mirror { Mirror(self, children: []) }
}
