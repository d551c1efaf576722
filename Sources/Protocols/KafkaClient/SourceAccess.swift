// SPDX-License-Identifier: Apache-2.0

package import Encryption
package import Faults
package import MirrorCore
package import Sasl

/// How a ``KafkaClient`` reaches a source.
package struct SourceAccess: Sendable {
    /// A login with SASL.
    package struct Login: Sendable {
        /// Returns the password, or the token of OAUTHBEARER; called at each login, and must not block.
        package typealias Secret = @Sendable () async -> Result<String, Fault>

        let mechanism: SaslMechanism
        /// Empty if the token comes from a file.
        let user: String
        let extensions: [SaslExtension]
        let secret: Secret

        package init(
            _ mechanism: SaslMechanism, user: String, extensions: [SaslExtension] = [],
            secret: @escaping Secret
        ) {
            self.mechanism = mechanism
            self.user = user
            self.extensions = extensions
            self.secret = secret
        }
    }

    let bootstrap: [SourceAddress]
    let tls: TLSContexts?
    let login: Login?
    let memoryBytes: Int

    /// Describes a source.
    ///
    /// - Parameters:
    ///   - bootstrap: At least one address.
    ///   - tls: Contexts for the client's side; `nil` for plaintext.
    ///   - memoryBytes: The budget for responses.
    package init(bootstrap: [SourceAddress], tls: TLSContexts?, login: Login?, memoryBytes: Int) {
        (self.bootstrap, self.tls, self.login, self.memoryBytes) = (
            bootstrap, tls, login, memoryBytes
        )
    }
}
