// SPDX-License-Identifier: Apache-2.0

internal import ArgumentParser
internal import CordwoodClient
package import Faults
internal import Foundation
internal import Issuers
package import Tokens

/// The options of `cordwood login`, and the login that they describe.
package struct LoginOptions: ParsableArguments {
    /// Reads the trusted issuers from a file of server settings.
    package typealias IssuerReader = (_ file: String) throws -> [IssuerSettings]

    @Option(help: ArgumentHelp("URL of the issuer.", valueName: "url"))
    var issuer: String?

    @Option(
        help: ArgumentHelp("CA certificates for the issuer.", valueName: "file"),
        completion: .file(extensions: ["pem", "crt"]))
    var issuerCa: String?

    @Option(help: ArgumentHelp("Client id at the issuer.", valueName: "id"))
    var clientId: String?

    @Option(
        help: ArgumentHelp("File containing the client's secret.", valueName: "file"),
        completion: .file())
    var clientSecretFile: String?

    @Option(
        help: ArgumentHelp(
            "Scopes, separated by spaces. (default: openid offline_access in the device flow)",
            valueName: "scopes"))
    var scope: String?

    @Option(
        help: ArgumentHelp("API that the token is for, as Auth0 requires.", valueName: "audience"))
    var audience: String?

    @Option(help: "Way to log in. (default: client-credentials with a secret, else device)")
    var flow: ClientRegistration.Flow?

    @Flag(
        name: .customLong("check"),
        help: """
            Show the user and groups that the server sees in the current token, or in a new one, \
            which is not stored.
            """)
    var isCheck = false

    @Option(
        help: ArgumentHelp(
            "With --check: verify the token with these server settings, without a server.",
            valueName: "file"), completion: .file(extensions: ["yaml", "yml"]))
    var config: String?

    @OptionGroup var connection: ClientOptions

    package init() {}

    package func check() throws(Fault) {
        guard config == nil || isCheck else {
            throw Fault(.invalidUsage, "--config requires --check")
        }
    }

    package func perform(
        in session: Session, readingIssuersWith readIssuers: @escaping IssuerReader
    )
        async throws
    {
        let (_, login, store) = try connection.sources(in: session)
        if isCheck {
            let texts = [issuer, issuerCa, clientId, clientSecretFile, scope, audience]
            let isNew = flow != nil || texts.contains { $0 != nil }
            let current =
                isNew ? nil : try await (login.tokenProvider() ?? store?.provider)?.token()
            let token = if let current { current } else { try await logIn(store, session).token }
            let check = TokenCheck(token: token, session: session, readIssuers: readIssuers)
            return try await check.run(config, connection)
        }
        guard !login.isNamed else {
            throw Fault(
                .invalidUsage,
                "a user or a token is specified, which takes precedence over a login",
                hint: "Remove it from the options, the environment or client.yaml.")
        }
        guard let store else {
            throw Fault(
                .invalidUsage, "cannot store a token: neither HOME nor XDG_CONFIG_HOME is set")
        }
        try await store.save(logIn(store, session))
        session.console.say("logged in for \(store.servers); see cordwood login --check")
    }

    private func logIn(_ store: LoginStore?, _ session: Session) async throws -> LoginStore.Login {
        func absolute(_ path: String?) -> String? { path.map { URL(fileURLWithPath: $0).path } }
        var registration = ClientRegistration(
            issuer: issuer, authorities: absolute(issuerCa), clientID: clientId,
            secretFile: absolute(clientSecretFile), scope: scope, audience: audience, flow: flow)
        let context = connection.context ?? CurrentContext.name(in: session)
        if let file = try ClientFile.find(in: session, context: context) {
            registration.complete(with: file.registration)
        }
        if registration.issuer == nil, let previous = store?.login {
            registration.complete(with: previous.registration)
        }
        guard registration.issuer != nil, registration.clientID != nil else {
            throw Fault(
                .invalidUsage, "no issuer or no client id specified",
                hint:
                    "Use --issuer and --client-id, or auth.issuer and auth.client_id in client.yaml."
            )
        }
        guard registration.flow != .clientCredentials || registration.secretFile != nil else {
            throw Fault(
                .invalidUsage, "the flow client-credentials requires a secret",
                hint: "Use --client-secret-file, or auth.client_secret_file in client.yaml.")
        }
        do {
            let grant = try await registration.logIn(session.console)
            return LoginStore.Login(grant, registration, at: session.now())
        } catch let error as IssuerError {
            try Task.checkCancellation()
            let refusal: ErrorCode = error.code == nil ? .invalidValue : .notAuthenticated
            throw Fault(
                error.isTemporary ? .unreachable : refusal, error.reason,
                hint: "Check the issuer's URL, the client's registration, --audience and --flow: "
                    + "see docs/guides/tokens.md."
            )
        }
    }
}
