// SPDX-License-Identifier: Apache-2.0

/// Reads the text of a `.proto` file; ``ProtoLinker`` checks their meaning.
struct ProtoParser {
    private var lexer: ProtoLexer
    private var file = ProtoFile()
    private var depth = 0

    static let depthMax = 100

    static func parse(_ text: [UInt8]) throws(SchemaError) -> ProtoFile {
        var parser = ProtoParser(lexer: try ProtoLexer(text))
        var body = ProtoMessage(name: "")
        try parser.syntax()
        while parser.lexer.token != .end {
            if try !parser.declaration(in: &body) { try parser.fileStatement() }
        }
        body.postponeMessages { $0.isImplied || $0.isGroup }
        parser.file.body = body
        return parser.file
    }

    /// Reads a string in quotes, with its escape sequences.
    static func unescaped(_ text: String) throws(SchemaError) -> [UInt8] {
        var lexer = try ProtoLexer(Array("\"\(text)\"".utf8))
        return try lexer.bytes()
    }

    // MARK: Files

    private mutating func syntax() throws(SchemaError) {
        guard let keyword = try lexer.take(oneOf: ["syntax", "edition"]) else { return }
        try lexer.expect("=")
        let (offset, name) = (lexer.offset, try lexer.text())
        guard let syntax = ProtoSyntax(rawValue: name), syntax.keyword == keyword else {
            throw ProtoSyntax.unknown(name, after: keyword, at: offset)
        }
        file.syntax = syntax
        try lexer.expect(";")
    }

    private mutating func fileStatement() throws(SchemaError) {
        if try lexer.take("service") { return file.services.append(try service()) }
        if try lexer.take("import") {
            let kind = try lexer.take(oneOf: ["public", "weak", "option"]) ?? ""
            file.imports.append(.init(path: try lexer.text(), kind: kind))
        } else if file.package.isEmpty, try lexer.take("package") {
            file.package = try lexer.fullName()
        } else {
            throw lexer.expected("a message, an enum, an import or an option")
        }
        try lexer.expect(";")
    }

    /// Reads a statement that files and messages have in common; returns whether there is one.
    private mutating func declaration(in parent: inout ProtoMessage) throws(SchemaError) -> Bool {
        let visibility = try visibility()
        if try lexer.take("message") {
            let offset = lexer.offset
            var message = ProtoMessage(
                name: try lexer.name(), offset: offset, visibility: visibility)
            try members(of: &message)
            parent.messages.append(message)
        } else if try lexer.take("enum") {
            parent.enums.append(try enumeration(visibility))
        } else if try lexer.take("extend") {
            let extendee = try lexer.fullName()
            try block { parser throws(SchemaError) in
                var field = try parser.field(in: &parent, needsLabel: parser.file.syntax == .proto2)
                field.extendee = extendee
                parent.extensions.append(field)
            }
        } else {
            return try lexer.take(";") ? true : try optionStatement(&parent.options)
        }
        return true
    }

    /// Reads `export` or `local` before a declaration; elsewhere they are names of types.
    private mutating func visibility() throws(SchemaError) -> ProtoVisibility? {
        guard file.syntax.isEdition else { return nil }
        var ahead = lexer
        let word = try ahead.take(oneOf: ["export", "local"])
        guard [.word("message"), .word("enum")].contains(ahead.token) else { return nil }
        lexer = ahead
        return ProtoVisibility.allCases.first { "\($0)" == word }
    }

    /// Reads statements between braces.
    private mutating func block(
        _ statement: (inout ProtoParser) throws(SchemaError) -> Void
    ) throws(SchemaError) {
        try enter()
        try lexer.expect("{")
        while try !lexer.take("}") {
            guard lexer.token != .end else { throw lexer.expected("'}'") }
            if try !lexer.take(";") { try statement(&self) }
        }
        depth -= 1
    }

    private mutating func enter() throws(SchemaError) {
        depth += 1
        guard depth > Self.depthMax else { return }
        throw SchemaError("nested deeper than \(Self.depthMax) levels", offset: lexer.offset)
    }

    // MARK: Messages

    private mutating func members(of message: inout ProtoMessage) throws(SchemaError) {
        try block { parser throws(SchemaError) in
            if try !parser.declaration(in: &message) { try parser.member(of: &message) }
        }
    }

