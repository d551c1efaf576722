// SPDX-License-Identifier: Apache-2.0

internal import Faults
internal import Issuers
internal import Tokens

extension TokenSettings {
    /// A new login for the console; `nil` if it has no issuer.
    func makeConsoleLogin() -> ConsoleLogin? {
        guard !consoleIssuer.isEmpty else { return nil }
        return ConsoleLogin(
            at: self[consoleIssuer], clientID: consoleClientID, secretFile: consoleSecretFile,
            scope: consoleScope, audience: consoleAudience)
    }

    /// Reads the files that the issuers' settings name; blocks.
    func checkFiles() throws(Fault) {
        for issuer in issuers {
            try CertificateFile.check(issuer.authorities, setting: issuer.key("ca"))
            try Self.check(issuer.tokenFile, setting: issuer.key("token_file"))
        }
        try Self.check(consoleSecretFile, setting: "auth.console.client_secret_file")
    }

    private static func check(_ tokenFile: String, setting: String) throws(Fault) {
        do throws(IssuerError) {
            if !tokenFile.isEmpty { _ = try TokenFile.read(tokenFile) }
        } catch {
            throw Fault(.invalidValue, "\(setting): \(error.reason)")
        }
    }

    /// Makes the requests that a server would, and returns their errors.
    func checkEndpoints() async -> [IssuerError] {
        var errors: [IssuerError] = []
        for issuer in issuers {
            do throws(IssuerError) {
                try await TrustedIssuers.check(issuer)
                guard issuer.name == consoleIssuer else { continue }
                _ = try await makeConsoleLogin()?.authorizationURL(for: "")
            } catch var error {
                error.reason = "\(IssuerSettings.keyPrefix)\(issuer.name): \(error.reason)"
                errors.append(error)
            }
        }
        return errors
    }
}
