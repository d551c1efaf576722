// SPDX-License-Identifier: Apache-2.0

package import Bytes

/// A signed JSON Web Token in compact form (RFC 7515, section 7.1), not yet verified.
///
///     base64url(header) . base64url(claims) . base64url(signature)
///
/// Keys that the header carries or points to (`jwk`, `jku`, `x5u`, `x5c`) are ignored.
package struct WebToken: Sendable {
    /// The most bytes of a token.
    package static let sizeMax = 16 << 10

    package let algorithm: SignatureAlgorithm
    package let keyID: String?
    /// The header's `typ`; `nil` without one.
    let type: String?
    package let claims: JSON
    /// The bytes that the signature covers.
    package let signed: ArraySlice<UInt8>
    package let signature: [UInt8]

    package init(_ text: String) throws(TokenRefusal) {
        guard text.utf8.count <= Self.sizeMax else {
            throw TokenRefusal("the token exceeds \(Self.sizeMax) bytes")
        }
        let bytes = Array(text.utf8)
        let parts = bytes.split(
            separator: UInt8(ascii: "."), maxSplits: 3, omittingEmptySubsequences: false)
        guard parts.count == 3, let header = Self.object(parts[0]),
            let claims = Self.object(parts[1]), let signature = Self.decode(parts[2])
        else {
            throw TokenRefusal("the token is not a signed JWT; opaque tokens are not supported")
        }
        let name = header["alg"]?.asString ?? ""
        guard let algorithm = SignatureAlgorithm(name: name) else {
            throw TokenRefusal("the algorithm \(name.excerpt) is not RSA, ECDSA or EdDSA")
        }
        guard header["crit"] == nil else {
            throw TokenRefusal("the token has critical extensions (crit)")
        }
        (self.algorithm, self.claims, self.signature) = (algorithm, claims, signature)
        type = header["typ"].flatMap { $0 == .null ? nil : $0.asString ?? $0.text }
        keyID = header["kid"]?.asString
        signed = bytes[..<parts[1].endIndex]
    }

    /// Whether a text has only characters that a header can carry.
    package static func isSendable(_ text: String) -> Bool {
        (1...sizeMax).contains(text.utf8.count) && text.utf8.allSatisfy { 0x21...0x7e ~= $0 }
    }

    package var issuer: String { claims["iss"]?.asString ?? "" }

    package var audiences: [String] { claims["aud"]?.asStringOrStrings ?? [] }

    /// The client to which the token was issued (RFC 9068, section 2.2).
    var clientID: String? { claims["client_id"]?.asString }

    /// A claim with a time, in milliseconds since the Unix epoch; `nil` unless it is a number.
    package func time(_ claim: String) -> Int64? {
        // The bounds keep sums from overflowing.
        claims[claim]?.asDouble.map { Int64(min(max($0, 0), 1e12) * 1000) }
    }

    /// A claim by its name, or by a path such as `realm_access.roles`.
    ///
    /// Names may contain dots themselves, as URLs do. The longest one wins.
    func claim(_ path: String) -> JSON? {
        var (value, rest) = (claims, path[...])
        while true {
            if let found = value[String(rest)] { return found }
            let dot = rest.indices.last { rest[$0] == "." && value[String(rest[..<$0])] != nil }
            guard let dot, let inner = value[String(rest[..<dot])] else { return nil }
            (value, rest) = (inner, rest[dot...].dropFirst())
        }
    }

    private static func object(_ part: ArraySlice<UInt8>) -> JSON? {
        // The parser's error could quote the token.
        let value = decode(part).flatMap { try? JSONParser($0, depthMax: 16).document() }
        return value?.asObject == nil ? nil : value
    }

    /// Decodes base64url (RFC 4648, section 5); some issuers add padding.
    private static func decode(_ part: ArraySlice<UInt8>) -> [UInt8]? {
        var letters = part
        for _ in 0..<2 where letters.last == UInt8(ascii: "=") { letters.removeLast() }
        return Base64.decode(unpadded: letters, isURLSafe: true)
    }
}

extension JSON {
    /// A list of strings, or one string in its place.
    var asStringOrStrings: [String]? { asString.map { [$0] } ?? asStrings }
}
