// SPDX-License-Identifier: Apache-2.0

internal import ArgumentParser
internal import Issuers
internal import Tokens

/// The issuer at which the command line logs in, and the client that it is registered as.
///
/// It comes from options or `client.yaml`, never from a server, which could name its own issuer.
struct ClientRegistration: Codable, Sendable {
    /// The way to get a token: a person confirms a code, or the client logs in as itself.
    enum Flow: String, Codable, Sendable, CaseIterable, ExpressibleByArgument {
        case device
        case clientCredentials = "client-credentials"
    }

    var issuer: String?
    var authorities: String?
    var clientID: String?
    /// The absolute path of the client's secret; `nil` for a public client.
    var secretFile: String?
    var scope: String?
    var audience: String?
    /// `nil` for client credentials if there is a secret, and else the device flow.
    var flow: Flow?

    /// Takes from a later source what this one does not name, but nothing of another client.
    mutating func complete(with other: Self) {
        issuer = issuer ?? other.issuer
        guard issuer == other.issuer else { return }
        (authorities, clientID) = (authorities ?? other.authorities, clientID ?? other.clientID)
        guard clientID == other.clientID else { return }
        (secretFile, scope) = (secretFile ?? other.secretFile, scope ?? other.scope)
        (audience, flow) = (audience ?? other.audience, flow ?? other.flow)
    }

    /// Logs in as the client itself, or else by the device flow.
    func logIn(_ console: Console) async throws -> OAuthClient.Grant {
        if let grant = try await renew(nil) { return grant }
        let client = try await client()
        func logIn(scope: String) async throws -> OAuthClient.Grant {
            try await client.logInByDevice(scope: scope, audience: audience ?? "") {
                console.say("open \($0) and confirm the code \($1)")
            }
        }
        do {
            return try await logIn(scope: scope ?? "openid offline_access")
        } catch let error as IssuerError where error.code == "invalid_scope" && scope == nil {
            // Google refuses offline_access, and issues a refresh token without it.
            return try await logIn(scope: "openid")
        }
    }

    /// Gets a token without asking a person; `nil` if there is no way.
    func renew(_ refreshToken: String?) async throws(IssuerError) -> OAuthClient.Grant? {
        if secretFile != nil, flow != .device {
            return try await client().logIn(scope: scope ?? "", audience: audience ?? "")
        }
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
