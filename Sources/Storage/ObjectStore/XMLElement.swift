// SPDX-License-Identifier: Apache-2.0

/// An element of the XML that stores send; attributes are ignored, and DTDs and CDATA are refused.
struct XMLElement {
    private static let depthMax = 16
    /// A full page of a listing has about 12,000.
    private static let elementsMax = 50_000
    private static let entities: [Substring: Unicode.Scalar] = [
        "amp": "&", "lt": "<", "gt": ">", "quot": "\"", "apos": "'",
    ]

    let name: String
    private(set) var text = ""
    private(set) var children: [XMLElement] = []

    private init(name: String) { self.name = name }

    /// Parses the root of a document; `nil` if it is incomplete, malformed or exceeds a limit.
    init?(_ bytes: [UInt8]) {
        var open: [XMLElement] = []
        var rest = bytes[...]
        for _ in 0..<2 * Self.elementsMax {
            guard let start = rest.firstIndex(of: UInt8(ascii: "<")),
                let end = rest[start...].firstIndex(of: UInt8(ascii: ">")),
                let text = Self.unescaped(rest[..<start])
            else { return nil }
            if !open.isEmpty { open[open.count - 1].text += text }
            let tag = rest[(start + 1)..<end]
            rest = rest[(end + 1)...]
            if tag.first == UInt8(ascii: "?") || tag.starts(with: "!--".utf8) { continue }
            let slash = UInt8(ascii: "/")
            let isEnd = tag.first == slash
            let word = tag.dropFirst(isEnd ? 1 : 0).prefix { $0 > 0x20 && $0 != slash }
            let name = String(decoding: word, as: UTF8.self)
            guard !name.hasPrefix("!"), open.count <= Self.depthMax else { return nil }
            if !isEnd { open.append(XMLElement(name: name)) }
            guard isEnd || tag.last == slash else { continue }
            guard let element = open.popLast(), element.name == name else { return nil }
            guard !open.isEmpty else {
                self = element
                return
            }
            open[open.count - 1].children.append(element)
        }
        return nil
    }

    /// The first child with a name.
    subscript(name: String) -> XMLElement? { children.first { $0.name == name } }

    private static func unescaped(_ bytes: ArraySlice<UInt8>) -> String? {
        let parts = bytes.split(separator: UInt8(ascii: "&"), omittingEmptySubsequences: false)
        var text = String(decoding: parts[0], as: UTF8.self)
        for part in parts.dropFirst() {
            guard let end = part.firstIndex(of: UInt8(ascii: ";")) else { return nil }
            let name = String(decoding: part[..<end], as: UTF8.self)[...]
            let number =
                name.hasPrefix("#x")
                ? UInt32(name.dropFirst(2), radix: 16)
                : name.hasPrefix("#") ? UInt32(name.dropFirst()) : nil
            guard let scalar = entities[name] ?? number.flatMap(Unicode.Scalar.init) else {
                return nil
            }
            text.unicodeScalars.append(scalar)
            text += String(decoding: part[(end + 1)...], as: UTF8.self)
        }
        return text
    }
}
