// SPDX-License-Identifier: Apache-2.0

package import Faults

/// A setting that a consumer group or a share group can override.
package enum GroupConfigKey: String, CaseIterable, Sendable {
    case heartbeatInterval = "consumer.heartbeat.interval.ms"
    case sessionTimeout = "consumer.session.timeout.ms"
    case deadLetterCopies = "errors.deadletterqueue.copy.record.enable"
    case deadLetterTopic = "errors.deadletterqueue.topic.name"
    case shareStart = "share.auto.offset.reset"
    case deliveryLimit = "share.delivery.count.limit"
    case shareHeartbeatInterval = "share.heartbeat.interval.ms"
    case shareIsolation = "share.isolation.level"
    case inFlightLimit = "share.partition.max.record.locks"
    case lockDuration = "share.record.lock.duration.ms"
    case lockRenewal = "share.renew.acknowledge.enable"
    case backoffMax = "share.retry.backoff.max.ms"
    case backoff = "share.retry.backoff.ms"
    case shareSessionTimeout = "share.session.timeout.ms"

    /// The valid values of a setting that is a number.
    var range: ClosedRange<Int64>? {
        switch self {
        case .heartbeatInterval, .shareHeartbeatInterval: 100...600_000
        case .sessionTimeout, .shareSessionTimeout: 1000...1_800_000
        case .deliveryLimit: 1...1000
        case .inFlightLimit: 1...Int64(ShareSettings.inFlightLimitMax)
        case .lockDuration: 1000...3_600_000
        case .backoff, .backoffMax: 0...86_400_000
        case .deadLetterCopies, .deadLetterTopic, .shareStart, .shareIsolation, .lockRenewal: nil
        }
    }

    /// The valid values of a setting that is a word.
    private var words: [String] {
        switch self {
        case .shareStart: ["latest", "earliest"]
        case .shareIsolation: ["read_uncommitted", "read_committed"]
        default: ["true", "false"]
        }
    }

    package var kafkaType: TopicSettingDefinition.KafkaType {
        switch self {
        case .deadLetterCopies, .lockRenewal: .boolean
        default: range == nil ? .string : .int
        }
    }

    /// The default of a setting of share groups; the server's settings have those of consumer groups.
    package var shareDefault: String? {
        switch self {
        case .heartbeatInterval, .sessionTimeout: nil
        case .deadLetterCopies: "false"
        case .deadLetterTopic: ""
        case .shareStart, .shareIsolation, .lockRenewal: words[0]
        case .deliveryLimit: "5"
        case .shareHeartbeatInterval: "5000"
        case .inFlightLimit: "2000"
        case .lockDuration: "30000"
        case .backoffMax: "300000"
        case .backoff: "0"
        case .shareSessionTimeout: "45000"
        }
    }

    /// The description for users.
    package var documentation: String {
        switch self {
        case .heartbeatInterval:
            "Milliseconds between the heartbeats of a member that uses the consumer protocol."
        case .sessionTimeout:
            "Milliseconds without a heartbeat after which a member that uses the consumer protocol "
                + "is removed."
        case .deadLetterCopies: "Whether a dead letter has the key and the value of its record."
        case .deadLetterTopic:
            "The topic that gets a dead letter for each rejected or exhausted record; empty for none."
        case .shareStart:
            "Where a share group begins in a partition: latest, earliest or by_duration:PT1H."
        case .deliveryLimit: "Maximum number of deliveries of a record."
        case .shareHeartbeatInterval: "Milliseconds between the heartbeats of a share consumer."
        case .shareIsolation:
            "With read_committed, records of open and aborted transactions are not delivered."
        case .inFlightLimit: "Maximum number of records in flight in each partition."
        case .lockDuration: "Milliseconds after which an unacknowledged record is released."
        case .lockRenewal: "Whether share consumers may renew their locks."
        case .backoffMax: "Milliseconds beyond which share.retry.backoff.ms is not doubled."
        case .backoff:
            "Milliseconds before the second delivery of a record; doubled for each further one."
        case .shareSessionTimeout:
            "Milliseconds without a heartbeat after which a share consumer is removed."
        }
    }

    /// Returns the key with a name.
    package static func named(_ name: String) throws(Fault) -> GroupConfigKey {
        if let key = GroupConfigKey(rawValue: name) { return key }
        throw Fault(
            .unknownSetting, "unknown group setting \(TopicName.quoted(name))",
            hint: "Valid settings: \(allCases.map(\.rawValue).joined(separator: ", ")).")
    }

    /// Validates a value, and returns it as it is stored.
    package func parse(_ text: String) throws(Fault) -> String {
        var expected = words.joined(separator: " or ")
        if let range {
            if let value = Int64(text), range.contains(value) { return "\(value)" }
            expected = "between \(range.lowerBound) and \(range.upperBound)"
        } else if self == .deadLetterTopic {
            // The error below names the setting.
            if text.isEmpty || (try? TopicName.check(text)) != nil { return text }
            expected = "the name of a topic, or empty"
        } else if words.contains(text.lowercased()) {
            return text.lowercased()
        } else if self == .shareStart {
            if ShareStart(text) != nil { return text }
            expected += ", or a duration such as by_duration:P1DT12H"
        }
        throw Fault(
            .invalidSetting, "\(rawValue) must be \(expected), not \(TopicName.quoted(text))")
    }
}
