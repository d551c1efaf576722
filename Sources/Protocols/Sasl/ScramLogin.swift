// SPDX-License-Identifier: Apache-2.0

package import AccessCore
internal import Bytes
internal import Crypto

/// The client's side of one login with SCRAM (RFC 5802, section 5), without channel binding.
///
/// ``ScramExchange`` shows the messages.
package struct ScramLogin: Sendable {
    /// The reason why a login cannot continue.
    package enum Failure: Error, Equatable, CustomStringConvertible {
        case emptyPassword
        case malformedChallenge
        case wrongNonce
        case iterations(Int)
        case wrongSignature

        package var description: String {
            switch self {
            case .emptyPassword: "the password is empty"
            case .malformedChallenge: "the server's challenge is not r=NONCE,s=SALT,i=ITERATIONS"
            case .wrongNonce: "the server's nonce does not extend the client's"
            case .iterations(let count):
                "the server asks for \(count) iterations, not \(iterationsRange.lowerBound) to "
                    + "\(iterationsRange.upperBound)"
            case .wrongSignature: "the server did not prove that it knows the password"
            }
        }
    }

    /// The answer to a challenge.
    package struct Proof: Sendable {
        /// The client's last message.
        package let message: [UInt8]
        fileprivate let verifier: [UInt8]

        /// Checks the signature in the server's last message.
        package func verify(_ response: [UInt8]) throws(Failure) {
            let field = Array(response.prefix { $0 != UInt8(ascii: ",") })
            // Keys are compared in constant time.
            guard field.count == verifier.count,
                SymmetricKey(data: field) == SymmetricKey(data: verifier)
            else { throw .wrongSignature }
        }
    }

    /// Fewer iterations would let a server guess the password cheaply; more would take seconds.
    package static let iterationsRange = 4096...1_000_000

    private let mechanism: ScramMechanism
    private let nonce: String
    /// The first message without its header.
    private let opening: String

    /// Begins a login.
    ///
    /// - Parameter nonce: Random printable characters of ASCII, without a comma.
    package init(user: String, nonce: String, _ mechanism: ScramMechanism) {
        let name = user.unicodeScalars.map { $0 == "=" ? "=3D" : $0 == "," ? "=2C" : String($0) }
        (self.mechanism, self.nonce) = (mechanism, nonce)
        opening = "n=\(name.joined()),r=\(nonce)"
    }

    /// The client's first message.
    package var firstMessage: [UInt8] { Array("n,,\(opening)".utf8) }

    /// Answers the server's challenge, which takes up to a second of computation.
    package func answer(_ challenge: [UInt8], password: [UInt8]) throws(Failure) -> Proof {
        guard !password.isEmpty else { throw .emptyPassword }
        let fields = challenge.split(
            separator: UInt8(ascii: ","), maxSplits: 3, omittingEmptySubsequences: false)
        let values = zip(fields, ["r=", "s=", "i="]).compactMap { field, name in
            field.starts(with: name.utf8)
                ? String(validating: field.dropFirst(2), as: UTF8.self) : nil
        }
        guard values.count == 3, let salt = Base64.decode(values[1]), !salt.isEmpty,
            let iterations = Int(values[2])
        else { throw .malformedChallenge }
        guard values[0].utf8.starts(with: nonce.utf8), values[0].utf8.count > nonce.utf8.count
        else { throw .wrongNonce }
        guard Self.iterationsRange.contains(iterations) else { throw .iterations(iterations) }

        let closing = Array("c=biws,r=\(values[0])".utf8)
        let messages = Array(
            [Array(opening.utf8), challenge, closing].joined(separator: [UInt8(ascii: ",")]))
        let salted = mechanism.saltedPassword(password, salt: salt, iterations: iterations)
        let credential = ScramCredential(salted, salt: salt, iterations: iterations, mechanism)
        let clientKey = mechanism.code(of: Array("Client Key".utf8), key: salted)
        let signature = mechanism.code(of: messages, key: SymmetricKey(data: credential.storedKey))
        let proof = zip(clientKey, signature).map { $0 ^ $1 }
        return Proof(
            message: closing + Array(",p=\(Base64.encode(proof))".utf8),
            verifier: Array("v=\(Base64.encode(credential.signature(of: messages)))".utf8))
    }
}
