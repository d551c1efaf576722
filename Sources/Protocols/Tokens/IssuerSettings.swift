// SPDX-License-Identifier: Apache-2.0

internal import AccessCore
internal import Bytes

/// The settings `auth.issuers.NAME.*`: an issuer whose tokens a server accepts.
package struct IssuerSettings: Sendable, Equatable {
    package static let keyPrefix = "auth.issuers."
    /// The group of a Kubernetes service account, before the name of its namespace.
    static let namespaceGroup = "system:serviceaccounts:"

    package let name: String
    /// The `iss` of its tokens, and the base of its discovery document.
    package var url = ""
    package var audiences: [String] = []
    /// The clients whose tokens need no `aud`.
    package var clientIDs: [String] = []
    /// The accepted values of the header's `typ`; `none` stands for a header without it.
    ///
    /// If empty, every type is accepted that is not known to have another purpose.
    package var tokenTypes: [String] = []
    package var userClaim = "sub"
    /// Empty for none.
    package var groupsClaim = ""
    /// Whether a token without the claim of the groups is refused.
    package var requiresGroups = false
    /// The text before the names of its users and groups.
    package var prefix: String
    /// The file with the CA certificates of its endpoints; empty for those of the system.
    package var authorities = ""
    /// Empty for the URL in the discovery document.
    package var keysURL = ""
    /// The file with a token for ``url`` and ``keysURL``; empty for none.
    package var tokenFile = ""

    /// The defaults.
    package init(name: String) {
        self.name = name
        prefix = name + "/"
    }

    /// The beginning of all groups that its tokens can have.
    package var groupPrefix: String { groupsClaim.isEmpty ? prefix + Self.namespaceGroup : prefix }

    /// Whether a token can lose its groups by lacking their claim.
    package var hasOptionalGroups: Bool { !groupsClaim.isEmpty && !requiresGroups }

    /// Whether both issuers can name the same user or group.
    package func sharesNames(with other: Self) -> Bool {
        prefix.utf8.starts(with: other.prefix.utf8) || other.prefix.utf8.starts(with: prefix.utf8)
    }

    /// Whether a token is meant for this cluster: by its `aud`, or without one by its `client_id`.
    package func isAudience(of token: WebToken) -> Bool {
        guard token.claims["aud"] == nil else {
            return token.audiences.contains { audiences.contains(where: $0.isIdentical) }
        }
        return token.clientID.map { clientIDs.contains(where: $0.isIdentical) } ?? false
    }

    /// The full key of one of the settings, such as `url`.
    package func key(_ setting: String) -> String { "\(Self.keyPrefix)\(name).\(setting)" }

    /// Whether nobody on the network can read or change a request to a URL.
    package static func isSecure(_ url: String) -> Bool {
        guard url.utf8.allSatisfy({ 0x21...0x7e ~= $0 }), !url.contains(where: "#\\".contains),
            let scheme = ["https://", "http://"].first(where: url.hasPrefix)
        else { return false }
        let authority = String(url.dropFirst(scheme.count).prefix { !"/?".contains($0) })
        guard !authority.contains("@"),
            let host = (HostPort(authority) ?? HostPort(authority + ":1"))?.host
        else { return false }
        let numbers = host.split(separator: ".", omittingEmptySubsequences: false).map { UInt8($0) }
        return scheme == "https://" || host == "localhost" || host == "::1"
            || numbers.count == 4 && numbers[0] == 127 && !numbers.contains(nil)
    }
}
