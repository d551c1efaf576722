// SPDX-License-Identifier: Apache-2.0

internal import AccessCore

/// A token as a client presents it.
package struct BearerMessage: Sendable {
    /// The server's challenge that announces a refusal in OAUTHBEARER (RFC 7628, section 3.2.2).
    package static let refusal = Array(#"{"status":"invalid_token"}"#.utf8)

    private static let scheme = Array("bearer ".utf8)

    package let token: String
    /// The user that the client wants to act as; empty for that of the token.
    private var authorizationID = ""

    /// Reads the value of an `Authorization` header (RFC 6750); `nil` for another scheme.
    package init?(header: String) {
        let bytes = header.utf8
        guard bytes.starts(with: Self.scheme, by: { $0 | 0x20 == $1 }) else { return nil }
        let rest = bytes.dropFirst(Self.scheme.count).drop { $0 == UInt8(ascii: " ") }
        token = String(decoding: rest, as: UTF8.self)
    }

    /// Reads the first message of OAUTHBEARER (RFC 7628, section 3.1), and ignores its extensions.
    ///
    ///     n,[a=user],  0x01  auth=Bearer token  0x01  [key=value  0x01]…  0x01
    package init(sasl bytes: [UInt8]) throws(TokenRefusal) {
        guard bytes.count <= 2 * WebToken.sizeMax else {
            throw TokenRefusal("the message exceeds \(2 * WebToken.sizeMax) bytes")
        }
        let fields = bytes.split(separator: 1)
        let header = String(decoding: fields.first ?? [], as: UTF8.self)
            .split(separator: ",", maxSplits: 2, omittingEmptySubsequences: false)
        let values = fields.dropFirst().filter { $0.starts(with: "auth=".utf8) }
        guard header.count == 3, header[0] == "n" || header[0] == "y", header[2].isEmpty,
            header[1].isEmpty || header[1].hasPrefix("a="), values.count == 1,
            let message = Self(header: String(decoding: values[0].dropFirst(5), as: UTF8.self))
        else { throw TokenRefusal("the message is not an initial response of OAUTHBEARER") }
        self = message
        authorizationID = String(
            header[1].dropFirst(2).replacing("=2C", with: ",").replacing("=3D", with: "="))
    }

    /// Throws if the client wants to act as another user than the token names.
    package func check(_ identity: TokenIdentity) throws(TokenRefusal) {
        guard
            authorizationID.isEmpty || authorizationID.isIdentical(to: identity.user)
                || authorizationID.isIdentical(to: identity.principal.name)
        else {
            throw TokenRefusal("the authorization identity is not \(identity.principal.name)")
        }
    }
}
