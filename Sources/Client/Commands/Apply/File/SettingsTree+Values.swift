// SPDX-License-Identifier: Apache-2.0

internal import ClusterCore
internal import Conventions
internal import Faults

// Reads the values of a cluster file. Each error begins with the file and the line.
extension SettingsTree {
    var isNull: Bool { if case .null = value { true } else { false } }

    func fault(_ message: String, hint: String? = nil) -> Fault {
        Fault(.invalidValue, message, hint: hint).located(at: source)
    }

    /// The keys and values; a missing value has none.
    ///
    /// - Parameter example: The expected form, for the error.
    func entries(like example: String) throws(Fault) -> [Entry] {
        switch value {
        case .null: return []
        case .map(let entries): return entries
        case .text, .list: throw fault("expected keys and values, such as \(example)")
        }
    }

    /// The values of some keys; other keys, and keys without a value, are errors.
    func fields(_ names: [String]) throws(Fault) -> [String: SettingsTree] {
        var fields: [String: SettingsTree] = [:]
        for (key, node) in try entries(like: names.map { "\($0):" }.joined(separator: " ")) {
            try node.requireKey(key, among: names)
            guard !node.isNull else { throw node.fault("\(key) has no value") }
            fields[key] = node
        }
        return fields
    }

    /// Throws unless the key of this value is one of some names.
    func requireKey(_ key: String, among names: [String]) throws(Fault) {
        guard !names.contains(key) else { return }
        let equivalent = names.first { $0 == ForeignTopicSettings.equivalent(of: key) }
        var fault = Fault.unknownKey(
            key, in: source, among: names,
            hint: equivalent.map { ForeignTopicSettings.hint(from: key, to: $0) })
        fault.hint = fault.hint ?? "Valid keys: \(names.joined(separator: ", "))."
        throw fault
    }

    /// The items of a list; any other value is a list of one.
    var items: [SettingsTree] { if case .list(let items) = value { items } else { [self] } }

    func text(of name: String) throws(Fault) -> String {
        switch value {
        case .text(let text): return text
        case .null: throw fault("\(name) has no value")
        case .list, .map: throw fault("\(name) must be a single value")
        }
    }

    func texts(of name: String) throws(Fault) -> [String] {
        try items.map { item throws(Fault) in try item.text(of: name) }
    }

    /// The value without the spaces around it, converted by a function that returns `nil` if it is invalid.
    func parsed<Parsed>(
        _ name: String, expecting expected: String, _ parse: (String) -> Parsed?
    ) throws(Fault) -> Parsed {
        let text = try text(of: name)
        guard let parsed = parse(text.withoutOuterWhitespace) else {
            throw fault("\(name) must be \(expected), not '\(text.prefix(80))'")
        }
        return parsed
    }

    func flag(_ name: String) throws(Fault) -> Bool {
        try parsed(name, expecting: "true or false", SettingText.flag)
    }

    /// The entries with nested keys joined by dots, as in a settings file.
    func flattened(_ entries: [Entry], under prefix: String = "") throws(Fault) -> [Entry] {
        var flat: [Entry] = []
        for (key, node) in entries {
            guard case .map(let inner) = node.value, !inner.isEmpty else {
                flat.append((prefix + key, node))
                continue
            }
            flat += try flattened(inner, under: "\(prefix)\(key).")
        }
        var sources: [String: String] = [:]
        for (key, node) in flat {
            guard let first = sources.updateValue(node.source, forKey: key) else { continue }
            throw node.fault("\(key) is already set at \(first)")
        }
        return flat
    }
}

extension Fault {
    /// The fault with a place, such as `cluster.yaml:3`, before its message.
    func located(at source: String) -> Fault {
        var fault = self
        if !source.isEmpty { fault.message = "\(source): \(message)" }
        return fault
    }

    /// Runs a check, and puts a place before the message of its fault.
    static func locating<Value>(
        at source: String, _ body: () throws(Fault) -> Value
    ) throws(Fault) -> Value {
        do {
            return try body()
        } catch {
            throw error.located(at: source)
        }
    }
}

extension String {
    var withoutOuterWhitespace: String {
        var text = drop(while: \.isWhitespace)
        while text.last?.isWhitespace == true { text.removeLast() }
        return String(text)
    }
}
