// SPDX-License-Identifier: Apache-2.0

internal import Bytes

/// Reads a `FileDescriptorProto`; the numbers are those of `descriptor.proto`.
///
/// Options stay encoded until the file is linked.
struct DescriptorReader {
    /// The fields of one message of a descriptor.
    private struct Fields {
        private var values: [UInt64: [ProtobufFields.Value]] = [:]

        init(_ bytes: ArraySlice<UInt8>) throws(SchemaError) {
            var fields = ProtobufFields(bytes)
            while let (number, value) = fields.next() { values[number, default: []].append(value) }
            guard !fields.isMalformed else { throw SchemaError("the descriptor is malformed") }
        }

        func slices(_ number: UInt64) -> [ArraySlice<UInt8>] {
            values[number]?.compactMap { if case .bytes(let bytes) = $0 { bytes } else { nil } }
                ?? []
        }

        func integers(_ number: UInt64) -> [Int] {
            values[number]?.compactMap {
                if case .integer(let bits) = $0 {
                    Int(Int32(truncatingIfNeeded: bits))
                } else {
                    nil
                }
            } ?? []
        }

        func texts(_ number: UInt64) -> [String] {
            slices(number).map { String(decoding: $0, as: UTF8.self) }
        }

        func options(_ number: UInt64) -> [ProtoOption] {
            slices(number).map { ProtoOption(path: [], value: .string(Array($0))) }
        }

        func each<Value>(_ number: UInt64, _ read: (Fields) throws(SchemaError) -> Value)
            throws(SchemaError) -> [Value]
        {
            try slices(number).map { bytes throws(SchemaError) in try read(Fields(bytes)) }
        }

        /// A name is checked here, since it is printed without quotes.
        func name(_ number: UInt64 = 1, isFull: Bool = false) throws(SchemaError) -> String {
            let name = texts(number).last ?? ""
            guard isFull ? name.isEmpty || ProtoLexer.isFullName(name) : ProtoLexer.isName(name)
            else { throw SchemaError("the descriptor has the invalid name \(name.quoted)") }
            return name
        }

        /// - Parameter gap: 1 if the end is exclusive.
        func ranges(_ number: UInt64, gap: Int) throws(SchemaError) -> [ClosedRange<Int>] {
            try each(number) { range throws(SchemaError) in
                let (first, last) = (
                    range.integers(1).last ?? 0, (range.integers(2).last ?? 0) - gap
                )
                guard first <= last else { throw SchemaError("the descriptor has an empty range") }
                return first...last
            }
        }
    }

    private let syntax: ProtoSyntax

    static func file(_ bytes: ArraySlice<UInt8>) throws(SchemaError) -> ProtoFile {
        let fields = try Fields(bytes)
        let reader = DescriptorReader(syntax: try syntax(of: fields))
        let (exported, weak) = (Set(fields.integers(10)), Set(fields.integers(11)))
        var file = ProtoFile(
            syntax: reader.syntax, isDescriptor: true, package: try fields.name(2, isFull: true))
        file.imports = fields.texts(3).enumerated().map {
            .init(
                path: $1, kind: exported.contains($0) ? "public" : weak.contains($0) ? "weak" : "")
        }
        file.imports += fields.texts(15).map { .init(path: $0, kind: "option") }
        file.body.messages = try fields.each(4) { own throws(SchemaError) in
            try reader.message(own, depth: 1)
        }
        file.body.enums = try fields.each(5, enumeration)
        file.services = try fields.each(6, service)
        file.body.extensions = try fields.each(7, reader.field)
        file.body.options = fields.options(8)
        try reader.markGroups(in: &file.body, named: file.package)
        return file
    }

    private static func syntax(of fields: Fields) throws(SchemaError) -> ProtoSyntax {
        let name = fields.texts(12).last ?? ""
        guard name != "editions" else {
            let number = fields.integers(14).last ?? 0
            guard let syntax = ProtoSyntax.allCases.first(where: { $0.edition == number }) else {
                throw ProtoSyntax.unknown("number \(number)", after: "edition")
            }
            return syntax
        }
        guard let syntax = name.isEmpty ? .proto2 : ProtoSyntax(rawValue: name), !syntax.isEdition
        else { throw ProtoSyntax.unknown(name, after: "syntax") }
        return syntax
    }

