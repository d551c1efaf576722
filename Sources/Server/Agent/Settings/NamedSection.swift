// SPDX-License-Identifier: Apache-2.0

/// Keys that exist for each name that a source of settings uses, such as `auth.issuers.NAME.url`.
struct NamedSection: Sendable {
    /// The valid names; each has exactly one spelling as a part of a variable.
    static let nameRange = "a lowercase letter, then up to 31 characters of a-z 0-9 -"

    static let all = [
        SettingsTable.namedKafkaSection, SettingsTable.issuerSection, SettingsTable.sourceSection,
    ]

    let title: String
    /// The thing that has a name, at the beginning of a sentence.
    let subject: String
    /// The part of the keys before the name.
    let prefix: String
    let definitions: @Sendable (_ name: String) -> [SettingDefinition]

    /// The keys as the documentation shows them.
    var reference: SettingsTable.Section { .init(title: title, definitions: definitions("NAME")) }

    /// The definitions for the valid names in some keys and variables.
    func definitions(inKeys keys: [String], variables: [String]) -> [SettingDefinition] {
        var names = keys.compactMap(name(inKey:))
        let head = "CORDWOOD_" + prefix.uppercased().replacing(".", with: "_")
        // The longest first: `_KEYS_URL` ends with `_URL`.
        let tails = definitions("").map { $0.variable.dropFirst(head.count) }
            .sorted { $0.count > $1.count }
        for variable in variables where variable.hasPrefix(head) {
            let rest = variable.dropFirst(head.count)
            guard let tail = tails.first(where: { rest.hasSuffix($0) }) else { continue }
            names.append(rest.dropLast(tail.count).lowercased().replacing("_", with: "-"))
        }
        return Set(names).filter(Self.isName).sorted().flatMap(definitions)
    }

    /// The hint for a key of this section whose name is invalid; `nil` for any other key.
    func hint(for key: String) -> String? {
        name(inKey: key).flatMap {
            Self.isName($0) ? nil : "\(subject) name must be \(Self.nameRange)."
        }
    }

    private func name(inKey key: String) -> String? {
        key.hasPrefix(prefix) ? String(key.dropFirst(prefix.count).prefix { $0 != "." }) : nil
    }

    private static func isName(_ text: String) -> Bool {
        text.utf8.count <= 32 && text.first?.isLetter == true
            && text.allSatisfy { $0.isASCII && ($0.isLowercase || $0.isNumber || $0 == "-") }
    }
}
