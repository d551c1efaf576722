// SPDX-License-Identifier: Apache-2.0

// The parts of a parsed value. Each is `nil` for a value of another type.
extension JSON {
    /// The value of a member; of several with the name, the last one.
    package subscript(name: String) -> JSON? { asObject?.last { $0.name == name }?.value }

    package var asObject: [Member]? { if case .object(let members) = self { members } else { nil } }
    package var asArray: [JSON]? { if case .array(let values) = self { values } else { nil } }
    package var asString: String? { if case .string(let text) = self { text } else { nil } }
    package var asBool: Bool? { if case .bool(let value) = self { value } else { nil } }
    package var asNumeral: String? { if case .numeral(let text) = self { text } else { nil } }
    package var asInteger: Int? { asNumeral.flatMap { Int($0) } }
    package var asDouble: Double? { asNumeral.flatMap { Double($0) } }

    /// The elements of an array that has only strings.
    package var asStrings: [String]? {
        guard let values = asArray else { return nil }
        let strings = values.compactMap(\.asString)
        return strings.count == values.count ? strings : nil
    }

    /// Whether the value is null or empty, or an object of such values.
    package var isBlank: Bool {
        self == .null || self == .array([]) || self == .string("")
            || asObject?.allSatisfy(\.value.isBlank) == true
    }

    /// The value with the members of all objects in the order of their names.
    package var sortingMembers: JSON {
        switch self {
        case .array(let values): .array(values.map(\.sortingMembers))
        case .object(let members):
            .object(
                members.map { Member($0.name, $0.value.sortingMembers) }
                    .sorted { $0.name.utf8.lexicographicallyPrecedes($1.name.utf8) })
        default: self
        }
    }

    /// An object of the members that have a value.
    package static func members(_ members: KeyValuePairs<String, JSON?>) -> JSON {
        .object(members.compactMap { name, value in value.map { Member(name, $0) } })
    }
}
