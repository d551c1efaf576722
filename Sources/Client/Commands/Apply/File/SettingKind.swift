// SPDX-License-Identifier: Apache-2.0

internal import ClusterCore
internal import Conventions
internal import Faults

/// The kinds of settings in a cluster file, with their names and the spellings of their values.
enum SettingKind: Sendable, Equatable {
    case topicDefault, topic, group, schema

    static let levelName = "level"
    static let normalizeName = "normalize"

    var names: [String] {
        switch self {
        case .topicDefault: TopicDefaults.names
        case .topic: TopicSettingDefinition.all.map(\.name)
        case .group: GroupConfigKey.allCases.map(\.rawValue)
        case .schema:
            [Self.levelName, Self.normalizeName] + RegistryOption.allCases.map(\.rawValue)
        }
    }

    /// Validates a value, and returns it as the server reports it, such as `604800000` for `7d`.
    func plain(_ text: String, of name: String) throws(Fault) -> String {
        switch self {
        case .topicDefault:
            let entry = TopicOverride(name: name, value: Self.topicValue(text, of: name))
            let entries = try TopicDefaults.entries(
                of: ClusterState(), configured: TopicDefaults(), set: [entry], reset: [])
            return entries.first { $0.name == name }?.value ?? text
        case .topic:
            var settings = TopicSettings()
            try settings.set(name, to: Self.topicValue(text, of: name))
            return settings.value(of: name) ?? text
        case .group:
            let key = try GroupConfigKey.named(name)
            guard key.kafkaType != .boolean else { return try key.parse(Self.boolean(text)) }
            // A name and a value always parse; this converts units as `group config` does.
            return try key.parse((try? TopicSettingText("\(name)=\(text)"))?.value ?? text)
        case .schema:
            let words = Self.schemaWords(of: name)
            let word = Self.boolean(text).lowercased().replacing("-", with: "_")
            guard let found = words.first(where: { $0.lowercased() == word }) else {
                throw Fault(
                    .invalidSetting,
                    "\(name) cannot be \(TopicName.quoted(text)); valid values: "
                        + words.joined(separator: ", "))
            }
            return found
        }
    }

    /// A plain value with the unit that people would write, such as `7d`.
    func readable(_ plain: String, of name: String) -> String {
        guard let number = Int64(plain), number > 0, number < .max else { return plain }
        if name.hasSuffix(".ms") { return SettingText.text(milliseconds: number) }
        return name.hasSuffix(".bytes") ? Self.readable(bytes: number) : plain
    }

    /// An exact size in a binary or a decimal unit, whichever is shorter.
    static func readable(bytes: Int64) -> String {
        let units: [(name: String, size: Int64)] = [
            ("GB", 1_000_000_000), ("MB", 1_000_000), ("kB", 1000),
        ]
        let binary = Quantity.text(bytes: bytes)
        guard let unit = units.first(where: { bytes.isMultiple(of: $0.size) }) else {
            return binary
        }
        let decimal = "\(bytes / unit.size)\(unit.name)"
        return decimal.count < binary.count ? decimal : binary
    }

    private static func topicValue(_ text: String, of name: String) -> String {
        TopicSettingDefinition.named(name)?.kafkaType == .boolean ? boolean(text) : text
    }

    /// `true` or `false` for their other spellings, such as `yes`; any other text as it is.
    private static func boolean(_ text: String) -> String {
        SettingText.flag(text).map { "\($0)" } ?? text
    }

    private static func schemaWords(of name: String) -> [String] {
        switch name {
        case levelName: CompatibilityLevel.allCases.map(\.name)
        case RegistryOption.isLenient.rawValue: ["STRICT", "LENIENT"]
        default: ["true", "false"]
        }
    }
}
