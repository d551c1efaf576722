// SPDX-License-Identifier: Apache-2.0

internal import Agent
internal import ArgumentParser
internal import Commands
internal import Faults

/// `cordwood login`.
struct LoginCommand: Verb {
    static let configuration = CommandConfiguration(
        commandName: "login", abstract: "Log in at an identity provider (OpenID Connect).",
        usage: "cordwood login [--issuer URL --client-id ID] [--check] [options]",
        discussion: examples(
            "cordwood login --issuer https://id.example.org --client-id cordwood-cli",
            "cordwood login --check --config cordwood.yaml",
            """
            Later commands for the same context and servers use the token and renew it. It is \
            stored in tokens.json beside client.yaml, with mode 0600. The options from --issuer to \
            --flow default to the keys of the same names below auth in client.yaml, such as \
            auth.client_id, else to the previous login.
            """))

    @OptionGroup var options: LoginOptions

    func check() throws(Fault) { try options.check() }

    func perform(in session: Session) async throws {
        try await options.perform(in: session) { file in
            // A server would refuse this variable.
            let environment = session.environment.filter { $0.key != "CORDWOOD_CONTEXT" }
            return try SettingsLoader(environment: environment, file: file).load().settings.tokens
                .issuers
        }
    }
}
