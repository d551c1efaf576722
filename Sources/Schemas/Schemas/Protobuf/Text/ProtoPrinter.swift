// SPDX-License-Identifier: Apache-2.0

/// Writes a linked file as text; messages keep their positions, since records name them so.
struct ProtoPrinter {
    enum Form {
        case stored
        /// With full names of types, and sorted imports, fields and reserved numbers.
        case normal
        /// Like `normal`, with `map<…>` for every map, which may change the positions.
        case identity
    }

    private let form: Form
    private let syntax: ProtoSyntax
    /// The number of fields of each named type.
    private var uses: [String: Int] = [:]
    private var text = ""
    private var depth = 0

    static func text(of file: ProtoFile, _ form: Form) -> String {
        var printer = ProtoPrinter(form: form, syntax: file.syntax)
        printer.countUses(in: file.body)
        printer.write(file)
        return printer.text
    }

    private mutating func countUses(in message: ProtoMessage) {
        for field in message.fields + message.extensions { uses[field.target, default: 0] += 1 }
        for nested in message.messages { countUses(in: nested) }
    }

    private mutating func write(_ file: ProtoFile) {
        line("\(syntax.keyword) = \"\(syntax.rawValue)\";")
        if !file.package.isEmpty { line("package \(file.package);") }
        if !file.imports.isEmpty { gap() }
        // The language wants imports for options after the others.
        let imports = ordered(file.imports, by: \.path)
        for item in imports.filter({ $0.kind != "option" })
            + imports.filter({ $0.kind == "option" })
        {
            line(
                "import \(item.kind.isEmpty ? "" : "\(item.kind) ")\(Self.quoted(item.path.utf8));")
        }
        gap()
        writeBody(of: file.body, in: file.package)
        for service in file.services {
            gap()
            open("service \(service.name)", service.options)
            for method in service.methods {
                let types = method.types.map { "(\($0.isStream ? "stream " : "")\($0.name))" }
                let head = "rpc \(method.name) \(types.joined(separator: " returns "))"
                guard !method.options.isEmpty else {
                    line("\(head);")
                    continue
                }
                open(head, method.options)
                close()
            }
            close()
        }
        if text.hasSuffix("\n\n") { text.removeLast() }
    }

    // MARK: Messages

    private mutating func writeBody(of message: ProtoMessage, in scope: String) {
        for option in message.options { line("option \(Self.text(of: option));") }
        write(message.reserved, upTo: ProtoField.numberMax)
        let maps = maps(of: message, in: scope)
        let entries = Set(maps.values.map(\.name))
        let groups = Dictionary(message.messages.filter(\.isGroup).map { ($0.name, $0) }) { $1 }
        var nested = message.messages.filter { !$0.isGroup && !entries.contains($0.name) }[...]
        let fields = ordered(message.fields, by: \.number)
        var oneofs = Dictionary(grouping: fields, by: \.oneof)
        for field in fields {
            let members =
                field.oneof == nil ? [field] : oneofs.removeValue(forKey: field.oneof) ?? []
            // `protoc` counts a map or a group as a message at its place, and Confluent after the others.
            if maps[field.number] != nil || members.contains(where: { $0.type == .group }) {
                while let next = nested.popFirst() { write(next, in: scope) }
            }
            if let entry = maps[field.number] {
                line(
                    "map<\(entry.fields.map(type).joined(separator: ", "))> \(field.name)\(ending(of: field));"
                )
            } else if let number = field.oneof, !members.isEmpty {
                open("oneof \(message.oneofs[number].name)", message.oneofs[number].options)
                for member in members { write(member, groups, in: scope) }
                close()
            } else if field.oneof == nil {
                write(field, groups, in: scope)
            }
        }
        for range in ordered(message.extensionRanges, by: \.lowerBound) {
            line("extensions \(Self.text(of: range, upTo: ProtoField.numberMax));")
        }
        for next in nested { write(next, in: scope) }
        for enumeration in message.enums { write(enumeration) }
        for field in message.extensions {
            gap()
            open("extend \(field.extendee)", [])
            write(field, groups, in: scope)
            close()
        }
    }

    /// The entries of the fields that are written as `map<…>`, by number.
    ///
    /// Only the messages that a text spells out count. So entries that a writer has counted stay
    /// spelled out if another message follows them.
    private func maps(of message: ProtoMessage, in scope: String) -> [Int: ProtoMessage] {
        let isCounted = message.messages.drop { !$0.isMapEntry }.contains(where: \.isOrdinary)
        let hidden = message.messages.filter { $0.isMapEntry && (form == .identity || !isCounted) }
        var entries = Dictionary(hidden.map { (scope.qualifying($0.name), $0) }) { $1 }
        var names = Set(message.messages.map(\.name) + message.enums.map(\.name))
        var maps: [Int: ProtoMessage] = [:]
        for field in message.fields where field.label == .repeated && entries[field.target] != nil {
            // Java calls the entry of a map that it has parsed `labelsEntry`, not `LabelsEntry`.
            guard
                field.target == scope.qualifying(field.entryName)
                    || form != .stored && uses[field.target] == 1
                        && names.insert(field.entryName).inserted
            else { continue }
            maps[field.number] = entries.removeValue(forKey: field.target)
        }
        return maps
    }

