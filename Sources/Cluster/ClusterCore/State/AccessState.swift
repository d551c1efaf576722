// SPDX-License-Identifier: Apache-2.0

public import AccessCore
package import Bytes
public import Faults

/// The access to the cluster: rules, users with passwords, keys that are refused, and quotas.
public struct AccessState: Sendable, Equatable {
    /// A user with a password.
    public struct User: Sendable, Equatable {
        public internal(set) var name: String
        /// One credential for each mechanism, ascending; never empty.
        public internal(set) var credentials: [ScramCredential]
    }

    /// A key that no connection may use any more.
    public struct RefusedKey: Sendable, Equatable {
        /// SHA-256 of the public key, as its certificate has it.
        public var fingerprint: [UInt8]
        /// The name in the certificate, for people.
        public var note: String

        /// A key with these values.
        public init(fingerprint: [UInt8], note: String) {
            self.fingerprint = fingerprint
            self.note = note
        }

        /// The bytes of a fingerprint.
        public static let fingerprintSize = 32
        /// The most bytes of a note.
        public static let noteSizeMax = 1024
    }

    /// The number of changes so far.
    public internal(set) var version: UInt64 = 0
    public internal(set) var mode = AccessRules.Mode.off
    /// The rules, sorted.
    public internal(set) var rules: [AccessRule] = []
    /// The users, sorted by the bytes of their names.
    public internal(set) var users: [User] = []
    /// A random secret, from which the salts of users that do not exist are made; empty before the
    /// first user.
    ///
    /// All servers show the same salt for a name, whether the user exists or not.
    public internal(set) var decoySecret: [UInt8] = []
    /// The refused keys, sorted by fingerprint.
    public internal(set) var refusedKeys: [RefusedKey] = []
    /// The quotas of clients, sorted by subject and kind.
    public internal(set) var quotas: [ClientQuota] = []

    // All servers must decide alike, so a change of these limits needs a new feature level. Together
    // they keep a snapshot below its size limit.

    /// The most rules of a cluster.
    public static let rulesMax = 15_000
    /// The most users of a cluster.
    public static let usersMax = 10_000
    /// The most refused keys of a cluster.
    public static let refusedKeysMax = 5000
    /// The most quotas of a cluster.
    public static let quotasMax = 5000
    /// The bytes of the secret.
    public static let secretSize = 32

    /// The user with a name.
    public func user(_ name: String) -> User? {
        let index = position(ofUser: name)
        return index < users.count && users[index].name.isIdentical(to: name) ? users[index] : nil
    }

    /// Whether no connection may use a key.
    public func isRefused(_ fingerprint: [UInt8]) -> Bool {
        let index = position(ofKey: fingerprint)
        return index < refusedKeys.count && refusedKeys[index].fingerprint == fingerprint
    }

    func position(ofUser name: String) -> Int {
        users.partitionPoint { $0.name.isBefore(name) }
    }

    func position(ofKey fingerprint: [UInt8]) -> Int {
        refusedKeys.partitionPoint { $0.fingerprint.lexicographicallyPrecedes(fingerprint) }
    }

    /// Throws unless the credentials can be those of one user.
    public static func check(_ credentials: [ScramCredential]) throws(Fault) {
        guard !credentials.isEmpty,
            Set(credentials.map(\.mechanism)).count == credentials.count
        else {
            throw Fault(
                .invalidArgument,
                "a user must have at least one credential, and at most one per mechanism")
        }
        for credential in credentials { try credential.check() }
    }

    /// The first invariant that does not hold; `nil` if all do.
    var flaw: String? {
        guard rules.count <= Self.rulesMax, rules.isAscending else {
            return "the rules are sorted and differ"
        }
        guard users.count <= Self.usersMax,
            zip(users, users.dropFirst()).allSatisfy({ $0.name.isBefore($1.name) })
        else { return "the users are sorted and their names differ" }
        guard refusedKeys.count <= Self.refusedKeysMax,
            zip(refusedKeys, refusedKeys.dropFirst()).allSatisfy({
                $0.fingerprint.lexicographicallyPrecedes($1.fingerprint)
            })
        else { return "the refused keys are sorted and differ" }
        guard quotas.count <= Self.quotasMax,
            zip(quotas, quotas.dropFirst()).allSatisfy({ $0.isBefore($1) })
        else { return "the quotas are sorted and differ" }
        guard decoySecret.count == Self.secretSize || decoySecret.isEmpty && users.isEmpty else {
            return "there is a secret before there are users"
        }
        guard version > 0 || self == AccessState() else { return "each change has a version" }
        return nil
    }
}

// MARK: Bytes in a snapshot

extension AccessState: ByteCodable {
    package init(_ reader: inout ByteReader) throws(ByteReader.Malformed) {
        version = try reader.read()
        mode = try reader.read()
        rules = try reader.read()
        users = try reader.read()
        decoySecret = try reader.read(countedBy: UInt8.self)
        refusedKeys = try reader.read()
        quotas = try reader.read()
        do throws(Fault) {
            for rule in rules { try rule.check() }
            for user in users {
                try UserName.check(user.name)
                try Self.check(user.credentials)
            }
            for quota in quotas { try quota.check() }
        } catch {
            throw ByteReader.Malformed()
        }
    }

    package func append(to bytes: inout [UInt8]) {
        bytes.write(version)
        bytes.write(mode)
        bytes.write(rules)
        bytes.write(users)
        bytes.write(decoySecret, countedBy: UInt8.self)
        bytes.write(refusedKeys)
        bytes.write(quotas)
    }
}

extension AccessState.User: ByteCodable {
    package init(_ reader: inout ByteReader) throws(ByteReader.Malformed) {
        name = try reader.read()
        credentials = try reader.read(countedBy: UInt8.self)
    }

    package func append(to bytes: inout [UInt8]) {
        bytes.write(name)
        bytes.write(credentials, countedBy: UInt8.self)
    }
}
