// SPDX-License-Identifier: Apache-2.0

public import ClusterCore

/// A server to be connected to.
public struct PeerServer: Sendable, Equatable {
    public var number: UInt32
    /// The id of its store.
    public var store: UInt128
    /// Its address for other servers, as `host:port`.
    public var address: String
    /// The latest start that is recorded in this server's state of the cluster; `nil` if none is.
    public var start: StartID?

    /// A server with these values.
    public init(number: UInt32, store: UInt128, address: String, start: StartID? = nil) {
        self.number = number
        self.store = store
        self.address = address
        self.start = start
    }
}

extension ClusterState {
    /// The servers to which a store's server connects.
    public func peers(of store: StoreID) -> [PeerServer] {
        servers.filter { $0.store != store }.map { server in
            PeerServer(
                number: server.number, store: server.store.rawValue,
                address: server.start?.peersAddress ?? "", start: server.start?.id)
        }
    }
}
