// SPDX-License-Identifier: Apache-2.0

internal import BrokerRuntime
internal import Encryption
internal import Faults
internal import Issuers
internal import KafkaClient
internal import Logging
internal import MirrorRuntime
internal import Sasl
internal import Tokens

extension KafkaClient: SourceLink {}

extension SourceSettings {
    /// Reads the files that the settings name, which blocks; connects to nothing.
    func access(memoryBytes: Int, logger: Logger) throws(Fault) -> SourceAccess {
        var tls: TLSContexts?
        do throws(Fault) {
            if usesTLS { tls = try TLSContexts(tlsFiles, for: .client, logger: logger) }
        } catch {
            throw Fault(error.code, "\(key("tls")): \(error.message)", hint: error.hint)
        }
        try CertificateFile.check(issuerAuthorities, setting: key("oauth.ca"))
        if mechanism != nil { _ = try readSecretFile() }
        let login = mechanism.map {
            SourceAccess.Login($0, user: user, extensions: extensions) {
                do throws(Fault) {
                    return .success(try await secret())
                } catch {
                    return .failure(error)
                }
            }
        }
        return SourceAccess(bootstrap: bootstrap, tls: tls, login: login, memoryBytes: memoryBytes)
    }

    /// The content of `sasl.password_file` without line breaks at its end; blocks.
    func readPassword() throws(Fault) -> String {
        let file = SecretFile(
            path: passwordFile, key: key("sasl.password_file"),
            hint: "Write only the password into a file that the server's user can read.")
        var password = try file.readText()
        while let last = password.last, last == "\n" || last == "\r\n" { password.removeLast() }
        guard !password.isEmpty else { throw file.refusal("is empty") }
        guard !password.utf8.contains(0) else { throw file.refusal("contains a NUL byte") }
        return password
    }

    /// The token of `oauth.token_file` if that is set, and otherwise the password; blocks.
    private func readSecretFile() throws(Fault) -> String {
        guard !tokenFile.isEmpty else { return try readPassword() }
        do throws(IssuerError) {
            return try TokenFile.read(tokenFile)
        } catch {
            throw Fault(.invalidValue, "\(key("oauth.token_file")): \(error.reason)")
        }
    }

    /// The current password, or with OAUTHBEARER a current token.
    private func secret() async throws(Fault) -> String {
        let stored = try await BlockingWork.run { () throws(Fault) in try readSecretFile() }
        guard !issuerURL.isEmpty else { return stored }
        var issuer = IssuerSettings(name: name)
        (issuer.url, issuer.authorities) = (issuerURL, issuerAuthorities)
        do throws(IssuerError) {
            let client = try await OAuthClient(of: issuer, id: user, secret: stored)
            return try await client.logIn(scope: scope, audience: audience).token
        } catch {
            throw Fault(.notAuthenticated, "\(key("oauth.issuer")) gave no token: \(error.reason)")
        }
    }
}
