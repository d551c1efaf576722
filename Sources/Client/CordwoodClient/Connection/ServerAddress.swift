// SPDX-License-Identifier: Apache-2.0

internal import Bytes
internal import GRPCCore
internal import GRPCNIOTransportHTTP2Posix

/// A server's address: `host`, `host:port`, `[v6]` or `[v6]:port`, or `unix:PATH` for a socket on this
/// machine.
struct ServerAddress: Equatable, CustomStringConvertible {
    static let defaultPort = 8400
    private static let socketScheme = "unix:"

    let host: String
    let port: Int
    /// The path of a Unix socket; `nil` for a port.
    let socket: String?

    /// Parses an address in any of the forms above.
    init(_ text: String) throws(CordwoodError) {
        let invalid = CordwoodError(
            .invalidArgument, "invalid address \"\(text)\"",
            hint: "Specify host:port, such as 127.0.0.1:8400 or [::1]:8400.")
        // Without a slash it is a host with this name.
        if text.hasPrefix(Self.socketScheme), text.contains("/") {
            host = "localhost"
            port = 0
            socket = String(text.dropFirst(Self.socketScheme.count))
            return
        }
        var host = Substring(text)
        var digits: Substring?
        if text.hasPrefix("[") {
            guard let bracket = text.firstIndex(of: "]") else { throw invalid }
            host = text[..<bracket].dropFirst()
            let rest = text[bracket...].dropFirst()
            guard rest.isEmpty || rest.hasPrefix(":") else { throw invalid }
            digits = rest.isEmpty ? nil : rest.dropFirst()
        } else if let colon = text.firstIndex(of: ":") {
            host = text[..<colon]
            digits = text[colon...].dropFirst()
        }
        let port = digits.map { Int($0) } ?? Self.defaultPort
        guard let port, (1...65535).contains(port), !host.isEmpty,
            host.utf8.allSatisfy({ $0 > 0x20 && $0 < 0x7f && $0 != UInt8(ascii: "/") })
        else { throw invalid }
        self.host = String(host)
        self.port = port
        socket = nil
    }

    /// The address without `https://`, which stands for TLS, and without the slash that browsers add.
    static func withoutScheme(_ text: String) -> String {
        let scheme = "https://"
        guard text.hasPrefix(scheme) else { return text }
        let address = text.dropFirst(scheme.count)
        return String(address.hasSuffix("/") ? address.dropLast() : address)
    }

    /// The name that a server's certificate must have; `nil` for an IP address.
    var hostName: String? { isV6 || isV4 ? nil : host }

    /// Whether the address is one of this machine that no other can have.
    var isLoopback: Bool { host == "localhost" || host == "::1" || isV4 && host.hasPrefix("127.") }

    var description: String {
        if let socket { return Self.socketScheme + socket }
        return HostPort.text(host, port)
    }

    /// The target for the gRPC transport.
    var target: any ResolvableTarget {
        if let socket { return .unixDomainSocket(path: socket, authority: host) }
        if isV6 { return .ipv6(address: host, port: port) }
        if isV4 { return .ipv4(address: host, port: port) }
        return .dns(host: host, port: port)
    }

    private var isV6: Bool { host.contains(":") }

    private var isV4: Bool {
        let parts = host.split(separator: ".", omittingEmptySubsequences: false)
        return parts.count == 4 && parts.allSatisfy { UInt8($0) != nil }
    }
}
