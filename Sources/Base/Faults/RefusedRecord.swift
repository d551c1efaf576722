// SPDX-License-Identifier: Apache-2.0

/// A record for which its batch was refused (KIP-467).
package struct RefusedRecord: Sendable, Equatable {
    /// The position in the batch, from 0.
    package var index: Int
    package var reason: String
    /// Whether the reason is the timestamp, for which Kafka has an error code of its own.
    package var hasInvalidTimestamp: Bool

    package init(index: Int, reason: String, hasInvalidTimestamp: Bool) {
        self.index = index
        self.reason = reason
        self.hasInvalidTimestamp = hasInvalidTimestamp
    }
}
