// SPDX-License-Identifier: Apache-2.0

internal import Bytes
internal import Records

/// The test of a search.
///
/// The console's `record-filter.js` applies the same rules to loaded records.
struct RecordFilter: Sendable {
    /// The part of a record that is searched.
    enum Scope: String, Sendable {
        /// The key, the value, and the names and values of the headers.
        case all
        case key
        /// The values of the headers with a name, or of all headers.
        case header
        /// The scalars at or below a dotted path in the value.
        case json
    }

    let scope: Scope
    /// The name of the header, or the path of the field.
    let name: String
    let pattern: TextPattern

    /// Tests a record, whose key and value may have been decoded to JSON with their schemas.
    func matches(_ record: Record, decodedKey: [UInt8]?, decodedValue: [UInt8]?) -> Bool {
        let key = decodedKey.map(Self.unquoted) ?? record.key
        let value = decodedValue.map(Self.unquoted) ?? record.value
        switch scope {
        case .all:
            return matches(key) || matches(value)
                || record.headers.contains { matches(Array($0.name.utf8)) || matches($0.value) }
        case .key: return matches(key)
        case .header:
            return record.headers.contains {
                (name.isEmpty || $0.name == name) && matches($0.value ?? [])
            }
        case .json: return value.map(hasMatchingField) ?? false
        }
    }

    private func matches(_ bytes: [UInt8]?) -> Bool { bytes.map(pattern.matches) ?? false }

    /// Removes the quotes from a JSON string, so that a key of the type `string` equals its text.
    private static func unquoted(_ json: [UInt8]) -> [UInt8] {
        json.first == UInt8(ascii: "\"") ? Array(json.dropFirst().dropLast()) : json
    }

    // MARK: JSON fields

    private func hasMatchingField(in json: [UInt8]) -> Bool {
        // The search builds no tree, so the number of values needs no limit.
        var parser = JSONParser(json, valuesMax: .max)
        do {
            let isFound = try search(&parser, at: name[...], depth: 0)
            try parser.expectEnd()
            return isFound
        } catch {
            // A value that is not JSON, or is nested too deeply, has no fields.
            return false
        }
    }

    /// Reads the next value, and tests its scalars at or below a path; a `nil` path selects none.
    ///
    /// An array is indexed by a number, or else searched as a whole.
    private func search(
        _ parser: inout JSONParser, at path: Substring?, depth: Int
    ) throws(JSONParser.Failure) -> Bool {
        let isArray = parser.next == UInt8(ascii: "[")
        guard isArray || parser.next == UInt8(ascii: "{") else {
            let scalar = try parser.value()
            return path == "" && pattern.matches(Array((scalar.asString ?? scalar.text).utf8))
        }
        let searchesAll = path == "" || isArray && path.map(Self.startsWithIndex) == false
        var index = 0
        var isFound = false
        try parser.parts(depth: depth) { name, parser throws(JSONParser.Failure) in
            let rest =
                searchesAll ? path : path.flatMap { Self.rest(of: $0, after: name ?? "\(index)") }
            if try search(&parser, at: rest, depth: depth + 1) { isFound = true }
            index += 1
        }
        return isFound
    }

    private static func startsWithIndex(_ path: Substring) -> Bool {
        UInt(path.prefix { $0 != "." }) != nil
    }

    /// The path below a name, which may itself contain dots; `nil` if the path leads elsewhere.
    private static func rest(of path: Substring, after name: String) -> Substring? {
        guard path.hasPrefix(name) else { return nil }
        let rest = path.dropFirst(name.count)
        return rest.isEmpty || rest.first == "." ? rest.dropFirst() : nil
    }
}
