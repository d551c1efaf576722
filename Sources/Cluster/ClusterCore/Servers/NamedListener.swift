// SPDX-License-Identifier: Apache-2.0

package import Bytes

/// An additional Kafka listener; its clients are directed to the listeners of the same name on other servers.
public struct NamedListener: Sendable, Equatable {
    /// The most named listeners of a server.
    public static let countMax = 8
    /// The prefix of a named listener's settings; the listener's name follows it.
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
}

extension NamedListener: ByteCodable {
    package init(_ reader: inout ByteReader) throws(ByteReader.Malformed) {
        name = try reader.read()
        address = try reader.read()
    }

    package func append(to bytes: inout [UInt8]) {
        bytes.write(name)
        bytes.write(address)
    }
}

extension ByteReader {
    /// Reads the named listeners of one server; checks their count before it reads them.
    mutating func readNamedListeners() throws(Malformed) -> [NamedListener] {
        let count = try read(UInt32.self)
        guard count <= NamedListener.countMax else { throw Malformed() }
        var listeners: [NamedListener] = []
        for _ in 0..<count { listeners.append(try read()) }
        return listeners
    }
}
