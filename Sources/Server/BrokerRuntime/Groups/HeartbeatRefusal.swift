// SPDX-License-Identifier: Apache-2.0

package import Faults

/// The rejection of a heartbeat that a retry cannot fix.
package struct HeartbeatRefusal: Error {
    /// The cases for which Kafka's protocol has different error codes.
    package enum Reason: Sendable {
        case groupAccess
        case topicAccess
        case featureLevel
        case pattern
    }

    package let reason: Reason
    package let fault: Fault
}