    /// Finds the message of each group, which a text has to be able to declare with it.
    private func markGroups(in parent: inout ProtoMessage, named scope: String) throws(SchemaError)
    {
        var places = Dictionary(parent.messages.enumerated().map { ($1.name, $0) }) { $1 }
        for field in parent.fields + parent.extensions where field.type == .group {
            let name = field.typeName.qualifierAndName.name
            guard syntax == .proto2, field.name == name.lowercased(),
                [name, ".\(scope.qualifying(name))"].contains(field.typeName),
                let index = places.removeValue(forKey: name)
            else {
                throw SchemaError(
                    "the group \(field.name.quoted) needs proto2, and a message of its name beside it"
                )
            }
            parent.messages[index].isGroup = true
        }
        for index in parent.messages.indices {
            let inner = scope.qualifying(parent.messages[index].name)
            try markGroups(in: &parent.messages[index], named: inner)
        }
    }

    private func message(_ fields: Fields, depth: Int) throws(SchemaError) -> ProtoMessage {
        guard depth < ProtoParser.depthMax else {
            throw SchemaError("nested deeper than \(ProtoParser.depthMax) levels")
        }
        var message = ProtoMessage(name: try fields.name())
        message.fields = try fields.each(2, field)
        message.messages = try fields.each(3) { own throws(SchemaError) in
            try self.message(own, depth: depth + 1)
        }
        message.enums = try fields.each(4, Self.enumeration)
        message.extensionRanges = try fields.ranges(5, gap: 1)
        message.extensions = try fields.each(6, field)
        message.options = fields.options(7)
        message.visibility = fields.integers(11).last.flatMap(ProtoVisibility.init)
        // The oneofs that only stand for `optional` come last.
        let oneofCount = (message.fields.compactMap(\.oneof).max() ?? -1) + 1
        message.oneofs = try fields.each(8) { own throws(SchemaError) in
            ProtoMessage.Oneof(name: try own.name(), options: own.options(2))
        }
        guard oneofCount <= message.oneofs.count, message.fields.allSatisfy({ $0.oneof ?? 0 >= 0 })
        else { throw SchemaError("a field of \(message.name.quoted) is in a missing oneof") }
        message.oneofs.removeLast(message.oneofs.count - oneofCount)
        message.reserved = ProtoReserved(
            ranges: try fields.ranges(9, gap: 1), names: fields.texts(10))
        return message
    }

    private func field(_ fields: Fields) throws(SchemaError) -> ProtoField {
        var field = ProtoField(name: try fields.name(), number: fields.integers(3).last ?? 0)
        (field.extendee, field.typeName) = (
            try fields.name(2, isFull: true), try fields.name(6, isFull: true)
        )
        let type = fields.integers(5).last.map { ProtoType(rawValue: UInt64(clamping: $0)) }
        guard let type = type ?? .message, type.isNamed != field.typeName.isEmpty else {
            throw SchemaError("\(field.name.quoted) has an invalid type")
        }
        let hasPresence = fields.integers(17).last == 1
        field.type = type
        field.oneof = hasPresence ? nil : fields.integers(9).last
        field.label =
            fields.integers(4).last.flatMap { .init(rawValue: UInt64(clamping: $0)) } ?? .optional
        if field.oneof != nil || syntax != .proto2 && !hasPresence && field.label == .optional {
            field.label = nil
        }
        if let text = fields.texts(7).last {
            field.defaultValue =
                switch type {
                case .string: .string(Array(text.utf8))
                case .bytes: .string(try ProtoParser.unescaped(text))
                default: .word(text)
                }
        }
        (field.options, field.jsonName) = (fields.options(8), fields.texts(10).last)
        return field
    }

    private static func enumeration(_ fields: Fields) throws(SchemaError) -> ProtoEnum {
        ProtoEnum(
            name: try fields.name(),
            visibility: fields.integers(6).last.flatMap(ProtoVisibility.init),
            values: try fields.each(2) { own throws(SchemaError) in
                .init(
                    name: try own.name(), number: own.integers(2).last ?? 0, options: own.options(3)
                )
            },
            reserved: ProtoReserved(ranges: try fields.ranges(4, gap: 0), names: fields.texts(5)),
            options: fields.options(3))
    }

    private static func service(_ fields: Fields) throws(SchemaError) -> ProtoService {
        let methods = try fields.each(2) { own throws(SchemaError) in
            ProtoService.Method(
                name: try own.name(),
                types: [
                    (try own.name(2, isFull: true), own.integers(5).last == 1),
                    (try own.name(3, isFull: true), own.integers(6).last == 1),
                ], options: own.options(4))
        }
        return ProtoService(name: try fields.name(), methods: methods, options: fields.options(3))
    }
}
