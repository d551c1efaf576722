// SPDX-License-Identifier: Apache-2.0

internal import Bytes

/// The rules of the language that hold within one message or enum.
struct ProtoChecks {
    let syntax: ProtoSyntax

    func check(_ message: ProtoMessage) throws(SchemaError) {
        var members = Members(message.reserved)
        for field in message.fields {
            try members.add(field.name, field.number, at: field.offset, allowsAlias: false)
            guard syntax != .proto3 || field.label != .required && field.defaultValue == nil else {
                throw SchemaError(
                    "proto3 has neither required fields nor defaults", offset: field.offset)
            }
        }
        for field in message.fields + message.extensions
        where syntax.isEdition && field.label != nil && field.label != .repeated {
            throw SchemaError(
                "an edition has features.field_presence instead of 'optional' and 'required'",
                offset: field.offset)
        }
        guard Set(message.fields.compactMap(\.oneof)).count == message.oneofs.count else {
            throw SchemaError("a oneof of \(message.name.quoted) is empty", offset: message.offset)
        }
        if message.isMapEntry { try checkEntry(message) }
        for enumeration in message.enums { try check(enumeration) }
        for nested in message.messages { try check(nested) }
    }

    private func checkEntry(_ entry: ProtoMessage) throws(SchemaError) {
        guard entry.fields.map(\.number) == [1, 2], entry.messages.isEmpty, entry.enums.isEmpty,
            entry.fields.allSatisfy({ $0.label != .repeated && $0.type != .group }),
            let key = entry.fields.first?.type,
            !key.isNamed, ![.float, .double, .bytes].contains(key)
        else {
            throw SchemaError(
                "a map has a value, and a key that is an integer, a bool or a string",
                offset: entry.offset)
        }
    }

    private func check(_ enumeration: ProtoEnum) throws(SchemaError) {
        // Confluent's normal form sorts the values, so 0 need not be the first.
        guard enumeration.values.contains(where: { $0.number == 0 || syntax != .proto3 }) else {
            throw SchemaError(
                "an enum needs a value, and in proto3 the value 0", offset: enumeration.offset)
        }
        let allowsAlias = enumeration.options.contains(
            ProtoOption(path: ["allow_alias"], value: .word("true")))
        var members = Members(enumeration.reserved)
        for value in enumeration.values {
            try members.add(value.name, value.number, at: value.offset, allowsAlias: allowsAlias)
        }
    }

    /// The names and numbers that are taken.
    private struct Members {
        private var names: Set<String>
        private var numbers: Set<Int> = []
        private let reserved: [ClosedRange<Int>]

        init(_ reserved: ProtoReserved) {
            names = Set(reserved.names)
            self.reserved = reserved.ranges.sorted { $0.lowerBound < $1.lowerBound }
        }

        mutating func add(_ name: String, _ number: Int, at offset: Int?, allowsAlias: Bool)
            throws(SchemaError)
        {
            guard names.insert(name).inserted else {
                throw SchemaError("the name \(name.quoted) is in use or reserved", offset: offset)
            }
            let index = reserved.partitionPoint { $0.lowerBound <= number }
            guard numbers.insert(number).inserted || allowsAlias,
                reserved[..<index].last?.contains(number) != true
            else {
                throw SchemaError(
                    "the number \(number) of \(name.quoted) is in use or reserved", offset: offset)
            }
        }
    }
}
