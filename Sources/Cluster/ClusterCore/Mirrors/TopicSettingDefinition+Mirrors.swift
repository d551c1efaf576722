// SPDX-License-Identifier: Apache-2.0

// The values that a mirrored topic gets in place of values of its source that this release refuses.
extension TopicSettingDefinition {
    /// For the settings that a mirror copies, the value that removes and rejects the fewest records.
    private static let lenientValues: [String: String] = [
        policyName: TopicSettings.CleanupPolicy.neither.rawValue,
        "compression.type": TopicSettings.Compression.producer.rawValue,
        "confluent.key.schema.validation": "false",
        "confluent.key.subject.name.strategy": SchemaValidation.Strategy.record.rawValue,
        "confluent.value.schema.validation": "false",
        "confluent.value.subject.name.strategy": SchemaValidation.Strategy.record.rawValue,
        DeadLetterTopic.setting: "false",
        "message.timestamp.type": TopicSettings.TimestampType.createTime.rawValue,
        "min.cleanable.dirty.ratio": "1.0",
    ]

    /// Returns the valid value that is nearest to a refused one, and loses no record.
    ///
    /// A number outside of the range becomes the nearest bound. A negative number, with which some
    /// brokers turn a limit off, and any unknown text become the value that removes and rejects the
    /// fewest records.
    ///
    /// - Returns: `nil` for a setting that no mirror copies.
    package func nearestSafeValue(to refused: String) -> String? {
        switch values {
        case .size(let range), .duration(let range):
            let unlimited = range.contains(-1) ? -1 : range.upperBound
            guard let number = Quantity.integer(refused), number >= 0 else { return "\(unlimited)" }
            return "\(min(max(number, range.lowerBound), range.upperBound))"
        case .count, .number, .ratio, .words, .list, .text, .replicas, .durability, .fixed:
            return Self.lenientValues[name]
        }
    }
}
