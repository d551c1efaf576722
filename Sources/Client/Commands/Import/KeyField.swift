// SPDX-License-Identifier: Apache-2.0

/// The field of JSON values that holds the key, such as `id` or `customer.id`.
struct KeyField: Sendable {
    let path: String

    /// The text of the field in a value; `nil` if the field is null.
    func key(of value: [UInt8]) throws(BadInput) -> [UInt8]? {
        guard value.first(where: { $0 > 0x20 }) == UInt8(ascii: "{") else {
            throw BadInput(
                "its value is not a JSON object",
                hint: value.first == UInt8(ascii: "[")
                    ? "If the file is an array of the objects, use -i json."
                    : "--key-field takes the key from a field of the value.")
        }
        guard let field = try Self.find(path[...], in: value) else {
            let names = try JSONScanner.members(of: value).map { ColumnNames.text($0.name) }
            throw BadInput(
                "its value has no field \(BadInput.quoted(path.utf8))",
                hint: names.isEmpty ? nil : "Its fields are \(ColumnNames.list(names)).")
        }
        return field.bytes
    }

    func isPresent(in value: [UInt8]) throws(BadInput) -> Bool {
        try Self.find(path[...], in: value) != nil
    }

    /// A name that has a dot itself takes precedence over a nested field.
    private static func find(_ path: Substring, in object: [UInt8]) throws(BadInput)
        -> JSONScanner.Value?
    {
        let members = try JSONScanner.members(of: object)
        let names = members.map { ColumnNames.text($0.name) }
        if let index = try ColumnNames.index(of: String(path), in: names) {
            return members[index].value
        }
        guard let dot = path.firstIndex(of: "."),
            let index = try ColumnNames.index(of: String(path[..<dot]), in: names),
            case .other(let inner) = members[index].value, inner.first == UInt8(ascii: "{")
        else { return nil }
        return try find(path[dot...].dropFirst(), in: inner)
    }
}
