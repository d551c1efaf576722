// SPDX-License-Identifier: Apache-2.0

/// The names and origins under which browsers may use the port, directly or through a proxy.
struct OwnSite: Sendable {
    /// Whether a host name belongs to this server.
    let isOwnName: @Sendable (String) -> Bool
    /// The origin of a proxy, such as `https://ops.example.com`; `nil` without one.
    let proxyOrigin: String?

    /// Whether the value of a `Host` header is an address, a name of this server, or the proxy's name.
    func admits(host: String) -> Bool {
        let name = PortGuard.name(in: host)
        return PortGuard.isAddress(host) || isOwnName(name)
            || name == proxyOrigin.flatMap(Self.host(of:)).map(PortGuard.name(in:))
    }

    /// Whether a page of an origin is the console itself.
    ///
    /// A proxy may replace `Host`. The origin must then be the configured one, or the browser must confirm
    /// that it has sent the request to the page's own origin, whose host is checked as `Host` would be.
    ///
    /// - Parameter isSameOrigin: Whether the browser has sent `Sec-Fetch-Site: same-origin`.
    func admits(origin: String, forHost host: String, isSameOrigin: Bool) -> Bool {
        guard let pageHost = Self.host(of: origin) else { return false }
        return pageHost == host || origin == proxyOrigin || isSameOrigin && admits(host: pageHost)
    }

    /// The host and the port of an HTTP origin.
    private static func host(of origin: String) -> String? {
        ["http://", "https://"].first(where: origin.hasPrefix)
            .map { String(origin.dropFirst($0.count)) }
    }
}
