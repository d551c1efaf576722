// SPDX-License-Identifier: Apache-2.0

public import AccessCore
package import Bytes

/// A request to change who may use the cluster.
///
/// ```
/// kind content
///  64  add rules: list of rules
///  65  remove rules: list of rules
///  66  set the mode: u8
///  67  set credentials: text user, 32 bytes for the secret, u8 count and credentials
///  68  remove credentials: text user, u8 mechanism, 0 for all
///  69  refuse a key: 32 bytes fingerprint, text note
///  70  accept a key: 32 bytes fingerprint
///  71  set quotas: list of quotas; a limit of 0 removes the quota
///
/// rule:       u8 effect, text principal, u8 operation, u8 kind of resource, u8 1 for a prefix
///             plus 2 for a group's rule, text name, text host
/// credential: u8 mechanism, u32 iterations, u8 size and salt, StoredKey, ServerKey; the mechanism
///             gives the size of the keys
/// quota:      u8 1 with a user, 2 with a client id, 4 with an address, or their sum, and their texts;
///             u8 kind, u64 limit
/// ```
public enum AccessChange: Sendable, Equatable {
    /// Adds rules; a rule that already exists is ignored.
    case addRules([AccessRule])
    /// Removes rules; an unknown rule is ignored.
    case removeRules([AccessRule])
    case setMode(AccessRules.Mode)
    /// Sets the credentials of a user for some mechanisms; other mechanisms are unchanged.
    ///
    /// `secret` becomes the state's ``AccessState/decoySecret`` unless it has one.
    case setCredentials(user: String, [ScramCredential], secret: [UInt8])
    /// Removes a user's credential for a mechanism; without a mechanism, removes the user.
    case removeCredentials(user: String, ScramMechanism?)
    /// Refuses a key on all ports.
    case refuseKey(AccessState.RefusedKey)
    /// Accepts a key again.
    case acceptKey([UInt8])
    /// Sets quotas; a limit of 0 removes the quota, if it exists.
    case setQuotas([ClientQuota])
}

extension AccessChange: ByteCodable {
    enum Kind: UInt8, ByteCodable {
        case addRules = 64
        case removeRules = 65
        case setMode = 66
        case setCredentials = 67
        case removeCredentials = 68
        case refuseKey = 69
        case acceptKey = 70
        case setQuotas = 71
    }

    package init(_ reader: inout ByteReader) throws(ByteReader.Malformed) {
        switch try reader.read(Kind.self) {
        case .addRules:
            self = .addRules(try reader.read())
        case .removeRules:
            self = .removeRules(try reader.read())
        case .setMode:
            self = .setMode(try reader.read())
        case .setCredentials:
            let user = try reader.read(String.self)
            let secret = try reader.fixed(AccessState.secretSize)
            self = .setCredentials(
                user: user, try reader.read(countedBy: UInt8.self), secret: secret)
        case .removeCredentials:
            let user = try reader.read(String.self)
            let code = try reader.read(UInt8.self)
            let mechanism = code == 0 ? nil : try ScramMechanism(rawValue: code).orMalformed()
            self = .removeCredentials(user: user, mechanism)
        case .refuseKey:
            self = .refuseKey(try reader.read())
        case .acceptKey:
            self = .acceptKey(try reader.fixed(AccessState.RefusedKey.fingerprintSize))
        case .setQuotas:
            self = .setQuotas(try reader.read())
        }
    }

    package func append(to bytes: inout [UInt8]) {
        switch self {
        case .addRules(let rules):
            bytes.write(Kind.addRules)
            bytes.write(rules)
        case .removeRules(let rules):
            bytes.write(Kind.removeRules)
            bytes.write(rules)
        case .setMode(let mode):
            bytes.write(Kind.setMode)
            bytes.write(mode)
        case .setCredentials(let user, let credentials, let secret):
            bytes.write(Kind.setCredentials)
            bytes.write(user)
            bytes.write(secret, fixedSize: AccessState.secretSize)
            bytes.write(credentials, countedBy: UInt8.self)
        case .removeCredentials(let user, let mechanism):
            bytes.write(Kind.removeCredentials)
            bytes.write(user)
            bytes.write(mechanism?.rawValue ?? 0)
        case .refuseKey(let key):
            bytes.write(Kind.refuseKey)
            bytes.write(key)
        case .acceptKey(let fingerprint):
            bytes.write(Kind.acceptKey)
            bytes.write(fingerprint, fixedSize: AccessState.RefusedKey.fingerprintSize)
        case .setQuotas(let quotas):
            bytes.write(Kind.setQuotas)
            bytes.write(quotas)
        }
    }
}

