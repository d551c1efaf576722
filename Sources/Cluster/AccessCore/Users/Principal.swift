// SPDX-License-Identifier: Apache-2.0

/// The identity of a caller.
///
/// Rules look at the name and the groups, administrators are named with the proof.
public struct Principal: Hashable, Sendable {
    /// How the name was proven.
    public enum Proof: UInt8, Sendable, CaseIterable {
        case nothing = 0
        case certificate
        case password
        case token
        /// By access to the data directory.
        case local
    }

    /// The name without Kafka's prefix `User:`.
    public var name: String
    public var proof: Proof
    /// The groups that a token names, without `Group:`; they are not part of the identity.
    package var groups: [String] = []

    /// A caller with a name that was proven this way.
    public init(name: String, proof: Proof) {
        self.name = name
        self.proof = proof
    }

    /// Names are equal if all their bytes are.
    public static func == (left: Principal, right: Principal) -> Bool {
        left.proof == right.proof && left.name.isIdentical(to: right.name)
    }

    public func hash(into hasher: inout Hasher) {
        hasher.combine(name)
        hasher.combine(proof)
    }

    /// The principal type that Kafka writes before a name.
    package static let typePrefix = "User:"
    /// The principal type before the name of a group.
    package static let groupPrefix = "Group:"
    /// The most groups of a principal.
    package static let groupsMax = 256

    /// Whether a request means a group by a text; a user with such a name needs `User:` before it.
    package static func namesGroup(_ text: String) -> Bool {
        text.utf8.starts(with: groupPrefix.utf8)
    }

    /// A caller without certificate, password or token.
    public static let anonymous = Principal(name: "ANONYMOUS", proof: .nothing)

    /// A caller over the socket in the data directory, who may do everything.
    public static let local = Principal(name: "Local", proof: .local)
}
