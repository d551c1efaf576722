// SPDX-License-Identifier: Apache-2.0

/// A principal that looks like the subject of a certificate.
package struct DistinguishedName {
    private static let types = ["CN", "O", "OU", "C", "L", "ST", "STREET", "DC", "UID"]

    /// Whether it lacks the common deviations from RFC 2253: OpenSSL's slashes, spaces around
    /// separators, and attribute types that are neither a keyword in uppercase nor an OID.
    package let isCanonical: Bool

    /// `nil` unless the name has a common attribute type before an `=`.
    package init?(_ name: String) {
        let unslashed = name.removingBytes(prefix: "/")
        var types: [String] = []
        var type: [UInt8]? = []
        var (previous, isEscaped, hasSpaces) = (UInt8(0), false, false)
        for byte in (unslashed ?? name).utf8 {
            guard !isEscaped, byte != UInt8(ascii: "\\") else {
                (previous, isEscaped) = (0, !isEscaped)
                continue
            }
            let isSpace = byte == UInt8(ascii: " ")
            if byte == UInt8(ascii: ",") {
                hasSpaces = hasSpaces || previous == UInt8(ascii: " ")
                type = []
            } else if let complete = type, byte == UInt8(ascii: "=") {
                types.append(String(decoding: complete, as: UTF8.self))
                type = nil
            } else if isSpace {
                hasSpaces = hasSpaces || type != nil
            } else {
                type?.append(byte)
            }
            previous = byte
        }
        guard types.contains(where: { Self.types.contains($0.uppercased()) }),
            !name.utf8.starts(with: "spiffe://".utf8)
        else { return nil }
        isCanonical =
            unslashed == nil && !hasSpaces
            && types.allSatisfy { Self.types.contains($0) || $0.first?.isNumber == true }
    }
}
