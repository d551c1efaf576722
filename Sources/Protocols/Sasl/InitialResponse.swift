// SPDX-License-Identifier: Apache-2.0

/// The only message of a client whose mechanism sends the secret itself, and so needs TLS.
package enum InitialResponse {
    /// The message of PLAIN (RFC 4616, section 2); neither part may contain a NUL byte.
    package static func plain(user: String, password: String) -> [UInt8] {
        Array("\0\(user)\0\(password)".utf8)
    }

    /// The message of OAUTHBEARER (RFC 7628, section 3.1).
    package static func bearer(token: String, extensions: [SaslExtension] = []) -> [UInt8] {
        let pairs = ["auth=Bearer \(token)"] + extensions.map(\.description)
        return Array("n,,\u{1}\(pairs.joined(separator: "\u{1}"))\u{1}\u{1}".utf8)
    }
}
