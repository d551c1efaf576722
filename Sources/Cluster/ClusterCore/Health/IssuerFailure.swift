// SPDX-License-Identifier: Apache-2.0

/// An issuer of tokens whose keys a server could not fetch at its last attempt.
package struct IssuerFailure: Sendable, Equatable {
    /// The issuer's name in the settings.
    package var issuer: String
    package var reason: String
    /// Whether the server still verifies tokens with earlier keys.
    package var hasKeys: Bool

    package init(issuer: String, reason: String, hasKeys: Bool) {
        self.issuer = issuer
        self.reason = reason
        self.hasKeys = hasKeys
    }

    /// The warning about a server with this failure.
    func problem(of server: UInt32, named name: String) -> ClusterProblem {
        let effect = hasKeys ? "uses the last ones for up to 24 hours" : "cannot accept its tokens"
        var problem = ClusterProblem(
            .settingsDiffer, isWarning: true,
            "\(name) cannot fetch the keys of the issuer \(issuer), and \(effect): \(reason)",
            remedy:
                "Check the issuer and auth.issuers.\(issuer). A restart discards the last keys.",
            servers: [server])
        problem.name = "issuer-unavailable"
        return problem
    }
}
