// SPDX-License-Identifier: Apache-2.0

internal import ClusterCore
internal import ControlCore
internal import HostCore

/// Decides with which servers one server keeps a connection.
struct LinkPolicy {
    /// The other members, as the control plane has named them last; `nil` before it has.
    var named: [PeerServer]?
    var lost: Set<UInt32> = []
    /// The highest number that the cluster has given, as far as the server knows.
    var lastServer: UInt32 = 0

    /// Whether a server wants a connection to another one, which gossip shows to it.
    func wants(_ other: NodeIdentity, as own: NodeIdentity) -> Bool {
        guard other.cluster == own.cluster, !lost.contains(other.server) else { return false }
        guard let named else { return true }
        if let member = named.first(where: { $0.number == other.server }) {
            return member.store == other.store.rawValue
        }
        // A higher number is that of a new member, of which this server has not heard yet.
        return other.server > lastServer
    }
}