// MARK: - Fields that changes and snapshots share

extension AccessRules.Mode: ByteCodable {}
extension AccessRule.Effect: ByteCodable {}
extension Operation: ByteCodable {}
extension ResourceKind: ByteCodable {}
extension ScramMechanism: ByteCodable {}
extension QuotaKind: ByteCodable {}

extension AccessRule: ByteCodable {
    private struct Flags: OptionSet, ByteCodable {
        let rawValue: UInt8

        static let isPrefix = Flags(rawValue: 1)
        static let isForGroup = Flags(rawValue: 2)
        static let known: Flags = [.isPrefix, .isForGroup]
    }

    package init(_ reader: inout ByteReader) throws(ByteReader.Malformed) {
        let effect = try reader.read(Effect.self)
        let principal = try reader.read(String.self)
        let operation = try reader.read(Operation.self)
        let kind = try reader.read(ResourceKind.self)
        let flags = try reader.read(Flags.self)
        guard flags.isSubset(of: .known) else { throw ByteReader.Malformed() }
        let pattern = Pattern(try reader.read(), isPrefix: flags.contains(.isPrefix))
        let host = try reader.read(String.self)
        self.init(effect, principal, operation, on: kind, pattern, from: host)
        isForGroup = flags.contains(.isForGroup)
    }

    package func append(to bytes: inout [UInt8]) {
        var flags: Flags = []
        if pattern.isPrefix { flags.insert(.isPrefix) }
        if isForGroup { flags.insert(.isForGroup) }

        bytes.write(effect)
        bytes.write(principal)
        bytes.write(operation)
        bytes.write(kind)
        bytes.write(flags)
        bytes.write(pattern.name)
        bytes.write(host)
    }
}

extension ScramCredential: ByteCodable {
    package init(_ reader: inout ByteReader) throws(ByteReader.Malformed) {
        let mechanism = try reader.read(ScramMechanism.self)
        self.init(
            mechanism: mechanism, iterations: Int(try reader.read(UInt32.self)),
            salt: try reader.read(countedBy: UInt8.self),
            storedKey: try reader.fixed(mechanism.keySize),
            serverKey: try reader.fixed(mechanism.keySize))
    }

    package func append(to bytes: inout [UInt8]) {
        bytes.write(mechanism)
        bytes.write(UInt32(iterations))
        bytes.write(salt, countedBy: UInt8.self)
        bytes.write(storedKey, fixedSize: mechanism.keySize)
        bytes.write(serverKey, fixedSize: mechanism.keySize)
    }
}

extension AccessState.RefusedKey: ByteCodable {
    package init(_ reader: inout ByteReader) throws(ByteReader.Malformed) {
        fingerprint = try reader.fixed(Self.fingerprintSize)
        note = try reader.read()
    }

    package func append(to bytes: inout [UInt8]) {
        bytes.write(fingerprint, fixedSize: Self.fingerprintSize)
        bytes.write(note)
    }
}

extension ClientQuota: ByteCodable {
    /// The names that the quota's subject has.
    private struct Names: OptionSet, ByteCodable {
        let rawValue: UInt8

        static let user = Names(rawValue: 1)
        static let clientID = Names(rawValue: 2)
        static let address = Names(rawValue: 4)
        static let known: Names = [.user, .clientID, .address]
    }

    package init(_ reader: inout ByteReader) throws(ByteReader.Malformed) {
        let names = try reader.read(Names.self)
        guard names.isSubset(of: .known) else { throw ByteReader.Malformed() }
        let subject = QuotaSubject(
            user: names.contains(.user) ? try reader.read(String.self) : nil,
            clientID: names.contains(.clientID) ? try reader.read(String.self) : nil,
            address: names.contains(.address) ? try reader.read(String.self) : nil)
        self.init(subject, try reader.read(), limit: try reader.read())
    }

    package func append(to bytes: inout [UInt8]) {
        var names: Names = []
        if subject.user != nil { names.insert(.user) }
        if subject.clientID != nil { names.insert(.clientID) }
        if subject.address != nil { names.insert(.address) }

        bytes.write(names)
        if let user = subject.user { bytes.write(user) }
        if let clientID = subject.clientID { bytes.write(clientID) }
        if let address = subject.address { bytes.write(address) }
        bytes.write(kind)
        bytes.write(limit)
    }
}
