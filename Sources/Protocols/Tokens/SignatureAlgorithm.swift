// SPDX-License-Identifier: Apache-2.0

/// An asymmetric algorithm for the signature of a token (RFC 7518, section 3.1; RFC 8037).
package enum SignatureAlgorithm: String, Sendable, CaseIterable {
    case rs256 = "RS256"
    case rs384 = "RS384"
    case rs512 = "RS512"
    case ps256 = "PS256"
    case ps384 = "PS384"
    case ps512 = "PS512"
    case es256 = "ES256"
    case es384 = "ES384"
    case es512 = "ES512"
    case edDSA = "EdDSA"

    /// The algorithm of an `alg` field; `Ed25519` is the newer name of the last one.
    package init?(name: String) { self.init(rawValue: name == "Ed25519" ? "EdDSA" : name) }

    /// The `kty` and `crv` of its keys.
    package var key: (type: String, curve: String?) {
        switch self {
        case .rs256, .rs384, .rs512, .ps256, .ps384, .ps512: ("RSA", nil)
        case .es256: ("EC", "P-256")
        case .es384: ("EC", "P-384")
        case .es512: ("EC", "P-521")
        case .edDSA: ("OKP", "Ed25519")
        }
    }
}
