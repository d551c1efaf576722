// SPDX-License-Identifier: Apache-2.0

internal import Bytes

/// A further Kafka listener of a server; its clients are told the listeners of the same name.
public struct NamedListener: Sendable, Equatable {
    /// The most named listeners of a server.
    public static let countMax = 8
    /// The beginning of the keys of their settings, which the name follows.
    public static let keyPrefix = "listen.kafka.named."

    /// The name, which is the same on all servers.
    public var name: String
    /// The address for clients, as `host:port`.
    public var address: String

    /// A listener with these values.
    public init(name: String, address: String) {
        self.name = name
        self.address = address
    }

    /// The listener that the key of a setting belongs to; `nil` for other keys.
    public static func name(inKey key: String) -> String? {
        guard key.hasPrefix(keyPrefix) else { return nil }
        return String(key.dropFirst(keyPrefix.count).prefix { $0 != "." })
    }

    func append(to bytes: inout [UInt8]) {
        bytes.appendText(name)
        bytes.appendText(address)
    }
}

extension ByteReader {
    /// Reads the named listeners of one server.
    mutating func namedListeners() throws(Malformed) -> [NamedListener] {
        let count = try integer(UInt32.self)
        guard count <= NamedListener.countMax else { throw Malformed() }
        var listeners: [NamedListener] = []
        for _ in 0..<count {
            listeners.append(NamedListener(name: try text(), address: try text()))
        }
        return listeners
    }
}
