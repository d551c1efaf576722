// SPDX-License-Identifier: Apache-2.0

internal import BrokerRuntime
internal import Bytes
internal import Faults
internal import Membership
internal import NIOCore
internal import SerfWire

/// The seeds of servers that found a cluster together, and the search for a server's own place.
struct SeedList: Sendable {
    let seeds: [ListenAddress]
    /// `cluster.expect`.
    let count: Int

    /// A hash that is the same for servers with the same list.
    var hash: String {
        let text = ([String(count)] + seeds.map(\.description)).joined(separator: ",")
        return Hexadecimal.text(FNV1a.hash(text.utf8), digits: 16)
    }

    /// The place of a server whose gossip has started, as soon as its seed can be looked up.
    func position(of gossip: NodeGossip) async throws(Fault) -> Int? {
        let own = [ListenAddress(gossip.status.address), gossip.bound].compactMap(\.self)
        return try await BlockingWork.run { position(of: own) }
    }

    /// Looks the names up, which blocks, and returns the place of this server.
    ///
    /// - Parameter own: The gossip addresses of this server: the one that the others are told, and
    ///   the one that it listens on.
    func position(of own: [ListenAddress]) -> Int? {
        // Without a list of interfaces, only the server's own addresses count.
        let devices = (try? System.enumerateDevices()) ?? []
        return position(of: own, onMachineWith: devices.compactMap { $0.address?.ipAddress }) {
            host in
            // A name that is not known yet belongs to a server that has not started.
            ((try? NameLookup.addresses(of: host)) ?? []).map(\.description)
        }
    }

    /// Finds the place by the addresses of each seed.
    ///
    /// - Parameters:
    ///   - machine: The addresses of this machine.
    ///   - addresses: Looks a host up.
    func position(
        of own: [ListenAddress], onMachineWith machine: [String], _ addresses: (String) -> [String]
    ) -> Int? {
        let found = seeds.map { seed in
            addresses(seed.host).map { ListenAddress(host: $0, port: seed.port) }
        }
        if let position = found.firstIndex(where: { $0.contains(where: own.contains) }) {
            return position
        }
        // Servers that only this machine reaches have exact addresses: several can share a port.
        guard !own.contains(where: { $0.isLoopback == true }) else { return nil }
        // Many systems give a machine's own name a loopback address.
        return found.firstIndex { addresses in
            addresses.contains { address in
                own.contains { $0.port == address.port }
                    && (address.isLoopback == true || machine.contains(address.host))
            }
        }
    }
}