    private mutating func member(of message: inout ProtoMessage) throws(SchemaError) {
        var ahead = lexer
        if try lexer.take("oneof") {
            var oneof = ProtoMessage.Oneof(name: try lexer.name())
            try block { parser throws(SchemaError) in
                guard try !parser.optionStatement(&oneof.options) else { return }
                var field = try parser.field(in: &message, needsLabel: false)
                guard field.label == nil else {
                    throw SchemaError("a field of a oneof has no label", offset: field.offset)
                }
                field.oneof = message.oneofs.count
                message.fields.append(field)
            }
            message.oneofs.append(oneof)
        } else if try lexer.take("reserved") {
            try reserve(in: &message.reserved, upTo: ProtoField.numberMax)
        } else if try lexer.take("extensions") {
            message.extensionRanges += try ranges(upTo: ProtoField.numberMax)
            // These options only declare who uses the numbers.
            _ = try optionList()
            try lexer.expect(";")
        } else if try ahead.take("map"), try ahead.take("<") {
            lexer = ahead
            try map(in: &message)
        } else {
            let field = try field(in: &message, needsLabel: file.syntax == .proto2)
            message.fields.append(field)
        }
    }

    /// Reads a field; a group adds its message to the parent.
    private mutating func field(in parent: inout ProtoMessage, needsLabel: Bool) throws(SchemaError)
        -> ProtoField
    {
        var label: ProtoField.Label?
        for candidate in [ProtoField.Label.optional, .required, .repeated] where label == nil {
            // `optional .a.B` must not become one name, so the label is taken first.
            if try lexer.take("\(candidate)") { label = candidate }
        }
        guard label != nil || !needsLabel else {
            throw lexer.expected("'optional', 'required' or 'repeated', which proto2 demands")
        }
        var field = try typed(name: "", number: 0)
        field.label = label
        try complete(&field)
        guard field.typeName == "group", file.syntax == .proto2,
            lexer.token == .mark(UInt8(ascii: "{"))
        else {
            try lexer.expect(";")
            return field
        }
        var content = ProtoMessage(name: field.name, offset: field.offset, isGroup: true)
        try members(of: &content)
        parent.messages.append(content)
        field.type = .group
        field.typeName = content.name
        field.name = content.name.lowercased()
        return field
    }

    /// Reads a type.
    private mutating func typed(name: String, number: Int) throws(SchemaError) -> ProtoField {
        var field = ProtoField(name: name, number: number, offset: lexer.offset)
        let type = try lexer.fullName()
        if let scalar = ProtoType.scalars[type] {
            field.type = scalar
        } else {
            field.typeName = type
        }
        return field
    }

    /// Reads the name, the number and the options of a field.
    private mutating func complete(_ field: inout ProtoField) throws(SchemaError) {
        field.name = try lexer.name()
        try lexer.expect("=")
        field.number = try lexer.integer()
        for option in try optionList() {
            switch (option.path, option.value) {
            case (["default"], _): field.defaultValue = option.value
            case (["json_name"], .string(let name)):
                field.jsonName = String(decoding: name, as: UTF8.self)
            default: field.options.append(option)
            }
        }
    }

    /// Reads a map after `map<`, as a repeated field of entries.
    private mutating func map(in message: inout ProtoMessage) throws(SchemaError) {
        var field = ProtoField(name: "", number: 0, offset: lexer.offset, label: .repeated)
        var parts = [try typed(name: "key", number: 1)]
        try lexer.expect(",")
        parts.append(try typed(name: "value", number: 2))
        try lexer.expect(">")
        try complete(&field)
        try lexer.expect(";")
        for index in parts.indices {
            parts[index].label = file.syntax == .proto2 ? .optional : nil
            parts[index].options = field.options.filter { $0.path.first == "features" }
        }
        field.typeName = field.entryName
        message.fields.append(field)
        message.messages.append(
            ProtoMessage(
                name: field.entryName, offset: field.offset, fields: parts, options: [.mapEntry],
                isImplied: true))
    }

    private mutating func reserve(in reserved: inout ProtoReserved, upTo last: Int)
        throws(SchemaError)
    {
        if case .string = lexer.token {
            repeat { reserved.names.append(try lexer.text()) } while try lexer.take(",")
        } else if file.syntax.isEdition, case .word(let word) = lexer.token, ProtoLexer.isName(word)
        {
            repeat { reserved.names.append(try lexer.name()) } while try lexer.take(",")
        } else {
            reserved.ranges += try ranges(upTo: last)
        }
        try lexer.expect(";")
    }

    private mutating func ranges(upTo last: Int) throws(SchemaError) -> [ClosedRange<Int>] {
        var ranges: [ClosedRange<Int>] = []
        repeat {
            let (offset, first) = (lexer.offset, try lexer.integer())
            let end =
                try !lexer.take("to") ? first : try lexer.take("max") ? last : try lexer.integer()
            guard first <= end else { throw SchemaError("the range is empty", offset: offset) }
            ranges.append(first...end)
        } while try lexer.take(",")
        return ranges
    }

