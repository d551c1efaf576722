// SPDX-License-Identifier: Apache-2.0

/// The declarations of linked files, by full name.
struct ProtoPool: Sendable {
    enum Kind {
        case message, enumeration, `extension`, other
    }

    struct Symbol {
        var kind: Kind
        /// The path of the file; `nil` for the schema itself.
        var path: String?
        var isBuiltIn: Bool
    }

    /// A message without its nested declarations, and with its extensions, named `[full.name]`.
    ///
    /// The features of editions are resolved in its fields.
    struct Message {
        /// The full name without the package.
        var localName: String
        var isMapEntry: Bool
        var oneofs: [String]
        private(set) var fields: [ProtoField] = []
        private(set) var byNumber: [Int: Int] = [:]
        private(set) var byName: [String: Int] = [:]

        /// The fields without those whose number a later extension has taken.
        var fieldsInUse: [ProtoField] {
            fields.enumerated().filter { byNumber[$1.number] == $0 }.map(\.element)
        }

        func field(numbered number: Int) -> ProtoField? { byNumber[number].map { fields[$0] } }

        mutating func add(_ field: ProtoField) {
            let json = field.jsonName ?? field.defaultJSONName
            if byName[json] == nil { byName[json] = fields.count }
            (byNumber[field.number], byName[field.name]) = (fields.count, fields.count)
            fields.append(field)
        }
    }

    struct Enumeration {
        var numbers: [String: Int]
        var names: [Int: String]
    }

    var symbols: [String: Symbol] = [:]
    var messages: [String: Message] = [:]
    var enums: [String: Enumeration] = [:]
    /// The built-in files that were imported; the symbols of the others are hidden.
    var imported: Set<String> = []

    /// Finds the full name for a name in a scope, from the innermost scope outwards.
    func resolve(_ name: String, in scope: String, where fits: (Kind) -> Bool) -> String? {
        var scope = name.hasPrefix(".") ? "" : scope
        let plain = name.hasPrefix(".") ? String(name.dropFirst()) : name
        while true {
            let full = scope.qualifying(plain)
            if let symbol = symbols[full], fits(symbol.kind),
                !symbol.isBuiltIn || symbol.path.map(imported.contains) == true
            {
                return full
            }
            guard !scope.isEmpty else { return nil }
            scope = scope.qualifierAndName.qualifier
        }
    }

    /// The field with a name, which may be its name in JSON.
    func field(named name: String, of message: String) -> ProtoField? {
        messages[message].flatMap { message in message.byName[name].map { message.fields[$0] } }
    }

    /// The wire value of a number, a boolean, or the name of an enum's value.
    func bits(of word: String, for field: ProtoField) -> UInt64? {
        enums[field.target]?.numbers[word].map { UInt64(truncatingIfNeeded: $0) }
            ?? field.type.bits(of: word)
    }

    /// The inverse of ``bits(of:for:)``.
    func word(of bits: UInt64, for field: ProtoField) -> String {
        name(of: bits, for: field) ?? field.type.word(of: bits)
    }

    /// The name of an enum's value; `nil` for other fields and for unknown numbers.
    func name(of bits: UInt64, for field: ProtoField) -> String? {
        guard field.type == .enumeration else { return nil }
        return enums[field.target]?.names[Int(Int32(truncatingIfNeeded: bits))]
    }

    /// Adds or replaces the content of a linked file.
    mutating func define(_ file: ProtoFile) {
        let features = ProtoFeatures(of: file)
        define(file.body, named: "", in: file.package, features)
        extend(by: file.body, named: file.package, features)
    }

    /// Gives the names that an earlier pool has their earlier meaning.
    mutating func prefer(_ earlier: ProtoPool) {
        symbols.merge(earlier.symbols) { $1 }
        messages.merge(earlier.messages) { $1 }
        enums.merge(earlier.enums) { $1 }
    }

    private mutating func define(
        _ message: ProtoMessage, named localName: String, in package: String,
        _ features: ProtoFeatures
    ) {
        let name = localName.isEmpty ? package : package.qualifying(localName)
        if !localName.isEmpty {
            var own = Message(
                localName: localName, isMapEntry: message.isMapEntry,
                oneofs: message.oneofs.map(\.name))
            let entries = Set(
                message.messages.filter(\.isMapEntry).map { name.qualifying($0.name) })
            for field in message.fields {
                own.add(
                    features.resolving(
                        field, isInMap: own.isMapEntry || entries.contains(field.target)))
            }
            messages[name] = own
        }
        for enumeration in message.enums {
            let values = enumeration.values
            enums[name.qualifying(enumeration.name)] = Enumeration(
                numbers: Dictionary(values.map { ($0.name, $0.number) }) { first, _ in first },
                names: Dictionary(values.map { ($0.number, $0.name) }) { first, _ in first })
        }
        for nested in message.messages {
            define(nested, named: localName.qualifying(nested.name), in: package, features)
        }
    }

    /// Adds the extensions that a linked message or file declares to their messages.
    private mutating func extend(
        by message: ProtoMessage, named name: String, _ features: ProtoFeatures
    ) {
        for var field in message.extensions {
            field.name = "[\(name.qualifying(field.name))]"
            messages[String(field.extendee.dropFirst())]?.add(
                features.resolving(field, isInMap: false))
        }
        for nested in message.messages {
            extend(by: nested, named: name.qualifying(nested.name), features)
        }
    }
}
