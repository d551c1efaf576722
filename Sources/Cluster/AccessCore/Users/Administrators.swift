// SPDX-License-Identifier: Apache-2.0

/// The principals that are asked no rules: those of the setting `auth.admins`, and callers over the
/// local socket.
///
/// An entry names the proof as well: `root` in a certificate and `root` as a user with a password
/// can be two people.
public struct Administrators: Sendable, Equatable {
    /// The entries in the order in which they were written.
    private var principals: [Principal] = []

    /// Nobody but callers over the local socket.
    public static let none = Administrators()

    private init() {}

    /// Parses entries with commas between, such as `certificate:root, password:ops`.
    ///
    /// A name may contain commas, as that of a whole certificate subject does: `certificate:CN=a,O=b`
    /// is one entry.
    ///
    /// - Returns: `nil` if an entry does not begin with `certificate:`, `password:` or `token:`, or has
    ///   no name.
    public init?(text: String) {
        for bytes in text.utf8.split(separator: UInt8(ascii: ","), omittingEmptySubsequences: false)
        {
            let part = String(decoding: bytes, as: UTF8.self)
            let entry = String(decoding: bytes.drop { $0 == UInt8(ascii: " ") }, as: UTF8.self)
            guard !entry.isEmpty else { continue }
            let named = Self.proofs.compactMap { proof in
                entry.removingBytes(prefix: "\(proof):").map { Principal(name: $0, proof: proof) }
            }
            if let principal = named.first {
                principals.append(principal)
            } else if let last = principals.indices.last {
                principals[last].name += ",\(part)"
            } else {
                return nil
            }
        }
        guard principals.allSatisfy({ !$0.name.isEmpty }) else { return nil }
    }

    private static let proofs: [Principal.Proof] = [.certificate, .password, .token]

    /// The entries as text.
    public var text: String {
        principals.map { "\($0.proof):\($0.name)" }.joined(separator: ", ")
    }

    /// The proofs with which a name is that of an administrator.
    package func proofs(of name: String) -> [Principal.Proof] {
        principals.filter { $0.name.isIdentical(to: name) }.map(\.proof)
    }

    /// Whether a principal is an administrator.
    public func contains(_ principal: Principal) -> Bool {
        principal.proof == .local || !principals.isEmpty && principals.contains(principal)
    }
}
