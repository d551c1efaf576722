// SPDX-License-Identifier: Apache-2.0

internal import Bytes
package import Tokens

/// Obtains tokens as a client that is registered at an issuer (RFC 6749).
package struct OAuthClient: Sendable {
    /// A successful response of the token endpoint.
    package struct Grant: Sendable {
        /// The access token; the ID token if only that one can be accepted.
        package var token: String
        package var refreshToken: String?
    }

    private static let clientGrant = "client_credentials"

    private let issuer: IssuerSettings
    private let http: IssuerClient
    private let id: String
    /// `nil` for a public client.
    private let secret: String?
    let discovery: Discovery

    /// Reads the issuer's discovery document.
    package init(
        of issuer: IssuerSettings, id: String, secret: String? = nil
    ) async throws(IssuerError) {
        http = IssuerClient(authorities: issuer.authorities)
        (self.issuer, self.id, self.secret) = (issuer, id, secret)
        discovery = try await Discovery(of: issuer)
    }

    /// Logs in as the client itself (section 4.4).
    ///
    /// - Parameter audience: The API that the token is for, as Auth0 requires; empty for none.
    package func logIn(scope: String, audience: String = "") async throws(IssuerError) -> Grant {
        try await grant(Self.clientGrant, ["scope": scope, "audience": audience])
    }

    /// Exchanges an authorization code with its PKCE verifier (section 4.1.3; RFC 7636).
    package func exchange(
        code: String, verifier: String, redirectURI: String
    ) async throws(IssuerError) -> Grant {
        try await grant(
            "authorization_code",
            ["code": code, "code_verifier": verifier, "redirect_uri": redirectURI])
    }

    /// Renews a grant (section 6).
    package func refresh(_ refreshToken: String) async throws(IssuerError) -> Grant {
        var grant = try await grant("refresh_token", ["refresh_token": refreshToken])
        grant.refreshToken = grant.refreshToken ?? refreshToken
        return grant
    }

    /// Logs a person in who confirms a code in a browser (RFC 8628).
    ///
    /// - Throws: ``IssuerError``, `CancellationError`.
    package func logInByDevice(
        scope: String, audience: String, prompt: (_ url: String, _ code: String) -> Void
    ) async throws -> Grant {
        let offer = try await post(
            ["scope": scope, "audience": audience], to: "device_authorization_endpoint")
        // The last name is Google's.
        let url = ["verification_uri_complete", "verification_uri", "verification_url"]
            .compactMap { offer[$0]?.asString }.first
        guard let url, let device = offer["device_code"]?.asString,
            let code = offer["user_code"]?.asString
        else { throw IssuerError(reason: "the issuer's response has no device code") }
        prompt(url, code)
        var interval = min(max(offer["interval"]?.asInteger ?? 5, 1), 60)
        let lifetime = min(max(offer["expires_in"]?.asInteger ?? 600, 1), 3600)
        let deadline = ContinuousClock.now + .seconds(lifetime)
        while .now < deadline {
            // The flow has no callback; the issuer sets the polling interval.
            try await Task.sleep(for: .seconds(interval))
            do throws(IssuerError) {
                return try await grant(
                    "urn:ietf:params:oauth:grant-type:device_code", ["device_code": device])
            } catch {
                if error.code == "authorization_pending" { continue }
                guard error.code == "slow_down" || error.isTemporary else { throw error }
                interval += 5
            }
        }
        throw IssuerError(reason: "the code was not confirmed within \(lifetime) s")
    }

    private func grant(_ type: String, _ form: [String: String]) async throws(IssuerError) -> Grant
    {
        var form = form
        form["grant_type"] = type
        let response = try await post(form, to: "token_endpoint")
        // The error below covers all reasons.
        let tokens = ["access_token", "id_token"].compactMap { response[$0]?.asString }
            .compactMap { text in (try? WebToken(text)).map { (text: text, parsed: $0) } }
        guard let token = (tokens.first { fits($0.parsed) } ?? tokens.first)?.text else {
            throw IssuerError(
                reason: "the issuer returned no JWT of up to \(WebToken.sizeMax) bytes that is "
                    + "signed with RSA, ECDSA or EdDSA")
        }
        return Grant(token: token, refreshToken: response["refresh_token"]?.asString)
    }

    /// Whether a token has the issuer's name, and its audience if that is known.
    private func fits(_ token: WebToken) -> Bool {
        let isKnown = !issuer.audiences.isEmpty || !issuer.clientIDs.isEmpty
        return token.issuer == issuer.url && (!isKnown || issuer.isAudience(of: token))
    }

    private func post(
        _ form: [String: String], to endpoint: String
    ) async throws(IssuerError) -> JSON {
        let url = try discovery.endpoint(endpoint)
        var form = form.filter { !$0.value.isEmpty }
        // Google announces both methods, but documents only the form for the logins of people.
        let prefersForm = discovery.takesSecretInForm && form["grant_type"] != Self.clientGrant
        if let secret, discovery.takesBasic, !prefersForm {
            return try await http.post(form, to: url, as: (id, secret))
        }
        form["client_id"] = id
        form["client_secret"] = secret
        return try await http.post(form, to: url)
    }
}
