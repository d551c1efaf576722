// SPDX-License-Identifier: Apache-2.0

/// An IP address, or a network of them.
///
/// An IPv4 address counts as its mapped form `::ffff:a.b.c.d`, which sockets for both versions show.
package struct AddressRange {
    private var address: UInt128
    private var mask: UInt128

    /// Parses an address, or a network such as `10.0.0.0/8`.
    ///
    /// `nil` for anything else, also for a network with bits behind its prefix: it may be a typing
    /// error.
    init?(_ text: String) {
        let text = text.utf8
        let slash = text.firstIndex(of: UInt8(ascii: "/")) ?? text.endIndex
        guard let address = Self.parse(text[..<slash]) else { return nil }
        self.address = address
        mask = .max
        guard slash != text.endIndex else { return }
        let isV4 = !text[..<slash].contains(UInt8(ascii: ":"))
        guard
            let length = Self.number(text[text.index(after: slash)...], radix: 10, digitsMax: 3),
            length <= (isV4 ? 32 : 128)
        else { return nil }
        // A shift by all 128 bits gives 0.
        mask = UInt128.max << (UInt128(isV4 ? 32 : 128) - length)
        guard address & ~mask == 0 else { return nil }
    }

    /// Whether the range has an address.
    func contains(_ address: UInt128) -> Bool { address & mask == self.address }

    /// Parses the address of a caller, with or without the zone of its interface.
    package static func address(of host: String) -> UInt128? {
        let text = host.utf8
        return parse(text[..<(text.firstIndex(of: UInt8(ascii: "%")) ?? text.endIndex)])
    }

    private static func parse(_ text: Substring.UTF8View) -> UInt128? {
        guard text.contains(UInt8(ascii: ":")) else { return v4(text).map { 0xffff << 32 | $0 } }
        return v6(text)
    }

    private static func v4(_ text: Substring.UTF8View) -> UInt128? {
        var rest = text
        var bits: UInt128 = 0
        for part in 1...4 {
            // A leading zero means an octal number to some programs.
            guard let end = part == 4 ? rest.endIndex : rest.firstIndex(of: UInt8(ascii: ".")),
                let byte = number(rest[..<end], radix: 10, digitsMax: 3), byte < 256,
                rest.first != UInt8(ascii: "0") || rest[..<end].count == 1
            else { return nil }
            bits = bits << 8 | byte
            rest = part == 4 ? rest[end...] : rest[rest.index(after: end)...]
        }
        return bits
    }

    /// Parses the text forms of RFC 4291, section 2.2.
    private static func v6(_ text: Substring.UTF8View) -> UInt128? {
        let colon = UInt8(ascii: ":")
        var rest = text
        var bits: UInt128 = 0
        var count = 0
        // The number of groups before `::`.
        var gap: Int?
        if rest.starts(with: "::".utf8) {
            gap = 0
            rest = rest.dropFirst(2)
        }
        while !rest.isEmpty {
            let end = rest.firstIndex(of: colon) ?? rest.endIndex
            if end == rest.endIndex, rest.contains(UInt8(ascii: ".")) {
                guard count <= 6, let tail = v4(rest) else { return nil }
                bits = bits << 32 | tail
                count += 2
                break
            }
            guard count < 8, let group = number(rest[..<end], radix: 16, digitsMax: 4) else {
                return nil
            }
            bits = bits << 16 | group
            count += 1
            guard end != rest.endIndex else { break }
            rest = rest[rest.index(after: end)...]
            if rest.first == colon {
                guard gap == nil else { return nil }
                gap = count
                rest = rest.dropFirst()
            } else if rest.isEmpty {
                return nil
            }
        }
        guard let head = gap else { return count == 8 ? bits : nil }
        guard count < 8 else { return nil }
        let tailSize = 16 * (count - head)
        return (bits >> tailSize) << (16 * (8 - head)) | bits & (1 << tailSize - 1)
    }

    private static func number(
        _ text: Substring.UTF8View, radix: UInt128, digitsMax: Int
    ) -> UInt128? {
        var number: UInt128 = 0
        var count = 0
        for byte in text {
            let digit: UInt8
            switch byte {
            case UInt8(ascii: "0")...UInt8(ascii: "9"): digit = byte - UInt8(ascii: "0")
            case UInt8(ascii: "a")...UInt8(ascii: "f"): digit = byte - UInt8(ascii: "a") + 10
            case UInt8(ascii: "A")...UInt8(ascii: "F"): digit = byte - UInt8(ascii: "A") + 10
            default: return nil
            }
            count += 1
            guard digit < radix, count <= digitsMax else { return nil }
            number = number * radix + UInt128(digit)
        }
        return count > 0 ? number : nil
    }
}