    // MARK: Enums and services

    private mutating func enumeration(_ visibility: ProtoVisibility?) throws(SchemaError)
        -> ProtoEnum
    {
        let offset = lexer.offset
        var result = ProtoEnum(name: try lexer.name(), offset: offset, visibility: visibility)
        try block { parser throws(SchemaError) in
            guard try !parser.optionStatement(&result.options) else { return }
            if try parser.lexer.take("reserved") {
                return try parser.reserve(in: &result.reserved, upTo: Int(Int32.max))
            }
            let (offset, name) = (parser.lexer.offset, try parser.lexer.name())
            try parser.lexer.expect("=")
            result.values.append(
                .init(
                    name: name, number: try parser.lexer.integer(), offset: offset,
                    options: try parser.optionList()))
            try parser.lexer.expect(";")
        }
        return result
    }

    private mutating func service() throws(SchemaError) -> ProtoService {
        var service = ProtoService(name: try lexer.name())
        try block { parser throws(SchemaError) in
            guard try !parser.optionStatement(&service.options) else { return }
            service.methods.append(try parser.method())
        }
        return service
    }

    private mutating func method() throws(SchemaError) -> ProtoService.Method {
        try lexer.expect("rpc")
        let offset = lexer.offset
        var method = ProtoService.Method(name: try lexer.name(), offset: offset, types: [])
        for isResponse in [false, true] {
            if isResponse { try lexer.expect("returns") }
            try lexer.expect("(")
            let isStream = try lexer.take("stream")
            method.types.append((try lexer.fullName(), isStream))
            try lexer.expect(")")
        }
        guard try !lexer.take(";") else { return method }
        try block { parser throws(SchemaError) in
            guard try parser.optionStatement(&method.options) else {
                throw parser.lexer.expected("an option")
            }
        }
        return method
    }

    // MARK: Options

    private mutating func optionStatement(_ options: inout [ProtoOption]) throws(SchemaError)
        -> Bool
    {
        guard try lexer.take("option") else { return false }
        options.append(try option())
        try lexer.expect(";")
        return true
    }

    private mutating func optionList() throws(SchemaError) -> [ProtoOption] {
        guard try lexer.take("[") else { return [] }
        var options: [ProtoOption] = []
        repeat { options.append(try option()) } while try lexer.take(",")
        try lexer.expect("]")
        return options
    }

    private mutating func option() throws(SchemaError) -> ProtoOption {
        var path: [String] = []
        repeat {
            if try lexer.take("(") {
                path.append("(\(try lexer.fullName()))")
                try lexer.expect(")")
            } else if case .word(let word) = lexer.token {
                let names = word.split(separator: ".").map(String.init)
                guard names.allSatisfy(ProtoLexer.isName) else { throw lexer.expected("a name") }
                path += names
                try lexer.advance()
            } else {
                throw lexer.expected(path.isEmpty ? "the name of an option" : "'='")
            }
            guard path.count <= Self.depthMax else { throw lexer.expected("'='") }
        } while path.isEmpty ? true : try !lexer.take("=")
        return ProtoOption(path: path, value: try value())
    }

    /// Reads the name of an extension, or the URL of the type in an `Any`.
    private mutating func extensionName() throws(SchemaError) -> String {
        var parts: [String] = []
        repeat { parts.append(try lexer.fullName()) } while try lexer.take("/")
        return parts.joined(separator: "/")
    }

    /// Reads a constant, or a message or a list in Protobuf's text format.
    private mutating func value() throws(SchemaError) -> ProtoOption.Value {
        if case .string = lexer.token { return .string(try lexer.bytes()) }
        let end =
            try lexer.take("{") ? "}" : try lexer.take("<") ? ">" : try lexer.take("[") ? "]" : ""
        guard !end.isEmpty else { return .word(try lexer.constant()) }
        try enter()
        var (members, items) = ([ProtoOption](), [ProtoOption.Value]())
        while try !lexer.take(end) {
            if end == "]" {
                items.append(try value())
            } else {
                let isExtension = try lexer.take("[")
                let name = isExtension ? "(\(try extensionName()))" : try lexer.name()
                if isExtension { try lexer.expect("]") }
                _ = try lexer.take(":")
                members.append(ProtoOption(path: [name], value: try value()))
            }
            if try !lexer.take(",") { _ = try lexer.take(";") }
        }
        depth -= 1
        return end == "]" ? .list(items) : .message(members)
    }
}
