// SPDX-License-Identifier: Apache-2.0

/// A name and a value that a client sends with its token in OAUTHBEARER (KIP-342).
package struct SaslExtension: Sendable, Equatable, CustomStringConvertible {
    private let name: Substring
    private let value: Substring

    /// Parses `name=value`; `nil` unless RFC 7628, section 3.1, allows both in a message.
    private init?(_ text: String) {
        let parts = text.split(separator: "=", maxSplits: 1)
        guard parts.count == 2, !text.hasPrefix("=") else { return nil }
        name = parts[0]
        value = parts[1]
        // The name `auth` is that of the token.
        guard name != "auth", name.allSatisfy({ $0.isASCII && $0.isLetter }),
            value.utf8.allSatisfy({ (0x21...0x7e).contains($0) })
        else { return nil }
    }

    /// Parses items of the form `name=value`; `nil` if one is invalid, or repeats a name.
    package static func list(_ items: [String]) -> [SaslExtension]? {
        let parsed = items.compactMap(SaslExtension.init)
        return Set(parsed.map(\.name)).count == items.count ? parsed : nil
    }

    package var description: String { "\(name)=\(value)" }
}
