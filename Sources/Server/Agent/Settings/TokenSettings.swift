// SPDX-License-Identifier: Apache-2.0

internal import AccessCore
package import Tokens

/// The issuers whose tokens a server accepts, and the console's login at one of them.
package struct TokenSettings: Sendable, Equatable {
    /// The issuers, sorted by name.
    package private(set) var issuers: [IssuerSettings] = []
    /// The name of the console's issuer; empty for none.
    var consoleIssuer = ""
    var consoleClientID = ""
    var consoleScope = "openid profile email"
    /// Empty for none.
    var consoleAudience = ""
    /// Empty for a public client.
    var consoleSecretFile = ""

    /// A warning for each pair of issuers that can name the same user or group.
    var prefixWarnings: [String] {
        issuers.indices.flatMap { index in
            let first = issuers[index]
            return issuers[(index + 1)...].filter(first.sharesNames).map {
                "\(first.key("prefix")) and \($0.key("prefix")) overlap: tokens of one issuer can "
                    + "get the rights of the other's users and groups"
            }
        }
    }

    /// A warning for each administrator that no token can name.
    func warnings(for administrators: Administrators) -> [String] {
        administrators.text.split(separator: ", ").filter { entry in
            entry.hasPrefix("token:") && !issuers.contains { entry.hasPrefix("token:" + $0.prefix) }
        }.map {
            "auth.admins: \($0) matches nobody; a token's user begins with its issuer's prefix"
        }
    }

    /// The settings of an issuer; the defaults for an unknown name.
    subscript(name: String) -> IssuerSettings {
        get { issuers.first { $0.name == name } ?? IssuerSettings(name: name) }
        set {
            issuers = (issuers.filter { $0.name != name } + [newValue]).sorted { $0.name < $1.name }
        }
    }
}
