// SPDX-License-Identifier: Apache-2.0

package import Faults

/// A setting that a consumer group can override; each is a time in milliseconds.
package enum GroupConfigKey: String, CaseIterable, Sendable {
    case heartbeatInterval = "consumer.heartbeat.interval.ms"
    case sessionTimeout = "consumer.session.timeout.ms"

    /// The valid values.
    package var range: ClosedRange<Int64> {
        switch self {
        case .heartbeatInterval: 100...600_000
        case .sessionTimeout: 1000...1_800_000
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
        }
    }

    /// Returns the key with a name.
    package static func named(_ name: String) throws(Fault) -> GroupConfigKey {
        if let key = GroupConfigKey(rawValue: name) { return key }
        throw Fault(
            .unknownSetting, "unknown group setting \(TopicName.quoted(name))",
            hint: "Valid settings: \(allCases.map(\.rawValue).joined(separator: ", ")).")
    }

    /// Parses and validates a value.
    package func parse(_ text: String) throws(Fault) -> Int64 {
        if let value = Int64(text), range.contains(value) { return value }
        throw Fault(
            .invalidSetting,
            "\(rawValue) must be between \(range.lowerBound) and \(range.upperBound), "
                + "not \(TopicName.quoted(text))")
    }
}
