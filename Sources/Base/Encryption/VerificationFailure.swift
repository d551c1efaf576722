// SPDX-License-Identifier: Apache-2.0

/// The reason why a certificate chain is refused.
package struct VerificationFailure: Error, Hashable {
    package enum Kind: Hashable, Sendable {
        case untrusted
        case expired
        case notYetValid
        case notForClients
        case notForServers
        case unsupportedPSS
        case unsupportedAlgorithm
        /// Any other violation of RFC 5280, in BoringSSL's words.
        case invalid(String)
        /// The certificate is valid, but does not have the name of a server of the cluster.
        case unknownServer(name: String?)
    }

    package var kind: Kind
    /// The subject of the CA certificate that failed; `nil` if the leaf failed.
    package var authority: String?

    /// Describes the failure in a sentence about a certificate, such as "the client's certificate".
    package func text(about certificate: String) -> String {
        guard let authority else { return "\(certificate) \(predicate)" }
        return "\(certificate) depends on the CA certificate \(authority), which \(predicate)"
    }

    private var predicate: String {
        switch kind {
        case .untrusted: "is not signed by a CA in tls.ca"
        case .expired: "has expired"
        case .notYetValid: "is not valid yet"
        case .notForClients: "is not valid for client authentication"
        case .notForServers: "is not valid for server authentication"
        case .unsupportedPSS:
            "has unsupported RSA-PSS parameters: the hash must be SHA-256, SHA-384 or SHA-512, "
                + "and the salt as long as the hash"
        case .unsupportedAlgorithm: "is signed with an unsupported algorithm or key type"
        case .invalid(let reason): "is invalid: \(reason)"
        case .unknownServer(let name): "identifies \(name ?? "nobody"), which is not in tls.servers"
        }
    }
}
