// SPDX-License-Identifier: Apache-2.0

internal import AccessCore
internal import Bytes
internal import CordwoodClient
internal import Faults
internal import Issuers
internal import Logging
internal import Tokens

/// `cordwood login --check`: shows the claims of a token, and the principal that it is accepted as.
struct TokenCheck {
    let token: String
    let session: Session
    let readIssuers: LoginOptions.IssuerReader

    /// Checks the token with a file of server settings, or else at a server.
    func run(_ settingsFile: String?, _ connection: ClientOptions) async throws {
        do {
            let parsed = try WebToken(token)
            try await show("issuer", [parsed.issuer])
            try await show("audience", parsed.audiences)
            try await show("expires", [parsed.time("exp").map(TimeText.text(milliseconds:)) ?? "-"])
            try await show("claims", parsed.claims.asObject?.map(\.name) ?? [])
            let principal =
                if let settingsFile { try await verify(with: settingsFile) } else {
                    try await verify(at: connection)
                }
            try await show("user", [principal.name])
            try await show("groups", principal.groups.map { Principal.groupPrefix + $0 })
        } catch let refusal as TokenRefusal {
            throw Fault(.notAuthenticated, refusal.reason, hint: "See docs/guides/tokens.md.")
        }
    }

    private func show(_ name: String, _ values: [String]) async throws {
        let text = values.isEmpty ? "-" : Listing.printable(values.joined(separator: ", "))
        try await session.output.write(name.rightPadded(to: 10) + text + "\n")
    }

    private func verify(with file: String) async throws -> Principal {
        let settings = try readIssuers(file)
        let issuers = TrustedIssuers(
            settings,
            logger: Logger(label: "check") { _ in SwiftLogNoOpLogHandler() })
        let identity: TokenIdentity
        do {
            identity = try await issuers.verify(token, from: "")
            await issuers.close()
        } catch {
            await issuers.close()
            throw error
        }
        _ = try identity.sessionEnd(at: session.now().rawValue)
        let issuer = settings.first { $0.name == identity.issuer }
        if let issuer, !issuer.groupsClaim.isEmpty, identity.principal.groups.isEmpty {
            session.console.say(
                "warning: the token has no groups in the claim \(issuer.groupsClaim)")
        }
        return identity.principal
    }

    private func verify(at connection: ClientOptions) async throws -> Principal {
        var configuration = try connection.sources(in: session, hasToken: true).configuration
        configuration.tokenProvider = TokenProvider { [token] in token }
        let principal = try await connection.withClient(configuration, in: session) {
            try await $0.describeCaller()
        }
        guard principal.proof == .token else {
            throw Fault(
                .notAuthenticated, "\(configuration.server) ignores tokens",
                hint: "Set auth.issuers on the server, and connect to its gRPC port.")
        }
        return principal
    }
}
