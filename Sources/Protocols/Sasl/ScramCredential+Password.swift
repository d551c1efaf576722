// SPDX-License-Identifier: Apache-2.0

public import AccessCore
internal import Crypto
internal import CryptoExtras

/// Makes and checks credentials (RFC 5802, section 3).
///
/// Passwords are taken as their UTF-8 bytes, as Kafka's clients do, and not prepared with SASLprep.
extension ScramCredential {
    /// The iterations of new credentials: Kafka's default.
    public static let iterationsDefault = 4096
    /// The bytes of the salt of new credentials.
    public static let saltSizeDefault = 16

    /// Derives a credential from a password, which takes some milliseconds of computation.
    ///
    /// - Parameters:
    ///   - password: At least one byte.
    ///   - salt: Random bytes, at least one.
    public init(
        password: [UInt8], salt: [UInt8], iterations: Int = Self.iterationsDefault,
        _ mechanism: ScramMechanism
    ) {
        self.init(
            mechanism.saltedPassword(password, salt: salt, iterations: iterations), salt: salt,
            iterations: iterations, mechanism)
    }

    /// Makes a credential of a password that is salted already.
    public init(
        saltedPassword: [UInt8], salt: [UInt8], iterations: Int, _ mechanism: ScramMechanism
    ) {
        self.init(
            SymmetricKey(data: saltedPassword), salt: salt, iterations: iterations, mechanism)
    }

    init(
        _ saltedPassword: SymmetricKey, salt: [UInt8], iterations: Int, _ mechanism: ScramMechanism
    ) {
        let clientKey = mechanism.code(of: Array("Client Key".utf8), key: saltedPassword)
        self.init(
            mechanism: mechanism, iterations: iterations, salt: salt,
            storedKey: mechanism.hash(clientKey),
            serverKey: mechanism.code(of: Array("Server Key".utf8), key: saltedPassword))
    }

    /// The credential of a user that does not exist: no password fits.
    ///
    /// A login with it looks and takes as long as one with a wrong password.
    ///
    /// - Parameter secret: The same on all servers of a cluster, or the salt would differ.
    public init(ofUnknownUser name: String, secret: [UInt8], _ mechanism: ScramMechanism) {
        let secret = SymmetricKey(data: secret)
        let text = Array("\(mechanism.name) \(name)".utf8)
        // Nobody can find a key whose hash this is.
        let key = mechanism.code(of: text + [0], key: secret)
        self.init(
            mechanism: mechanism, iterations: Self.iterationsDefault,
            salt: Array(mechanism.code(of: text, key: secret).prefix(Self.saltSizeDefault)),
            storedKey: key, serverKey: key)
    }

    /// Whether a password is the user's, which takes some milliseconds of computation.
    public func accepts(_ password: [UInt8]) -> Bool {
        // HMAC takes a key like the same one with zeros behind it.
        guard !password.isEmpty, !password.contains(0) else { return false }
        let other = ScramCredential(
            password: password, salt: salt, iterations: iterations, mechanism)
        return SymmetricKey(data: other.storedKey) == SymmetricKey(data: storedKey)
    }

    /// Whether a client's proof for the messages of a login shows that it knows the password.
    func accepts(proof: [UInt8], of messages: [UInt8]) -> Bool {
        precondition(proof.count == mechanism.keySize, "a proof is as long as a key")
        let signature = mechanism.code(of: messages, key: SymmetricKey(data: storedKey))
        let clientKey = zip(proof, signature).map { $0 ^ $1 }
        // Keys are compared in constant time.
        return SymmetricKey(data: mechanism.hash(clientKey)) == SymmetricKey(data: storedKey)
    }

    /// The server's signature of the messages, which shows that it knows the user.
    func signature(of messages: [UInt8]) -> [UInt8] {
        mechanism.code(of: messages, key: SymmetricKey(data: serverKey))
    }
}

extension ScramMechanism {
    /// The function H of RFC 5802.
    fileprivate func hash(_ bytes: [UInt8]) -> [UInt8] {
        switch self {
        case .sha256: Array(SHA256.hash(data: bytes))
        case .sha512: Array(SHA512.hash(data: bytes))
        }
    }

    /// The function HMAC.
    func code(of bytes: [UInt8], key: SymmetricKey) -> [UInt8] {
        switch self {
        case .sha256: Array(HMAC<SHA256>.authenticationCode(for: bytes, using: key))
        case .sha512: Array(HMAC<SHA512>.authenticationCode(for: bytes, using: key))
        }
    }

    /// The function Hi, which is PBKDF2 with one block.
    func saltedPassword(
        _ password: [UInt8], salt: [UInt8], iterations: Int
    ) -> SymmetricKey {
        precondition(!password.isEmpty, "a password has at least one byte")
        precondition(!salt.isEmpty, "a salt has at least one byte")
        do {
            // The checked variant refuses fewer rounds than Kafka's clients accept.
            return try KDF.Insecure.PBKDF2.deriveKey(
                from: password, salt: salt, using: self == .sha256 ? .sha256 : .sha512,
                outputByteCount: keySize, unsafeUncheckedRounds: iterations)
        } catch {
            preconditionFailure("PBKDF2 fails only without memory: \(error)")
        }
    }
}
