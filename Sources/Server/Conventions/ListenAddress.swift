// SPDX-License-Identifier: Apache-2.0

internal import Bytes

/// An address to listen on: a host or IP address, and a port.
public struct ListenAddress: Sendable, Equatable, CustomStringConvertible {
    /// An IPv4 or IPv6 address without brackets, or `localhost`.
    public var host: String
    /// The port; 0 for any free port.
    public var port: Int

    /// An address with this host and port.
    public init(host: String, port: Int) {
        self.host = host
        self.port = port
    }

    /// Parses a text such as `127.0.0.1:8400` or `[::1]:8400`.
    public init?(_ text: String) {
        // Other characters come from a mistake, such as a variable that nothing has expanded.
        guard let parts = HostPort(text),
            parts.host.allSatisfy({ $0.isLetter || $0.isNumber || ".-_:%".contains($0) })
        else { return nil }
        self.init(host: parts.host, port: Int(parts.port))
    }

    /// Parses an address to listen on, where `:8400` stands for all IPv4 addresses.
    package init?(listening text: String) {
        self.init(text.hasPrefix(":") ? "0.0.0.0\(text)" : text)
    }

    /// Host and port, IPv6 in brackets.
    public var description: String { HostPort.text(host, port) }
}

extension ListenAddress {
    /// Whether only this machine reaches the address; `nil` for a name that must be looked up.
    public var isLoopback: Bool? {
        if host == "localhost" || host == "::1" { return true }
        if host.contains(":") { return false }
        let parts = host.split(separator: ".", omittingEmptySubsequences: false)
        let isIPv4 = parts.count == 4 && parts.allSatisfy { UInt8($0) != nil }
        return isIPv4 ? parts[0] == "127" : nil
    }
}
