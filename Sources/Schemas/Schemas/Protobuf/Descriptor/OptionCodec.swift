// SPDX-License-Identifier: Apache-2.0

internal import Bytes

/// Converts options between text and their encoding in descriptors, by the files' own declarations.
struct OptionCodec {
    let pool: ProtoPool

    /// Replaces options by their encoding; returns those that no file declares in this form.
    @discardableResult
    func encode(_ options: inout [ProtoOption], of kind: String, in scope: String) -> [ProtoOption]
    {
        var (bytes, unknown) = ([UInt8](), [ProtoOption]())
        for option in options {
            let encoded = encode(option.path[...], option.value, "google.protobuf.\(kind)", scope)
            if let encoded { bytes += encoded } else { unknown.append(option) }
        }
        options = bytes.isEmpty ? [] : [ProtoOption(path: [], value: .string(bytes))]
        return unknown
    }

    /// Replaces encoded options by text, in the order of their numbers.
    func decode(_ options: inout [ProtoOption], of kind: String) throws(SchemaError) {
        var bytes: [UInt8] = []
        for case .string(let part) in options.map(\.value) { bytes += part }
        options = try decode(bytes[...], "google.protobuf.\(kind)", depth: 0)
    }

    private func encode(
        _ path: ArraySlice<String>, _ value: ProtoOption.Value, _ message: String, _ scope: String
    ) -> [UInt8]? {
        guard let name = path.first, let field = field(name, of: message, in: scope) else {
            return nil
        }
        var bytes: [UInt8] = []
        switch value {
        case _ where path.count > 1:
            guard let inner = encode(path.dropFirst(), value, field.target, scope) else {
                return nil
            }
            bytes.append(message: inner, of: field)
        case .list(let items):
            let parts = items.compactMap { encode(path, $0, message, scope) }
            return parts.count == items.count ? Array(parts.joined()) : nil
        case .message(let members):
            let parts = members.compactMap { encode($0.path[...], $0.value, field.target, scope) }
            guard field.type.isMessage, parts.count == members.count else { return nil }
            bytes.append(message: Array(parts.joined()), of: field)
        case .string(let text):
            guard field.type.wireGroup == .bytes else { return nil }
            bytes.append(field: field.number, bytes: text)
        case .word(let word):
            guard let bits = pool.bits(of: word, for: field) else { return nil }
            bytes.append(field: field.number, bits: bits, as: field.type.wire)
        }
        return bytes
    }

    private func field(_ name: String, of message: String, in scope: String) -> ProtoField? {
        guard name.hasPrefix("(") else { return pool.field(named: name, of: message) }
        let written = String(name.dropFirst().dropLast())
        return pool.resolve(written, in: scope) { $0 == .extension }
            .flatMap { pool.field(named: "[\($0)]", of: message) }
    }

    private func decode(_ bytes: ArraySlice<UInt8>, _ message: String, depth: Int)
        throws(SchemaError) -> [ProtoOption]
    {
        guard depth < ProtoParser.depthMax else {
            throw SchemaError("an option is nested deeper than \(ProtoParser.depthMax) levels")
        }
        guard !bytes.isEmpty else { return [] }
        var (options, budget) = ([ProtoOption](), Schema.textSizeMax)
        for (field, values) in try ProtoValues.fields(in: bytes, of: message, pool, &budget) {
            let name =
                field.extendee.isEmpty ? field.name : "(\(field.name.dropFirst().dropLast()))"
            for value in values {
                let text: ProtoOption.Value =
                    switch value {
                    case .integer(let bits): .word(pool.word(of: bits, for: field))
                    case .bytes(let bytes) where field.type.isMessage:
                        .message(try decode(bytes, field.target, depth: depth + 1))
                    case .bytes(let bytes): .string(Array(bytes))
                    }
                options.append(ProtoOption(path: [name], value: text))
            }
        }
        return options
    }
}
