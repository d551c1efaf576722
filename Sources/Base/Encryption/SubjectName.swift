// SPDX-License-Identifier: Apache-2.0

internal import SwiftASN1

/// The distinguished name of a certificate's subject or issuer.
package struct SubjectName: Hashable, Sendable {
    private struct Attribute: Hashable {
        var type: ASN1ObjectIdentifier
        var value: ASN1Node
    }

    /// The attribute types that have a keyword in RFC 2253 2.3.
    private static let keywords = [
        "2.5.4.3": "CN", "2.5.4.6": "C", "2.5.4.7": "L", "2.5.4.8": "ST", "2.5.4.9": "STREET",
        "2.5.4.10": "O", "2.5.4.11": "OU", "0.9.2342.19200300.100.1.25": "DC",
        "0.9.2342.19200300.100.1.1": "UID",
    ]

    /// The relative distinguished names, in the order of the certificate.
    private let parts: [[Attribute]]

    init(_ node: ASN1Node) throws {
        parts = try node.children.map { part in
            try part.children.map(\.children).map { pair in
                guard pair.count == 2 else { throw DecodedCertificate.Malformed() }
                return Attribute(
                    type: try ASN1ObjectIdentifier(derEncoded: pair[0]), value: pair[1])
            }
        }
    }

    /// The values of all CN attributes; one that is not a string is empty.
    package var commonNames: [String] {
        parts.joined().filter { $0.type == [2, 5, 4, 3] }.map { Self.string(in: $0.value) ?? "" }
    }

    /// The name in RFC 2253 form, such as `CN=intern,O=Example`.
    ///
    /// Where the RFC leaves a choice, the text is that of Java's `X500Principal.getName()`, which Kafka
    /// uses as the principal.
    package var text: String {
        parts.reversed().map { $0.map(Self.text).joined(separator: "+") }.joined(separator: ",")
    }

    private static func text(of attribute: Attribute) -> String {
        let keyword = keywords["\(attribute.type)"]
        if let keyword, let value = string(in: attribute.value) {
            return "\(keyword)=\(escaped(value))"
        }
        let digits = attribute.value.encodedBytes.map {
            ($0 < 16 ? "0" : "") + String($0, radix: 16)
        }
        return "\(keyword ?? "\(attribute.type)")=#\(digits.joined())"
    }

    private static func string(in node: ASN1Node) -> String? {
        guard case .primitive(let bytes) = node.content else { return nil }
        switch node.identifier {
        case .utf8String:
            return String(validating: bytes, as: UTF8.self)
        case .printableString, .ia5String, .teletexString, .generalString:
            // Latin-1, whose bytes are code points.
            return String(decoding: bytes.map { UInt16($0) }, as: UTF16.self)
        case .bmpString where bytes.count.isMultiple(of: 2):
            let units = stride(from: bytes.startIndex, to: bytes.endIndex, by: 2).map {
                UInt16(bytes[$0]) << 8 | UInt16(bytes[$0 + 1])
            }
            return String(validating: units, as: UTF16.self)
        default:
            return nil
        }
    }

    /// Escapes bytes, not characters: a combining mark after a comma must not hide the comma.
    private static func escaped(_ value: String) -> String {
        let bytes = Array(value.utf8)
        let isText = { (byte: UInt8) in byte != UInt8(ascii: " ") && byte != UInt8(ascii: "\r") }
        let start = bytes.firstIndex(where: isText) ?? bytes.count
        let end = bytes.lastIndex(where: isText) ?? -1
        var result: [UInt8] = []
        for (index, byte) in bytes.enumerated() {
            if byte == 0 {
                result += #"\00"#.utf8
                continue
            }
            if index < start || index > end || ##",=+<>#;"\"##.utf8.contains(byte) {
                result.append(UInt8(ascii: "\\"))
            }
            result.append(byte)
        }
        return String(decoding: result, as: UTF8.self)
    }
}
