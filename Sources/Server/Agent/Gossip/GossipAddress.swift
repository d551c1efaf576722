// SPDX-License-Identifier: Apache-2.0

/// Parses addresses of members, with or without a port.
public enum GossipAddress {
    /// The most seeds in one setting.
    public static let seedsMax = 64

    /// Parses `host`, `host:port`, `[v6]`, `[v6]:port` or `v6`.
    ///
    /// - Returns: `nil` for an invalid address or port 0.
    public static func parse(_ text: String) -> ListenAddress? {
        let withPort: String
        if text.hasPrefix("[") {
            withPort = text.hasSuffix("]") ? "\(text):\(GossipSettings.defaultPort)" : text
        } else {
            switch text.count(where: { $0 == ":" }) {
            case 0: withPort = "\(text):\(GossipSettings.defaultPort)"
            case 1: withPort = text
            default: withPort = "[\(text)]:\(GossipSettings.defaultPort)"
            }
        }
        guard let address = ListenAddress(withPort), address.port > 0 else { return nil }
        return address
    }

    /// Parses addresses separated by commas or spaces; `nil` if one is invalid or there are too many.
    @Sendable static func list(_ text: String) -> [ListenAddress]? {
        if let addresses = addresses(in: text[...]) { return addresses }
        // Helm prints a list as `[a b]`.
        guard text.hasPrefix("["), text.hasSuffix("]") else { return nil }
        return addresses(in: text.dropFirst().dropLast())
    }

    private static func addresses(in text: Substring) -> [ListenAddress]? {
        let words = text.split { $0 == "," || $0.isWhitespace }.map(String.init)
        guard words.count <= seedsMax else { return nil }
        var addresses: [ListenAddress] = []
        for word in words {
            guard let address = parse(word) else { return nil }
            if !addresses.contains(address) { addresses.append(address) }
        }
        return addresses
    }
}

extension ListenAddress {
    /// Whether the address stands for all addresses of the machine.
    var isUnspecified: Bool { host.allSatisfy("0.:".contains) }
}
