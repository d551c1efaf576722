// SPDX-License-Identifier: Apache-2.0

import ClusterCore
import Faults
import Testing

/// Founds a cluster of up to 7 servers with the names a, b, c and the stores 101, 102, 103.
func cluster(of count: Int) -> ClusterState {
    var state = ClusterState()
    state.apply(.server(.found(store: StoreID(rawValue: 101), name: "a")))
    for (number, name) in zip(2..<(count + 1), ["b", "c", "d", "e", "f", "g"]) {
        let store = StoreID(rawValue: 100 + UInt128(number))
        state.apply(.server(.admit(store: store, name: name, silent: nil)))
    }
    return state
}

extension ClusterState {
    /// Records a start of a server.
    mutating func start(_ server: UInt32, rack: String = "", level: UInt16 = knownLevel) {
        let start = ServerStart(
            incarnation: revision + 1, mark: 1, peersAddress: "", grpcAddress: "", kafkaAddress: "",
            rack: rack, release: "", featureLevel: level)
        #expect(!decide(.server(.start(server, start))).isRefused)
    }

    /// Applies an event without a request id.
    mutating func decide(_ event: ClusterEvent) -> ClusterOutcome { apply(event, request: nil) }

    /// Applies an event that must be refused and change nothing, and returns the reason.
    mutating func refusal(of event: ClusterEvent) -> Fault? {
        let before = self
        guard case .refused(let fault) = decide(event) else { return nil }
        #expect(self == before)
        return fault
    }
}
