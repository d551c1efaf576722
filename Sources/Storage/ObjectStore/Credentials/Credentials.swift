// SPDX-License-Identifier: Apache-2.0

/// An access key, which is never printed.
struct Credentials: Sendable, Equatable, CustomStringConvertible {
    let keyID: String
    let secret: String
    /// The session token of temporary credentials, or empty.
    let token: String
    /// The end of temporary credentials, in milliseconds since 1970.
    var expiry: Int64?

    /// Returns `nil` if a part is missing, or is not fit for a header.
    init?(keyID: String?, secret: String?, token: String?, expiry: Int64? = nil) {
        guard let keyID, let secret, !keyID.isEmpty, !secret.isEmpty,
            (keyID + (token ?? "")).utf8.allSatisfy({ 0x21...0x7e ~= $0 })
        else { return nil }
        (self.keyID, self.secret, self.token, self.expiry) = (keyID, secret, token ?? "", expiry)
    }

    /// Reads Amazon's variables.
    init?(variables: (String) -> String?) {
        self.init(
            keyID: variables("AWS_ACCESS_KEY_ID"), secret: variables("AWS_SECRET_ACCESS_KEY"),
            token: variables("AWS_SESSION_TOKEN"))
    }

    /// Reads the default profile of Amazon's credentials file, or a shell's assignments.
    init?(file text: String) {
        var values: [String: String] = [:]
        var isDefault = true
        for line in text.split(whereSeparator: \.isNewline).map(\.trimmed) {
            if line.hasPrefix("[") { isDefault = line.hasPrefix("[default]") }
            guard isDefault, let equals = line.firstIndex(of: "=") else { continue }
            // The name of a comment keeps its # or ;, and so matches nothing.
            let name = line[..<equals].trimmingPrefix("export ").trimmed.uppercased()
            var value = line[equals...].dropFirst().trimmed
            if let quote = value.first, "\"'".contains(quote) {
                value = value.dropFirst().prefix { $0 != quote }
            } else {
                value = value.prefix { !$0.isWhitespace }
            }
            values[name] = String(value)
        }
        self.init { values[$0] }
    }

    var description: String { "credentials" }

    /// The texts to remove from messages; the id too, since users confuse it with the secret.
    var secrets: [String] { [token, secret, keyID] }
}

extension Substring {
    /// The text without white space at its ends.
    var trimmed: Substring {
        let rest = drop(while: \.isWhitespace)
        return rest.lastIndex { !$0.isWhitespace }.map { rest[...$0] } ?? rest
    }
}
