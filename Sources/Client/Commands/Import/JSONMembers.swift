// SPDX-License-Identifier: Apache-2.0

internal import Bytes

/// The members of a JSON object that were not taken yet.
struct JSONMembers {
    private var values: [String: JSONScanner.Value] = [:]

    init(_ object: [UInt8]) throws(BadInput) {
        for (name, value) in try JSONScanner.members(of: object) {
            guard values.updateValue(value, forKey: String(decoding: name, as: UTF8.self)) == nil
            else { throw BadInput("the member \(BadInput.quoted(name)) appears twice") }
        }
    }

    func has(_ name: String) -> Bool { values[name] != nil }

    func hasNumber(_ name: String) -> Bool {
        if case .other(let text) = values[name] { JSONScanner.isNumber(text[...]) } else { false }
    }

    /// The first name, in alphabetical order, that is not in a set.
    func name(outside names: Set<String>) -> String? {
        values.keys.filter { !names.contains($0) }.min()
    }

    func requireOnly(_ ignored: Set<String>, hint: String? = nil) throws(BadInput) {
        guard let name = name(outside: ignored) else { return }
        throw BadInput("unknown member \(BadInput.quoted(name.utf8))", hint: hint)
    }

    mutating func take(_ name: String) -> [UInt8]? { values.removeValue(forKey: name)?.bytes }

    /// Takes bytes that are written as text, or as base64 under a longer name.
    mutating func takeContent(_ name: String) throws(BadInput) -> [UInt8]? {
        if case .other(let json) = values[name] {
            values[name] = .other(JSONScanner.onOneLine(json))
        }
        let plain = take(name)
        guard let encoded = take("\(name)_base64") else { return plain }
        guard plain == nil else { throw BadInput("it has both \(name) and \(name)_base64") }
        return try ByteEncoding.base64.decode(encoded)
    }

    mutating func takeInteger(_ name: String) throws(BadInput) -> Int64? {
        guard let text = take(name) else { return nil }
        guard let number = Int64(String(decoding: text, as: UTF8.self)) else {
            throw BadInput("invalid \(name) \(BadInput.quoted(text))")
        }
        return number
    }

    /// Replaces the bytes of the key or the value with its decoded JSON, if the object has that.
    mutating func preferDecoded(_ name: String) {
        guard let decoded = values["\(name)_decoded"] else { return }
        var json = decoded.bytes ?? Array("null".utf8)
        if case .string(let text) = decoded {
            json = []
            JSON.appendQuoted(text[...], to: &json)
        }
        values[name] = .other(json)
        values["\(name)_base64"] = nil
    }
}
