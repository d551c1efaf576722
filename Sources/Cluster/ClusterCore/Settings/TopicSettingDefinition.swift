// SPDX-License-Identifier: Apache-2.0

public import Faults

/// The definition of a topic setting: a row of the table from which parsing, Kafka's configurations,
/// `topics.default.*`, the console and the reference are made.
public struct TopicSettingDefinition: Sendable {
    /// The type of a value, with Kafka's numbers.
    public enum KafkaType: Int8, Sendable {
        case boolean = 1
        case string = 2
        case int = 3
        case long = 5
        case double = 6
        case list = 7
    }

    /// The place of a setting in the product.
    public enum Role: Sendable {
        /// The setting has an effect, and a default that operators can change.
        case configurable
        /// The setting is accepted so that topic definitions for Kafka need no changes; its default
        /// is Kafka's. See ``TopicSettingDefinition/hasEffect``.
        case compatibility
        /// The setting decides on replicas; Kafka's clients do not see it as a configuration.
        case placement
    }

    /// The place of a value in ``TopicSettings``; both functions use the plain form.
    struct Field: Sendable {
        let read: @Sendable (TopicSettings) -> String
        let write: @Sendable (String, inout TopicSettings) -> Void
    }

    /// All settings, sorted by name.
    public static let all = TopicSettingTable.rows.sorted { $0.name < $1.name }

    package static let policyName = "cleanup.policy"

    /// Whether the configuration of a server may have a default that needs a feature level.
    package var hasLeveledDefault: Bool {
        name == Self.policyName || name == RemoteTopicSettings.enableName
            || name.hasPrefix("local.retention.")
    }

    private static let byName = Dictionary(uniqueKeysWithValues: all.map { ($0.name, $0) })
    /// The largest value as text, in bytes; an event has up to 64 KiB for it.
    private static let valueSizeMax = 32 << 10

    public let name: String
    public let role: Role
    public let kafkaType: KafkaType
    /// The name of Kafka's broker configuration that holds the default.
    public let brokerName: String
    /// The feature level from which all servers of a cluster support all values of the setting.
    public let featureLevel: UInt16
    /// Whether a value can change what the server does.
    public let hasEffect: Bool
    /// Whether Kafka 4 knows the setting, so that tools can copy it to a topic there.
    public let isInKafka: Bool
    /// The setting's meaning, in full sentences.
    public let description: String
    let values: TopicSettingValues
    /// The values that need no feature level; `nil` for none.
    let earlierValues: TopicSettingValues?
    let field: Field

    init(
        _ name: String, _ values: TopicSettingValues, _ field: Field, role: Role = .configurable,
        kafka kafkaType: KafkaType, brokerName: String? = nil, featureLevel: UInt16 = 0,
        earlier earlierValues: TopicSettingValues? = nil, hasEffect: Bool = true,
        isInKafka: Bool = true, _ description: String
    ) {
        self.name = name
        self.values = values
        self.field = field
        self.role = role
        self.kafkaType = kafkaType
        self.brokerName = brokerName ?? name
        self.featureLevel = featureLevel
        self.earlierValues = earlierValues
        self.hasEffect = hasEffect
        self.isInKafka = isInKafka
        self.description = description
    }

    /// Finds a definition; `nil` if this release has no such setting.
    public static func named(_ name: String) -> Self? { byName[name] }

    /// The valid values for people, such as `size, 1MiB to 2GiB`.
    public var range: String { values.range }

    /// The values that need no feature level, for people; `nil` if all need one.
    public var earlierRange: String? { featureLevel == 0 ? range : earlierValues?.range }

    /// Whether all accepted values stand for the server's only behaviour.
    public var isFixed: Bool { if case .fixed = values { true } else { false } }

    /// The feature level from which all servers of a cluster support a value.
    ///
    /// An invalid value needs none: it is refused where it is set.
    public func featureLevel(of value: String) -> UInt16 {
        // The reason is of no use here.
        guard let plain = try? plain(value) else { return 0 }
        return earlierValues?.plain(plain) == nil ? featureLevel : 0
    }

    /// The built-in default in its plain form.
    public var defaultValue: String { field.read(TopicSettings()) }

    /// The setting's value with the unit that people would write, such as `128MiB`.
    public func readableValue(in settings: TopicSettings) -> String {
        values.readable(field.read(settings))
    }

    /// Throws if a setting needs a higher feature level than the cluster has.
    ///
    /// - Throws: ``Faults/ErrorCode/invalidSetting``.
    public static func check(_ overrides: [TopicOverride], featureLevel: UInt16) throws(Fault) {
        for override in overrides {
            try named(override.name)?.check(override.value, featureLevel: featureLevel)
        }
    }

    /// The overrides with their values in the plain form, which servers of every release parse.
    ///
    /// Unknown names and invalid values stay as they are, for ``TopicSettings/set(_:to:)`` to refuse.
    public static func normalized(_ overrides: [TopicOverride]) -> [TopicOverride] {
        overrides.map { override in
            // An invalid value is refused where it is set.
            let plain = try? named(override.name)?.plain(override.value)
            return TopicOverride(name: override.name, value: plain ?? override.value)
        }
    }

    func check(_ value: String, featureLevel level: UInt16) throws(Fault) {
        guard featureLevel(of: value) > level else { return }
        let subject = earlierValues == nil ? name : "\(name) \(TopicName.quoted(value))"
        throw Fault(
            .invalidSetting,
            "\(subject) requires feature level \(featureLevel); the cluster is at level \(level)",
            hint: "Upgrade all servers, and raise cluster.feature_level_max where it is set.")
    }

    /// The plain form of a value.
    func plain(_ value: String) throws(Fault) -> String {
        guard value.utf8.count <= Self.valueSizeMax else {
            throw Fault(
                .invalidSetting,
                "the value of \(TopicName.quoted(name)) has \(value.utf8.count) bytes, "
                    + "the limit is \(Self.valueSizeMax)")
        }
        var text = value.drop(while: \.isWhitespace)
        while text.last?.isWhitespace == true { text.removeLast() }
        guard let plain = values.plain(String(text)) else {
            throw Fault(.invalidSetting, values.refusal(of: value, for: name))
        }
        return plain
    }
}

extension TopicSettingDefinition.Field {
    /// A property whose plain form is converted by two functions.
    init<Value>(
        _ path: any WritableKeyPath<TopicSettings, Value> & Sendable,
        text: @escaping @Sendable (Value) -> String, value: @escaping @Sendable (String) -> Value?
    ) {
        read = { text($0[keyPath: path]) }
        write = { plain, settings in
            guard let value = value(plain) else {
                preconditionFailure("the range of a setting permits \(plain), but not its type")
            }
            settings[keyPath: path] = value
        }
    }

    static func number<Value: FixedWidthInteger & Sendable>(
        _ path: any WritableKeyPath<TopicSettings, Value> & Sendable
    ) -> Self {
        Self(path, text: { "\($0)" }, value: { Value($0) })
    }

    static func word<Value: RawRepresentable<String> & Sendable>(
        _ path: any WritableKeyPath<TopicSettings, Value> & Sendable
    ) -> Self {
        Self(path, text: { $0.rawValue }, value: { Value(rawValue: $0) })
    }
}
