// SPDX-License-Identifier: Apache-2.0

/// The connection on which a producer's request came.
package struct ClientConnection: Sendable, Equatable {
    /// Unique among the connections of a server.
    package var id: UInt64
    /// The time of the coordinator's monotonic clock at which the connection was accepted.
    package var acceptTime: Int64

    package init(id: UInt64, acceptTime: Int64) {
        self.id = id
        self.acceptTime = acceptTime
    }
}

/// The connections on which a request may end the open transaction without raising the epoch.
///
/// Such a request does not say which transaction it means, so a delayed one would end the next
/// (KAFKA-17754). Its client has given up its connection before it began that transaction.
struct ConnectionRule: Sendable, Equatable {
    /// The connection of the latest addition of participants; `nil` if it is not known.
    var connection: UInt64?
    /// The time of that addition, or of the replay.
    var time: Int64

    func allows(_ other: ClientConnection) -> Bool {
        other.id == connection || other.acceptTime > time
    }
}
