// SPDX-License-Identifier: Apache-2.0

internal import Buckets
internal import Bytes
internal import Glibc

/// The HTTP proxy that the variables `https_proxy`, `http_proxy` and `no_proxy` choose for a URL.
struct ProxyChoice: Hashable {
    /// Loopback, the unspecified addresses, and the link-local blocks of metadata services.
    private static let alwaysDirect = [
        "localhost", "127.0.0.0/8", "::1", "0.0.0.0", "::", "169.254.0.0/16", "fe80::/10",
        "fd00:ec2::/32",
    ]

    /// The variable that names the proxy.
    let variable: String
    let host: String
    let port: Int
    /// The user and the password, joined by a colon; `nil` without a login.
    let login: String?

    /// The proxy as messages name it, without the login.
    var summary: String { "the proxy \(Refusal.excerpt(HostPort.text(host, port))) (\(variable))" }

    /// Chooses the proxy for a server; `nil` for a direct connection.
    init?(for server: String, port: Int, usesTLS: Bool, variables: (String) -> String?)
        throws(Failure)
    {
        guard let (name, url) = Self.setting(usesTLS ? "https_proxy" : "http_proxy", in: variables)
        else { return nil }
        let listed = Self.setting("no_proxy", in: variables)?.value ?? ""
        let exceptions = listed.split { $0 == "," || $0.isWhitespace }.map { $0.lowercased() }
        let server = Self.bare(server.lowercased())
        guard
            !(Self.alwaysDirect + exceptions).contains(where: {
                Self.matches($0, server, port: port)
            })
        else { return nil }
        // NIOSSL would compare the certificate with the address of the proxy.
        guard !usesTLS || Self.address(server) == nil else {
            throw Failure(
                .unavailable,
                "the certificate of \(server) cannot be verified through the proxy of \(name); "
                    + "use a host name, or add the address to NO_PROXY")
        }
        try self.init(url, variable: name)
    }

    private init(_ url: String, variable: String) throws(Failure) {
        var rest = url[...].trimmed
        if rest.lowercased().hasPrefix("http://") { rest = rest.dropFirst("http://".count) }
        if rest.hasSuffix("/") { rest = rest.dropLast() }
        let at = rest.lastIndex(of: "@")
        let server = String(at.map { rest[$0...].dropFirst() } ?? rest)
        guard !rest.contains("://"), let parts = HostPort(server) ?? HostPort("\(server):80") else {
            // The value may hold a password.
            throw Failure(
                .unavailable, "\(variable) must have the form http://[USER:PASSWORD@]HOST[:PORT]")
        }
        (self.variable, host, port) = (variable, parts.host, Int(parts.port))
        login = at.map { PercentEncoding.decode(rest[..<$0]) }.map {
            $0.contains(":") ? $0 : $0 + ":"
        }
    }

    /// A variable that is not empty; as in curl, its name in lower case comes first.
    private static func setting(_ name: String, in variables: (String) -> String?)
        -> (name: String, value: String)?
    {
        [name, name.uppercased()].map { (name: $0, value: variables($0) ?? "") }
            .first { !$0.value.isEmpty }
    }

    /// Whether an entry of `no_proxy` covers a server: `*`, a domain, an address or a CIDR block.
    private static func matches(_ entry: String, _ server: String, port: Int) -> Bool {
        guard entry != "*" else { return true }
        let parts = HostPort(entry)
        guard parts.map({ Int($0.port) == port }) ?? true else { return false }
        let pattern = bare(parts?.host ?? entry)
        if let own = address(server) { return block(pattern, contains: own) }
        let domain = pattern.trimmingPrefix("*").trimmingPrefix(".")
        return server == domain || server.hasSuffix(".\(domain)")
    }

    private static func block(_ text: String, contains member: UInt128) -> Bool {
        let parts = text.split(separator: "/", maxSplits: 1).map(String.init)
        let width = text.contains(":") ? 128 : 32
        guard let first = parts.first.flatMap(address),
            let length = parts.count == 2 ? Int(parts[1]) : width, (0...width).contains(length)
        else { return false }
        return (first ^ member) >> (width - length) == 0
    }

    /// A host without the brackets of an IPv6 address and the final dot of a name.
    private static func bare(_ host: String) -> String {
        (host.hasSuffix(".") ? String(host.dropLast()) : host).filter { !"[]".contains($0) }
    }

    /// An IP address as a number, with IPv4 mapped into IPv6; `nil` for a name.
    private static func address(_ text: String) -> UInt128? {
        var bytes = [UInt8](repeating: 0, count: 16)
        guard inet_pton(AF_INET6, text.contains(":") ? text : "::ffff:\(text)", &bytes) == 1 else {
            return nil
        }
        return bytes.reduce(0) { $0 << 8 | UInt128($1) }
    }
}
