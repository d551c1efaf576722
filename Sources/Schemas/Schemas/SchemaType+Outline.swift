// SPDX-License-Identifier: Apache-2.0

internal import Bytes

extension SchemaType {
    /// A text without its layout, by which a schema that does not parse can be recognized.
    ///
    /// Texts that are not even JSON, or not even tokens, are equal only to themselves.
    package func outline(of text: String) -> [UInt8] {
        let bytes = Array(text.utf8)
        // Either failure leaves the text as it is.
        guard self != .protobuf else { return (try? Self.tokens(in: bytes)) ?? bytes }
        let json = try? JSONParser(bytes, valuesMax: 100_000).document()
        return json.map { Array($0.sortingMembers.text.utf8) } ?? bytes
    }

    private static func tokens(in text: [UInt8]) throws(SchemaError) -> [UInt8] {
        var lexer = try ProtoLexer(text)
        var outline: [UInt8] = []
        while true {
            switch lexer.token {
            case .word(let word): outline += word.utf8
            case .string(let content): JSON.appendQuoted(content[...], to: &outline)
            case .mark(let mark): outline.append(mark)
            case .end: return outline
            }
            outline.append(UInt8(ascii: " "))
            try lexer.advance()
        }
    }
}
