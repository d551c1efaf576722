// SPDX-License-Identifier: Apache-2.0

public import ClusterCore

/// The identity and address of another server to connect to.
public struct PeerServer: Sendable, Equatable {
    public var number: UInt32
    /// The id of the server's data directory.
    public var store: UInt128
    /// The server's address for connections from other servers, as `host:port`.
    public var address: String
    /// The id of the server's latest startup in the local cluster state; `nil` if none is recorded.
    public var start: StartID?

    /// Creates the description of a peer.
    public init(number: UInt32, store: UInt128, address: String, start: StartID? = nil) {
        self.number = number
        self.store = store
        self.address = address
        self.start = start
    }
}

extension ClusterState {
    /// The peers of the server with the data directory id `store`: all other members of the
    /// cluster.
    public func peers(of store: StoreID) -> [PeerServer] {
        servers.filter { $0.store != store }.map { server in
            PeerServer(
                number: server.number, store: server.store.rawValue,
                address: server.start?.peersAddress ?? "", start: server.start?.id)
        }
    }
}
