// SPDX-License-Identifier: Apache-2.0

internal import Bytes
public import Crypto

/// The client's side of SCRAM, written from RFC 5802 and not from the server's code.
public struct ScramClient<Hash: HashFunction> {
    public var user: String
    public var password: String
    public var nonce: String
    /// Whether the last message has the client's nonce twice, as that of old clients.
    public var repeatsNonce = false

    /// Creates a client with a nonce of printable characters.
    public init(user: String, password: String, nonce: String) {
        self.user = user
        self.password = password
        self.nonce = nonce
    }

    private var opening: String {
        let name = user.replacing("=", with: "=3D").replacing(",", with: "=2C")
        return "n=\(name),r=\(nonce)"
    }

    /// The message that begins the login.
    public var firstMessage: [UInt8] { Array("n,,\(opening)".utf8) }

    /// Returns the answer to a challenge, and the server's last message that has to follow.
    public func answer(_ challenge: [UInt8]) -> (message: [UInt8], reply: [UInt8]) {
        let text = String(decoding: challenge, as: UTF8.self)
        var values: [Character: String] = [:]
        for field in text.split(separator: ",") {
            values[field.first ?? "?"] = String(field.dropFirst(2))
        }
        let salt = Base64.decode(values["s"] ?? "") ?? []
        let salted = salted(with: salt, iterations: Int(values["i"] ?? "") ?? 1)
        let clientKey = code(salted, "Client Key")
        let unproven = "c=biws,r=\(repeatsNonce ? nonce : "")\(values["r"] ?? "")"
        let messages = "\(opening),\(text),\(unproven)"
        let signature = code(Array(Hash.hash(data: clientKey)), messages)
        let proof = zip(clientKey, signature).map { $0 ^ $1 }
        return (
            Array("\(unproven),p=\(Base64.encode(proof))".utf8),
            Array("v=\(Base64.encode(code(code(salted, "Server Key"), messages)))".utf8)
        )
    }

    private func salted(with salt: [UInt8], iterations: Int) -> [UInt8] {
        let key = SymmetricKey(data: Array(password.utf8))
        var last = salt + [0, 0, 0, 1]
        var sum: [UInt8] = []
        for _ in 0..<iterations {
            last = Array(HMAC<Hash>.authenticationCode(for: last, using: key))
            sum = sum.isEmpty ? last : zip(sum, last).map { $0 ^ $1 }
        }
        return sum
    }

    private func code(_ key: [UInt8], _ text: String) -> [UInt8] {
        Array(HMAC<Hash>.authenticationCode(for: Array(text.utf8), using: SymmetricKey(data: key)))
    }
}
