// SPDX-License-Identifier: Apache-2.0

/// The effective settings of a share group; ``GroupConfigKey`` describes them.
///
/// Times are in milliseconds.
package struct ShareSettings: Sendable, Equatable {
    /// The highest limit of records in flight, which bounds the state of a share partition.
    package static let inFlightLimitMax = 10_000

    package var heartbeatInterval: Int64
    package var sessionTimeout: Int64
    package var start: ShareStart
    package var readsCommitted: Bool
    package var lockDuration: Int64
    package var allowsRenewal: Bool
    package var deliveryLimit: Int16
    package var inFlightLimit: Int
    package var backoff: Int64
    package var backoffMax: Int64
    package var deadLetterTopic: String?
    package var deadLettersCopy: Bool

    package init(of group: String, in configs: GroupConfigs) {
        func text(_ key: GroupConfigKey) -> String {
            configs.text(key, of: group) ?? key.shareDefault ?? ""
        }
        func number(_ key: GroupConfigKey) -> Int64 { Int64(text(key)) ?? 0 }
        heartbeatInterval = number(.shareHeartbeatInterval)
        sessionTimeout = number(.shareSessionTimeout)
        start = ShareStart(text(.shareStart)) ?? .latest
        readsCommitted = text(.shareIsolation) == "read_committed"
        lockDuration = number(.lockDuration)
        allowsRenewal = text(.lockRenewal) == "true"
        deliveryLimit = Int16(number(.deliveryLimit))
        inFlightLimit = Int(number(.inFlightLimit))
        backoff = number(.backoff)
        backoffMax = number(.backoffMax)
        deadLetterTopic = text(.deadLetterTopic).isEmpty ? nil : text(.deadLetterTopic)
        deadLettersCopy = text(.deadLetterCopies) == "true"
    }

    /// The time for which a record is held back after a number of deliveries.
    package func backoff(afterDeliveries count: Int16) -> Int64 {
        max(backoff, min(backoff << min(max(count, 1) - 1, 32), backoffMax))
    }
}
