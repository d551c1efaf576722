// SPDX-License-Identifier: Apache-2.0

internal import ArgumentParser
internal import CordwoodClient
internal import Faults
internal import Foundation
internal import Issuers

/// `cordwood login`.
struct LoginCommand: Verb {
    static let configuration = CommandConfiguration(
        commandName: "login", abstract: "Log in at an identity provider (OpenID Connect).",
        usage: "cordwood login [--issuer URL --client-id ID] [--check] [options]",
        discussion: examples(
            "cordwood login --issuer https://id.example.org --client-id cordwood-cli",
            "cordwood login --check --config cordwood.yaml",
            """
            Uses the device flow, or client credentials if there is a secret. Later commands for \
            the same context and servers use the token and renew it. It is stored in tokens.json \
            beside client.yaml, with mode 0600. The first five options default to auth.issuer, \
            auth.issuer_ca, auth.client_id, auth.client_secret_file and auth.scope in client.yaml, \
            else to the previous login.
            """))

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
            "Scopes, separated by spaces. (default: openid offline_access; none with a secret)",
            valueName: "scopes"))
    var scope: String?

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

    func check() throws(Fault) {
        guard config == nil || isCheck else {
            throw Fault(.invalidUsage, "--config requires --check")
        }
    }

    func perform(in session: Session) async throws {
        let (_, login, store) = try connection.sources(in: session)
        if isCheck {
            let isNew = [issuer, issuerCa, clientId, clientSecretFile, scope].contains { $0 != nil }
            let current =
                isNew ? nil : try await (login.tokenProvider() ?? store?.provider)?.token()
            let token = if let current { current } else { try await logIn(store, session).token }
            return try await TokenCheck(token: token, session: session).run(config, connection)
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
            secretFile: absolute(clientSecretFile), scope: scope)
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
        do {
            let grant = try await registration.logIn(session.console)
            return LoginStore.Login(grant, registration, at: session.now())
        } catch let error as IssuerError {
            try Task.checkCancellation()
            let refusal: ErrorCode = error.code == nil ? .invalidValue : .notAuthenticated
            throw Fault(
                error.isTemporary ? .unreachable : refusal, error.reason,
                hint:
                    "Check the issuer's URL and the client's registration: see docs/guides/tokens.md."
            )
        }
    }
}

/// `cordwood logout`.
struct LogoutCommand: Verb {
    static let configuration = CommandConfiguration(
        commandName: "logout", abstract: "Delete the tokens that cordwood login has stored.",
        discussion: examples(
            "cordwood logout", "cordwood logout --context production",
            "Does not revoke them, nor end the session at the issuer."))

    @OptionGroup var connection: ClientOptions

    func perform(in session: Session) async throws {
        guard let store = try connection.sources(in: session).store, store.login != nil else {
            return session.console.say("not logged in")
        }
        try await store.save(nil)
        session.console.say("logged out of \(store.servers)")
    }
}
