// SPDX-License-Identifier: Apache-2.0

package import ClusterCore

/// A change of some settings: an outer `nil` keeps one, and an inner `nil` resets it.
package struct SettingsUpdate: Sendable {
    /// The members of Confluent's configuration that are refused, with the effect of their absence.
    private static let unsupported: [String: (code: RegistryError.Code, effect: String)] = [
        "defaultRuleSet": (.invalidRuleSet, "dropping a rule could expose data"),
        "overrideRuleSet": (.invalidRuleSet, "dropping a rule could expose data"),
        "alias": (.notPermitted, "clients must use the name of the subject that it stands for"),
        "aliasForDeks": (.notPermitted, "there is no registry of encryption keys"),
        "compatibilityGroup": (.notPermitted, "a new version is compared with those of all groups"),
        "defaultMetadata": (.notPermitted, "a new version has only its own or inherited metadata"),
        "overrideMetadata": (.notPermitted, "a new version has only its own or inherited metadata"),
    ]

    package var level: CompatibilityLevel??
    package var normalizes: Bool??
    package var mode: RegistryMode??
    package private(set) var options: [RegistryOption: Bool?] = [:]
    /// Whether IMPORT may begin although there are schemas.
    package var isForced = false

    package init() {}

    /// The update that resets everything except the mode.
    package static var configReset: SettingsUpdate {
        var update = SettingsUpdate()
        update.level = .some(nil)
        update.normalizes = .some(nil)
        for option in RegistryOption.allCases { update.options[option] = .some(nil) }
        return update
    }

    /// Whether Confluent's configuration has a member, apart from the level.
    package static func knows(_ name: String) -> Bool {
        name == "normalize" || RegistryOption(rawValue: name) != nil || unsupported[name] != nil
    }

    /// Whether the update names anything except the mode.
    package var changesConfig: Bool { level != nil || normalizes != nil || !options.isEmpty }

    /// The settings as `NAME=VALUE`, for the audit.
    package var summary: String {
        let values = [
            level.map { "compatibility=\($0?.name ?? "")" },
            normalizes.map { "normalize=\($0.map { "\($0)" } ?? "")" },
            mode.map { "mode=\($0?.name ?? "")" },
        ]
        let further = RegistryOption.allCases.map { option in
            options[option].map { "\(option.rawValue)=\($0.map(option.text(of:)) ?? "")" }
        }
        return (values + further).compactMap { $0 }.joined(separator: ", ")
    }

    /// Sets a member of Confluent's configuration other than the level; an empty text resets it.
    package mutating func set(_ name: String, to text: String) throws(RegistryError) {
        if name == "normalize" {
            normalizes = .some(try Self.value(text, of: name, on: "true", off: "false"))
        } else if let option = RegistryOption(rawValue: name) {
            options[option] = .some(
                try Self.value(
                    text, of: name, on: option.text(of: true), off: option.text(of: false)))
        } else if !text.isEmpty {
            let (code, effect) = Self.unsupported[name] ?? (.notPermitted, "it is not known here")
            throw RegistryError(code, "\(name.prefix(100)) is not supported: \(effect)")
        }
    }

    private static func value(_ text: String, of name: String, on: String, off: String)
        throws(RegistryError) -> Bool?
    {
        switch text.lowercased() {
        case "": return nil
        case on.lowercased(): return true
        case off.lowercased(): return false
        default:
            throw RegistryError(
                .invalidLevel, "\(name) can be \(off) or \(on), and not '\(text.prefix(50))'")
        }
    }
}

extension RegistryOption {
    /// A value as Confluent's API spells it.
    package func text(of value: Bool) -> String {
        self != .isLenient ? "\(value)" : value ? "LENIENT" : "STRICT"
    }
}

extension SchemaSubject.Settings {
    /// Whether anything except the mode is set.
    package var hasConfig: Bool { level != nil || normalizes != nil || !options.isEmpty }
}
