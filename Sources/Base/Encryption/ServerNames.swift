// SPDX-License-Identifier: Apache-2.0

/// The names that the certificates of a cluster's servers have.
public struct ServerNames: Sendable, Equatable {
    /// A name that belongs to a server.
    enum Match: Equatable {
        /// All servers have this name.
        case anyServer
        /// The name ends in the id of one node.
        case node(String)
    }

    private static let scheme = "spiffe://"

    /// Names; a `*` at the end stands for the id of a node.
    private var patterns: [String]

    /// Names from the settings.
    public init(_ patterns: [String]) { self.patterns = patterns }

    /// The names of servers like the one with this certificate: `spiffe://DOMAIN/server/*` if it has
    /// such a name, else the same name.
    init?(like certificate: DecodedCertificate) {
        guard let name = certificate.name else { return nil }
        let parts = name.split(separator: "/", omittingEmptySubsequences: false)
        if name.hasPrefix(Self.scheme), parts.count == 5, parts[3] == "server" {
            patterns = ["\(parts[..<4].joined(separator: "/"))/*"]
        } else {
            patterns = [name]
        }
    }

    var isEmpty: Bool { patterns.isEmpty }

    /// Whether a name belongs to a server, and to which one.
    ///
    /// Names are compared as bytes: `String` would equate different spellings of a character.
    func match(_ name: String) -> Match? {
        let name = Array(name.utf8)
        for pattern in patterns.map({ Array($0.utf8) }) {
            if name == pattern { return .anyServer }
            let prefix = pattern.dropLast()
            guard pattern.last == UInt8(ascii: "*"), name.starts(with: prefix) else { continue }
            let id = name.dropFirst(prefix.count)
            if !id.isEmpty, !id.contains(UInt8(ascii: "/")) {
                return .node(String(decoding: id, as: UTF8.self))
            }
        }
        return nil
    }
}
