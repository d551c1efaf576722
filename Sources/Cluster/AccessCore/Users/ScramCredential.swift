// SPDX-License-Identifier: Apache-2.0

public import Faults

/// A SCRAM mechanism, with Kafka's code.
public enum ScramMechanism: UInt8, Sendable, CaseIterable {
    case sha256 = 1
    case sha512

    /// The mechanism's name in SASL.
    public var name: String { self == .sha256 ? "SCRAM-SHA-256" : "SCRAM-SHA-512" }

    /// The bytes of a StoredKey and of a ServerKey.
    public var keySize: Int { self == .sha256 ? 32 : 64 }
}

/// The keys with which a user's password is checked by one mechanism (RFC 5802, section 3).
///
/// They are secret: together with one overheard login, they are enough to log in as the user.
public struct ScramCredential: Sendable, Equatable {
    public var mechanism: ScramMechanism
    public var iterations: Int
    public var salt: [UInt8]
    public var storedKey: [UInt8]
    public var serverKey: [UInt8]

    /// The iterations that are accepted: Kafka's range.
    public static let iterationsRange = 4096...16_384
    /// The bytes of a salt that are accepted.
    public static let saltRange = 1...255
    /// The bytes of a salt that releases before feature level 9 accept.
    package static let earlierSaltRange = 8...64

    /// A credential with these values.
    public init(
        mechanism: ScramMechanism, iterations: Int, salt: [UInt8], storedKey: [UInt8],
        serverKey: [UInt8]
    ) {
        self.mechanism = mechanism
        self.iterations = iterations
        self.salt = salt
        self.storedKey = storedKey
        self.serverKey = serverKey
    }

    /// Throws ``Faults/ErrorCode/invalidArgument`` for values that no login could use.
    public func check() throws(Fault) {
        guard Self.iterationsRange.contains(iterations) else {
            throw Fault(
                .invalidArgument,
                "\(mechanism.name) requires \(Self.iterationsRange.lowerBound) to "
                    + "\(Self.iterationsRange.upperBound) iterations, not \(iterations)")
        }
        guard Self.saltRange.contains(salt.count) else {
            throw Fault(
                .invalidArgument,
                "a salt must have \(Self.saltRange.lowerBound) to \(Self.saltRange.upperBound) "
                    + "bytes, not \(salt.count)")
        }
        guard storedKey.count == mechanism.keySize, serverKey.count == mechanism.keySize else {
            throw Fault(.invalidArgument, "a \(mechanism.name) key has the wrong length")
        }
    }
}

extension ScramCredential: CustomStringConvertible, CustomReflectable {
    /// The mechanism alone, so that keys do not get into logs.
    public var description: String { "\(mechanism.name) with \(iterations) iterations" }

    /// Nothing, so that `dump` shows no keys.
    public var customMirror: Mirror { Mirror(self, children: [:]) }
}
