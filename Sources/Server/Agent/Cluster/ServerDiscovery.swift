// SPDX-License-Identifier: Apache-2.0

internal import BrokerRuntime
internal import ClusterCore
internal import Faults
internal import Membership
internal import SerfWire

/// Compares the addresses behind `gossip.discover` with the members that gossip shows.
struct ServerDiscovery: Sendable {
    private let name: ListenAddress
    private let gossip: NodeGossip

    /// Returns `nil` if the setting is empty.
    init?(_ settings: GossipSettings, gossip: NodeGossip) {
        guard let name = GossipAddress.parse(settings.discover) else { return nil }
        self.name = name
        self.gossip = gossip
    }

    /// Resolves the name, and finds the addresses at which no member is alive.
    func survey(among members: [ClusterMember]) async throws(Fault) -> Founding.Discovery {
        let addresses = try await BlockingWork.run { [name] in
            // The caller waits while the name has no address.
            ((try? NameLookup.addresses(of: name.host)) ?? []).map {
                ListenAddress(host: $0.description, port: name.port)
            }
        }
        guard !addresses.isEmpty else { return .unresolved(name: name.host) }
        let answered =
            members.filter { $0.status == .alive }.map { ListenAddress($0.address) }
            + [ListenAddress(gossip.status.address), gossip.bound]
        let silent = addresses.filter { !answered.contains($0) }.map(\.description).sorted()
        return silent.isEmpty ? .complete : .unanswered(name: name.host, addresses: silent)
    }

    /// Contacts the addresses that have not answered.
    func contactOthers(than members: [ClusterMember]) async {
        // A survey fails only when the task is cancelled.
        guard case .unanswered(_, let addresses)? = try? await survey(among: members) else {
            return
        }
        _ = await gossip.meet(addresses)
    }
}
