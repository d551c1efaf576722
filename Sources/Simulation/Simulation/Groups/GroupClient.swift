// SPDX-License-Identifier: Apache-2.0

internal import GroupCore

/// The state of a simulated consumer.
struct GroupClient: Sendable {
    enum Phase: Sendable, Equatable {
        case down
        /// Waits before it joins again.
        case resting
        case joining
        case syncing
        case stable
    }

    let number: Int
    let group: Int
    /// The instance id of a static member.
    let instanceID: String?
    let requiresKnownMemberID: Bool
    let supportsSkippingAssignment: Bool
    let sessionTimeout: Int64
    let rebalanceTimeout: Int64
    let heartbeatInterval: Int64
    var protocols: [String]
    /// The client's subscription metadata; a different value is a different subscription.
    var subscription: UInt8 = 0

    var phase = Phase.down
    /// Incremented with each start and end of the process; events of earlier lives are ignored.
    var processEpoch = 0
    /// Incremented with each join and sync; replies to earlier calls are ignored.
    var call = 0
    var memberID = ""
    var generation: Int32 = -1
    var assignment: [Int32] = []
    /// The time until which the process is paused.
    var pausedUntil: Int64 = 0

    var isUp: Bool { phase != .down }
}

/// Identifies the call that a reply belongs to.
struct GroupCall: Sendable, Equatable {
    var client: Int
    var processEpoch: Int
    /// 0 for a call whose reply is ignored, such as a duplicate.
    var number: Int
}
