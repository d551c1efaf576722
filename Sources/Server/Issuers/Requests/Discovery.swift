// SPDX-License-Identifier: Apache-2.0

internal import Bytes
internal import Tokens

/// The document in which an issuer lists its endpoints (OpenID Connect Discovery 1.0, section 4).
struct Discovery: Sendable {
    private let issuer: String
    private let document: JSON

    init(of settings: IssuerSettings) async throws(IssuerError) {
        issuer = settings.url
        let base = issuer.hasSuffix("/") ? issuer : issuer + "/"
        document = try await IssuerClient(authorities: settings.authorities)
            .get(base + ".well-known/openid-configuration", tokenFile: settings.tokenFile)
        let name = document["issuer"]?.asString ?? ""
        guard name == issuer else {
            throw IssuerError(
                reason: "the issuer calls itself \(name.excerpt), not \(issuer.excerpt); the two "
                    + "must match exactly")
        }
    }

    /// Whether the token endpoint takes a client's secret by HTTP Basic, which is the default.
    var takesBasic: Bool { authenticationMethods?.contains("client_secret_basic") ?? true }

    /// Whether the token endpoint takes a client's secret in the form.
    var takesSecretInForm: Bool { authenticationMethods?.contains("client_secret_post") ?? false }

    private var authenticationMethods: [String]? {
        document["token_endpoint_auth_methods_supported"]?.asStrings
    }

    /// The URL of an endpoint; a remote issuer cannot name a plaintext port of this machine.
    func endpoint(_ name: String) throws(IssuerError) -> String {
        guard let url = document[name]?.asString else {
            throw IssuerError(reason: "the discovery document of \(issuer) has no \(name)")
        }
        guard IssuerSettings.isSecure(url), url.hasPrefix("https:") || issuer.hasPrefix("http:")
        else {
            throw IssuerError(reason: "the \(name) of \(issuer) is not HTTPS: \(url.excerpt)")
        }
        return url
    }
}
