// SPDX-License-Identifier: Apache-2.0

import ClusterCore
import Testing

@testable import ControlCore

@Suite("Replaced servers")
struct ReplacedServerTests {
    /// The view of server 1 after server 3 has taken the name of server 2, and after `changes` have
    /// been applied.
    private func makeView(_ changes: [ServerChange] = []) -> ClusterView {
        var state = ClusterState()
        state.apply(.server(.found(store: StoreID(rawValue: 100), name: "a")))
        state.apply(.server(.admit(store: StoreID(rawValue: 200), name: "b", silent: nil)))
        state.apply(.server(.admit(store: StoreID(rawValue: 300), name: "b", silent: 2)))
        for change in changes { state.apply(.server(change)) }
        var view = ClusterView(localServer: 1, at: 0)
        view.apply(.state(state), at: 0)
        return view
    }

    private func replaced(in view: ClusterView, at now: Int64 = 100_000) -> [UInt32] {
        view.state.servers.filter { view.isReplaced($0, at: now) }.map(\.number)
    }

    @Test(
        "a server counts as replaced only if it is draining and a newer server has taken its name")
    func modes() {
        #expect(replaced(in: makeView()) == [2])
        #expect(replaced(in: makeView([.setMode(3, .draining)])) == [2])
        #expect(replaced(in: makeView([.setMode(2, .open)])) == [])
    }

    @Test("a replaced server that reconnects counts as replaced again after 30 s without contact")
    func returned() {
        var view = makeView()
        view.apply(.connected(2), at: 0)
        #expect(replaced(in: view) == [])
        view.apply(.disconnected(2), at: 100_000)
        #expect(replaced(in: view, at: 129_999) == [])
        #expect(replaced(in: view, at: 130_000) == [2])
        view.apply(.relayedLeaders([2: .init(relay: 3)]), at: 130_000)
        #expect(replaced(in: view, at: 130_000) == [])
    }
}
