// SPDX-License-Identifier: Apache-2.0

/// A principal that looks like the subject of a certificate.
package struct DistinguishedName {
    private static let types = ["CN", "O", "OU", "C", "L", "ST", "STREET", "DC", "UID"]
    /// The characters that are escaped wherever they stand in a value.
    private static let specials = Array(##",=+<>#;"\"##.utf8)
    private static let (space, backslash) = (UInt8(ascii: " "), UInt8(ascii: "\\"))

    /// Whether a certificate's principal can be spelled this way: RFC 2253 as Java writes it.
    ///
    /// OpenSSL's forms differ: slashes, further keywords, hexadecimal escapes of non-ASCII text, and
    /// fewer escaped characters.
    package let isCanonical: Bool

    /// `nil` unless the name has a common attribute type before an `=`.
    package init?(_ name: String) {
        let unslashed = name.removingBytes(prefix: "/")
        let attributes = Self.attributes(of: unslashed ?? name)
        let hasCommonType = attributes.contains { type, value in
            value != nil && Self.types.contains(type.filter { $0 != " " }.uppercased())
        }
        guard hasCommonType, !name.utf8.starts(with: "spiffe://".utf8) else { return nil }
        isCanonical =
            unslashed == nil
            && attributes.allSatisfy { type, value in
                guard let value else { return false }
                guard Self.types.contains(type) else {
                    return type.first?.isNumber == true && Self.isEncoded(value)
                }
                return Self.isEncoded(value) || Self.isEscaped(value)
            }
    }

    /// Splits a name at unescaped `,` and `+`; the value is `nil` in a part without `=`.
    private static func attributes(of name: String) -> [(type: String, value: [UInt8]?)] {
        var parts: [[UInt8]] = [[]]
        var isEscaped = false
        for byte in name.utf8 {
            if !isEscaped, byte == UInt8(ascii: ",") || byte == UInt8(ascii: "+") {
                parts.append([])
            } else {
                parts[parts.count - 1].append(byte)
            }
            isEscaped = !isEscaped && byte == backslash
        }
        return parts.map { part in
            let type = part.prefix { $0 != UInt8(ascii: "=") }
            let value = type.count < part.count ? Array(part[(type.count + 1)...]) : nil
            return (String(decoding: type, as: UTF8.self), value)
        }
    }

    /// Whether a value is DER in lowercase hexadecimal digits, such as `#130131`.
    private static func isEncoded(_ value: [UInt8]) -> Bool {
        value.count > 1 && value.first == UInt8(ascii: "#")
            && value.dropFirst().allSatisfy("0123456789abcdef".utf8.contains)
    }

    /// Whether a text has the escapes that it needs, and no others.
    private static func isEscaped(_ value: [UInt8]) -> Bool {
        var rest = value[...]
        while let byte = rest.popFirst() {
            guard byte == backslash else {
                let isOuter = rest.isEmpty || rest.count == value.count - 1
                if specials.contains(byte) || byte == space && isOuter { return false }
                continue
            }
            guard let next = rest.popFirst() else { return false }
            if next == UInt8(ascii: "0"), rest.popFirst() == next { continue }
            guard specials.contains(next) || next == space || next == UInt8(ascii: "\r") else {
                return false
            }
        }
        return true
    }
}
