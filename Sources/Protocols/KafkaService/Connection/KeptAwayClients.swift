// SPDX-License-Identifier: Apache-2.0

internal import Synchronization

/// The clients that have just found no coordinator at a server that is cut off.
///
/// librdkafka may reconnect at once, and asks no other server while this one accepts it. All event
/// loops of a listener share one value, since the next connection may come to any of them.
final class KeptAwayClients: Sendable {
    /// Longer than librdkafka waits between two searches for a coordinator, in seconds.
    private static let duration: Int64 = 3

    /// The second in which a client may connect again, by a hash of its id and host.
    private let ends = Mutex<[Int: Int64]>([:])

    func add(_ clientID: String?, at host: String, now: Int64) {
        ends.withLock { $0[[clientID, host].hashValue] = now + Self.duration }
    }

    func contains(_ clientID: String?, at host: String) -> Bool {
        ends.withLock { $0[[clientID, host].hashValue] != nil }
    }

    func removeExpired(now: Int64) {
        ends.withLock { ends in ends = ends.filter { $0.value > now } }
    }
}
