// SPDX-License-Identifier: Apache-2.0

public import AccessCore

/// A way to log in, with its name in SASL.
public enum SaslMechanism: String, Sendable, CaseIterable {
    /// The password itself (RFC 4616).
    case plain = "PLAIN"
    /// A proof that the client knows the password (RFC 5802, RFC 7677).
    case scramSHA256 = "SCRAM-SHA-256"
    case scramSHA512 = "SCRAM-SHA-512"
    /// A token of an identity provider (RFC 7628).
    case oauthBearer = "OAUTHBEARER"

    /// The variant of SCRAM; `nil` for those that send the secret itself.
    public var scram: ScramMechanism? {
        switch self {
        case .plain, .oauthBearer: nil
        case .scramSHA256: .sha256
        case .scramSHA512: .sha512
        }
    }

    /// The credential that a password is checked with.
    public var credential: ScramMechanism { scram ?? .sha256 }
}
