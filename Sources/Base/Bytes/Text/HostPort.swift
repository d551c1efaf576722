// SPDX-License-Identifier: Apache-2.0

/// A host and a port, as in `127.0.0.1:8400` or `[::1]:8400`.
package struct HostPort {
    /// A name or an IP address, without brackets.
    package var host: String
    package var port: UInt16

    /// Parses a text; an IPv6 address needs its brackets.
    package init?(_ text: String) {
        guard let colon = text.lastIndex(of: ":"),
            let port = UInt16(text[text.index(after: colon)...])
        else { return nil }
        var host = text[..<colon]
        if host.hasPrefix("["), host.hasSuffix("]") {
            host = host.dropFirst().dropLast()
        } else if host.contains(":") {
            return nil
        }
        guard !host.isEmpty, !host.contains(where: { $0.isWhitespace || $0 == "/" }) else {
            return nil
        }
        self.host = String(host)
        self.port = port
    }

    /// Joins a host and a port, with an IPv6 address in brackets.
    package static func text(_ host: String, _ port: some BinaryInteger) -> String {
        host.contains(":") ? "[\(host)]:\(port)" : "\(host):\(port)"
    }
}