    private mutating func write(_ message: ProtoMessage, in scope: String) {
        gap()
        open("\(Self.prefix(message.visibility))message \(message.name)", [])
        writeBody(of: message, in: scope.qualifying(message.name))
        close()
    }

    /// - Parameter groups: The messages of the groups in the scope, by name.
    private mutating func write(
        _ field: ProtoField, _ groups: [String: ProtoMessage], in scope: String
    ) {
        let label = Self.prefix(field.label)
        guard field.type == .group, let content = groups[field.target.qualifierAndName.name] else {
            return line("\(label)\(type(of: field)) \(field.name)\(ending(of: field));")
        }
        open("\(label)group \(content.name)\(ending(of: field))", [])
        writeBody(of: content, in: field.target)
        close()
    }

    private func type(of field: ProtoField) -> String {
        !field.type.isNamed
            ? "\(field.type)" : form == .stored ? field.typeName : ".\(field.target)"
    }

    private func ending(of field: ProtoField) -> String {
        var options = field.options
        if let name = field.jsonName, name != field.defaultJSONName {
            options.insert(
                ProtoOption(path: ["json_name"], value: .string(Array(name.utf8))), at: 0)
        }
        if let value = field.defaultValue {
            options.insert(ProtoOption(path: ["default"], value: value), at: 0)
        }
        return " = \(field.number)\(Self.list(of: options))"
    }

    private mutating func write(_ enumeration: ProtoEnum) {
        gap()
        open("\(Self.prefix(enumeration.visibility))enum \(enumeration.name)", enumeration.options)
        write(enumeration.reserved, upTo: Int(Int32.max))
        // The first value is the default, except in proto3.
        let isSorted = form == .identity && syntax == .proto3
        let values = enumeration.values
        for value in isSorted
            ? values.sorted(by: { ($0.number, $0.name) < ($1.number, $1.name) }) : values
        {
            line("\(value.name) = \(value.number)\(Self.list(of: value.options));")
        }
        close()
    }

    private mutating func write(_ reserved: ProtoReserved, upTo last: Int) {
        let lists = [
            ordered(reserved.ranges, by: \.lowerBound).map { Self.text(of: $0, upTo: last) },
            ordered(reserved.names, by: \.self).map {
                syntax.isEdition && ProtoLexer.isName($0) ? $0 : Self.quoted($0.utf8)
            },
        ]
        for list in lists where !list.isEmpty { line("reserved \(list.joined(separator: ", "));") }
    }

    private func ordered<Element>(_ elements: [Element], by key: (Element) -> some Comparable)
        -> [Element]
    {
        form == .stored ? elements : elements.sorted { key($0) < key($1) }
    }

    // MARK: Values

    private static func text(of range: ClosedRange<Int>, upTo last: Int) -> String {
        let end = range.upperBound == last ? "max" : "\(range.upperBound)"
        return range.count == 1 ? "\(range.lowerBound)" : "\(range.lowerBound) to \(end)"
    }

    private static func prefix(_ keyword: (some Sendable)?) -> String {
        keyword.map { "\($0) " } ?? ""
    }

    private static func list(of options: [ProtoOption]) -> String {
        options.isEmpty ? "" : " [\(options.map { text(of: $0) }.joined(separator: ", "))]"
    }

    private static func text(of option: ProtoOption) -> String {
        "\(option.path.joined(separator: ".")) = \(text(of: option.value))"
    }

    private static func text(of value: ProtoOption.Value) -> String {
        switch value {
        case .word(let word): return word
        case .string(let bytes): return quoted(bytes)
        case .list(let items): return "[\(items.map { text(of: $0) }.joined(separator: ", "))]"
        case .message(let members):
            let texts = members.map { member in
                let name = member.path[0]
                let label = name.hasPrefix("(") ? "[\(name.dropFirst().dropLast())]" : name
                return "\(label): \(text(of: member.value))"
            }
            return "{\(texts.joined(separator: ", "))}"
        }
    }

    private static func quoted(_ bytes: some Collection<UInt8>) -> String {
        "\"\(escaped(bytes, keepsUnicode: String(validating: bytes, as: UTF8.self) != nil))\""
    }

    private static let letters = Dictionary(
        uniqueKeysWithValues: zip("\n\r\t\"'\\".utf8, #"nrt"'\"#.utf8))

    /// Escapes bytes as `protoc` does.
    static func escaped(_ bytes: some Collection<UInt8>, keepsUnicode: Bool) -> String {
        var text: [UInt8] = []
        for byte in bytes {
            if let letter = letters[byte] {
                text += [0x5c, letter]
            } else if byte < 0x20 || byte == 0x7f || byte > 0x7f && !keepsUnicode {
                text += [0x5c, 0x30 + byte >> 6, 0x30 + (byte >> 3) & 7, 0x30 + byte & 7]
            } else {
                text.append(byte)
            }
        }
        return String(decoding: text, as: UTF8.self)
    }

    // MARK: Lines

    private mutating func open(_ head: String, _ options: [ProtoOption]) {
        line("\(head) {")
        depth += 1
        for option in options { line("option \(Self.text(of: option));") }
    }

    private mutating func close() {
        depth -= 1
        line("}")
    }

    private mutating func gap() {
        if !text.hasSuffix("\n\n"), !text.hasSuffix("{\n") { text += "\n" }
    }

    private mutating func line(_ content: String) {
        text += String(repeating: "  ", count: depth) + content + "\n"
    }
}
