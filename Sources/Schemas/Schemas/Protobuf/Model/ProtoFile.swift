// SPDX-License-Identifier: Apache-2.0

/// A `.proto` file, with the structure of a `FileDescriptorProto`.
struct ProtoFile: Sendable {
    struct Import: Sendable {
        var path: String
        /// `public`, `weak`, `option` or empty.
        var kind = ""
    }

    var syntax = ProtoSyntax.proto2
    /// Whether the source was a descriptor, and not a text.
    var isDescriptor = false
    var package = ""
    var imports: [Import] = []
    /// The top-level declarations and the options of the file; it has no name and no fields.
    var body = ProtoMessage(name: "")
    var services: [ProtoService] = []
}

/// The keyword before a message or an enum, with the numbers of `descriptor.proto`.
enum ProtoVisibility: Int, Sendable, CaseIterable {
    case local = 1
    case export
}

struct ProtoMessage: Sendable {
    struct Oneof: Sendable {
        var name: String
        var options: [ProtoOption] = []
    }

    var name: String
    /// The place in the text; `nil` in a descriptor.
    var offset: Int?
    var fields: [ProtoField] = []
    var oneofs: [Oneof] = []
    /// The nested messages, which records name by position; implied ones come last, as at Confluent.
    var messages: [ProtoMessage] = []
    var enums: [ProtoEnum] = []
    var extensions: [ProtoField] = []
    var extensionRanges: [ClosedRange<Int>] = []
    var reserved = ProtoReserved()
    var options: [ProtoOption] = []
    var visibility: ProtoVisibility?
    /// Whether the message stands for `map<…>` in a text.
    var isImplied = false
    /// Whether the message is the content of a group.
    var isGroup = false

    var isMapEntry: Bool { options.contains(.mapEntry) }

    /// Whether a text needs a `message` statement for it.
    var isOrdinary: Bool { !isMapEntry && !isGroup }

    /// Whether a group comes before an ordinary message, at any depth; no text has that order.
    var hasEarlyGroup: Bool {
        messages.drop { !$0.isGroup }.contains(where: \.isOrdinary)
            || messages.contains(where: \.hasEarlyGroup)
    }

    /// Moves some messages behind the others, at any depth.
    mutating func postponeMessages(where isLate: (ProtoMessage) -> Bool) {
        messages = messages.filter { !isLate($0) } + messages.filter(isLate)
        for index in messages.indices { messages[index].postponeMessages(where: isLate) }
    }
}

struct ProtoField: Sendable {
    enum Label: UInt64, Sendable {
        case optional = 1
        case required, repeated
    }

    static let numberMax = (1 << 29) - 1

    var name: String
    var number: Int
    var offset: Int?
    /// `nil` for a field of proto3 without presence, a singular one of an edition, and in a oneof.
    var label: Label?
    var type = ProtoType.message
    /// The name of a message or an enum as it was written; empty for a scalar.
    var typeName = ""
    /// The full name that ``typeName`` stands for.
    var target = ""
    var oneof: Int?
    /// The message that an extension belongs to: first as written, then as a dot and its full name.
    var extendee = ""
    var defaultValue: ProtoOption.Value?
    var jsonName: String?
    var options: [ProtoOption] = []
    /// Whether repeated values share one tag; set in a pool only.
    var isPacked = false

    /// The name in lower camel case.
    var defaultJSONName: String {
        let words = name.split(separator: "_", omittingEmptySubsequences: false)
        return words[0] + words.dropFirst().map(Self.capitalized).joined()
    }

    /// The name of the message that `map<…>` implies.
    var entryName: String { Self.capitalized(defaultJSONName[...]) + "Entry" }

    private static func capitalized(_ word: Substring) -> String {
        word.prefix(1).uppercased() + word.dropFirst()
    }
}

struct ProtoEnum: Sendable {
    struct Value: Sendable {
        var name: String
        var number: Int
        var offset: Int?
        var options: [ProtoOption] = []
    }

    var name: String
    var offset: Int?
    var visibility: ProtoVisibility?
    var values: [Value] = []
    var reserved = ProtoReserved()
    var options: [ProtoOption] = []
}

struct ProtoReserved: Sendable {
    var ranges: [ClosedRange<Int>] = []
    var names: [String] = []
}

struct ProtoService: Sendable {
    struct Method: Sendable {
        var name: String
        var offset: Int?
        /// The request and the response; linking makes the names full.
        var types: [(name: String, isStream: Bool)]
        var options: [ProtoOption] = []
    }

    var name: String
    var methods: [Method] = []
    var options: [ProtoOption] = []
}

/// An option as a text has it.
struct ProtoOption: Sendable, Equatable {
    enum Value: Sendable, Equatable {
        /// An identifier or a number.
        case word(String)
        case string([UInt8])
        case message([ProtoOption])
        case list([Value])
    }

    /// The names of nested fields; that of an extension is in parentheses.
    ///
    /// Empty for the encoded options of a descriptor, which are a string.
    var path: [String]
    var value: Value

    static let mapEntry = ProtoOption(path: ["map_entry"], value: .word("true"))
}

extension ProtoFile {
    /// Gets a list of options, the name of its message in `descriptor.proto`, and its scope.
    typealias OptionChange = (inout [ProtoOption], String, String) throws(SchemaError) -> Void

    mutating func changeOptions(_ change: OptionChange) throws(SchemaError) {
        try body.changeOptions(named: "FileOptions", in: package, change)
        for index in services.indices {
            try change(&services[index].options, "ServiceOptions", package)
            for method in services[index].methods.indices {
                try change(&services[index].methods[method].options, "MethodOptions", package)
            }
        }
    }
}

extension ProtoMessage {
    fileprivate mutating func changeOptions(
        named kind: String, in scope: String, _ change: ProtoFile.OptionChange
    ) throws(SchemaError) {
        try change(&options, kind, scope)
        for index in fields.indices { try change(&fields[index].options, "FieldOptions", scope) }
        for index in oneofs.indices { try change(&oneofs[index].options, "OneofOptions", scope) }
        for index in extensions.indices {
            try change(&extensions[index].options, "FieldOptions", scope)
        }
        for index in enums.indices {
            try change(&enums[index].options, "EnumOptions", scope)
            for value in enums[index].values.indices {
                try change(&enums[index].values[value].options, "EnumValueOptions", scope)
            }
        }
        for index in messages.indices {
            let inner = scope.qualifying(messages[index].name)
            try messages[index].changeOptions(named: "MessageOptions", in: inner, change)
        }
    }
}
