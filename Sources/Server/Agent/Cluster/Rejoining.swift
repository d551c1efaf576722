// SPDX-License-Identifier: Apache-2.0

internal import BrokerRuntime
internal import ClusterCore
internal import Faults

/// The attempt of a member with a damaged store to be admitted anew in its own place.
///
/// The cluster allows that only if other servers have all the member's data. Otherwise the start fails,
/// and no file was moved.
struct Rejoining: Sendable {
    /// Twice the silence after which a cluster gives a server's place away.
    private static let timeMax = Duration.seconds(60)

    private let damaged: ServerStore
    private let damage: Fault
    private let start = ContinuousClock.now

    init(_ successor: ServerStore, after damage: Fault) {
        guard let damaged = successor.predecessor else {
            preconditionFailure("only the successor of a damaged store rejoins")
        }
        self.damaged = damaged
        self.damage = damage
    }

    /// The folder that gets the damaged store's files.
    var damagedFilesPath: String { damaged.damagedFilesPath }

    /// Whether the server may belong to a cluster; one without `cluster.id` has taken itself for a founder.
    func belongs(to cluster: StoreID) -> Bool {
        [cluster, damaged.id].contains(damaged.membership?.cluster)
    }

    /// Throws once the attempt has taken too long.
    func checkTime(waitingFor reason: String) throws(Fault) {
        guard start.duration(to: .now) >= Self.timeMax else { return }
        throw failure("timed out after a minute waiting for \(reason)")
    }

    /// Throws if the cluster has admitted the successor beside the member, not in its place.
    func checkTakeover(in state: ClusterState) throws(Fault) {
        guard let old = state.servers.first(where: { $0.store == damaged.id }) else {
            guard state.clusterID != damaged.membership?.cluster else { return }
            throw failure("it was not a member of its seeds' cluster")
        }
        if old.mode != .draining { throw failure("its node.id has changed from \(old.name)") }
    }

    /// The error with which the start fails.
    func failure(_ reason: String) -> Fault {
        Fault(
            damage.code, "\(damage.message). The server cannot rejoin its cluster: \(reason)",
            hint:
                "Keep the data directory: it may hold the only copy of some records. If `cordwood cluster "
                + "status` shows other servers down, start them, then this one. If the cluster needs this "
                + "server, or has no other, see docs/durability.md#damage.")
    }
}
