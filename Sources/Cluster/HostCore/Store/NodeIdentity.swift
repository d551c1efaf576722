// SPDX-License-Identifier: Apache-2.0

package import ClusterCore
package import RaftCore

/// The ids of a server, its data directory and its cluster, as used in replication.
package struct NodeIdentity: Sendable {
    /// The server's number in its cluster.
    package var server = ClusterState.founder
    /// The id of the server's data directory.
    package var store: StoreID
    /// The id of the server's cluster, in messages between replicas; `nil` for a standalone server.
    package var cluster: UInt64?
    /// A counter that increases with each start of the server.
    package var incarnation: UInt64 = 1

    /// Creates a server's identity from its store id; `membership` is `nil` for a standalone
    /// server.
    package init(store: StoreID, membership: StoreMembership? = nil) {
        self.store = store
        guard let membership else { return }
        server = membership.server
        cluster = UInt64(truncatingIfNeeded: membership.cluster.rawValue)
        incarnation = membership.start.incarnation
    }

    /// The id that this server's replica has in a Raft group, unless a reassignment has added the
    /// replica.
    package var replica: ReplicaID { ReplicaID(server, of: store, assignment: 1) }

    /// Whether the metadata log was written by another server or by another cluster.
    package func contradicts(_ state: ClusterState, asMemberOf own: StoreID?) -> Bool {
        guard let cluster = state.clusterID else { return false }
        let isOwn = state.server(server).map { $0.store == store } ?? true
        let isOther = state.servers.contains { other in
            let hasStarted = (other.start?.incarnation ?? 0) > 0
            return hasStarted && other.store == store && other.number != server
        }
        return !isOwn || isOther || own ?? cluster != cluster
    }
}

extension ReplicaID {
    /// Creates a replica's id from its server, that server's store id, and the sequence number of
    /// the replica assignment that placed the replica.
    package init(_ server: UInt32, of store: StoreID, assignment: UInt32) {
        self.init(node: UInt64(server), incarnation: store.incarnation(assignment: assignment))
    }

    /// The number of the replica's server.
    package var server: UInt32 { UInt32(truncatingIfNeeded: node) }
}
