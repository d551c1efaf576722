// SPDX-License-Identifier: Apache-2.0

internal import Bytes

extension OpenTelemetryVariables {
    /// A name and its value: a header or an attribute.
    struct Pair: Sendable, Equatable {
        var name: String
        var value: String
    }
}

// Lists are split by bytes: as a `Character`, a delimiter would merge with a combining mark after it.
extension OpenTelemetryVariables.Pair {
    /// The items of a comma-separated list that are not empty.
    static func items(of list: String) -> [String] {
        list.utf8.split(separator: UInt8(ascii: ",")).map { String(trimming: $0) }
            .filter { !$0.isEmpty }
    }

    /// Splits a text at its first separator; `nil` if there is none, or if the name is empty.
    init?(_ text: String.UTF8View, separator: Unicode.Scalar) {
        guard let index = text.firstIndex(of: UInt8(ascii: separator)) else { return nil }
        let name = String(trimming: text[..<index])
        guard !name.isEmpty else { return nil }
        self.init(name: name, value: String(trimming: text[index...].dropFirst()))
    }

    /// The pair with the escapes of its value decoded; a `%` that begins no escape stays.
    var percentDecoded: Self {
        Self(name: name, value: PercentEncoding.decode(value))
    }

    /// Whether HTTP can carry the pair as a header: the name is a token, the value printable ASCII.
    var isValidHeader: Bool {
        name.utf8.allSatisfy {
            (0x21...0x7e).contains($0) && !#""(),/:;<=>?@[\]{}"#.utf8.contains($0)
        }
            && value.utf8.allSatisfy { (0x20...0x7e).contains($0) }
    }
}

extension String {
    /// Decodes UTF-8 without the ASCII white space at its ends.
    init(trimming bytes: some Collection<UInt8>) {
        func isSpace(_ byte: UInt8) -> Bool { byte == 0x20 || (0x09...0x0d).contains(byte) }
        var kept = Array(bytes.drop(while: isSpace))
        while let last = kept.last, isSpace(last) { kept.removeLast() }
        self.init(decoding: kept, as: UTF8.self)
    }
}
