// SPDX-License-Identifier: Apache-2.0

internal import Issuers
internal import Tokens

/// The issuer at which the command line logs in, and the client that it is registered as.
///
/// It comes from options or `client.yaml`, never from a server, which could name its own issuer.
struct ClientRegistration: Codable, Sendable {
    var issuer: String?
    var authorities: String?
    var clientID: String?
    /// The absolute path of the client's secret; `nil` if a person logs in.
    var secretFile: String?
    var scope: String?

    /// Takes from a later source what this one does not name, but nothing of another client.
    mutating func complete(with other: Self) {
        issuer = issuer ?? other.issuer
        guard issuer == other.issuer else { return }
        (authorities, clientID) = (authorities ?? other.authorities, clientID ?? other.clientID)
        guard clientID == other.clientID else { return }
        (secretFile, scope) = (secretFile ?? other.secretFile, scope ?? other.scope)
    }

    /// Logs in with the client's secret, or else by the device flow.
    func logIn(_ console: Console) async throws -> OAuthClient.Grant {
        if let grant = try await renew(nil) { return grant }
        return try await client().logInByDevice(scope: scope ?? "openid offline_access") {
            console.say("open \($0) and confirm the code \($1)")
        }
    }

    /// Gets a token without asking a person; `nil` if there is no way.
    func renew(_ refreshToken: String?) async throws(IssuerError) -> OAuthClient.Grant? {
        if secretFile != nil { return try await client().logIn(scope: scope ?? "") }
        guard let refreshToken else { return nil }
        return try await client().refresh(refreshToken)
    }

    private func client() async throws(IssuerError) -> OAuthClient {
        var settings = IssuerSettings(name: "")
        (settings.url, settings.authorities) = (issuer ?? "", authorities ?? "")
        var secret: String?
        if let secretFile { secret = try await TokenFile.load(secretFile) }
        return try await OAuthClient(of: settings, id: clientID ?? "", secret: secret)
    }
}
