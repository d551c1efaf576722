// SPDX-License-Identifier: Apache-2.0

import ClusterCore
import Testing

@Suite("The founding of a cluster by servers with the same seeds")
struct FoundingTests {
    private static func store(_ number: Int) -> StoreID { StoreID(rawValue: UInt128(number)) }

    /// A server with a store of its own at a place of the list `a, b, c`.
    private func server(_ position: Int?, store: Int, promise: Int? = nil) -> Founding {
        Founding(
            seeds: ["a", "b", "c"], list: "l", position: position, store: Self.store(store),
            promise: promise.map(Self.store))
    }

    private func seen(_ server: Founding, isAlive: Bool = true) -> Founding.Sighting {
        Founding.Sighting(isAlive: isAlive, notice: server.notice)
    }

    private func member(of cluster: Int, store: Int, isAlive: Bool = true) -> Founding.Sighting {
        Founding.Sighting(
            isAlive: isAlive,
            membership: .init(cluster: Self.store(cluster), store: Self.store(store)))
    }

    private func reason(_ step: Founding.Step) -> String? {
        if case .wait(let reason) = step { reason } else { nil }
    }

    @Test("of the servers that answer to the name of an only seed, one founds")
    func onlySeed() {
        let servers = [(0, 1), (0, 2), (nil, 3)].map { (position: Int?, store: Int) in
            Founding(seeds: ["a"], list: "l", position: position, store: Self.store(store))
        }
        let steps = servers.map { own in own.step(servers.filter { $0 != own }.map { seen($0) }) }
        #expect(steps.map { $0 == .found } == [true, false, false])
        #expect(servers[0].step([member(of: 2, store: 2)]) == .join([Self.store(2)]))
    }

    @Test(
        "incomplete discovery delays founding and promising, but not joining",
        arguments: [
            Founding.Discovery.unresolved(name: "all"), .unanswered(name: "all", addresses: ["d"]),
        ])
    func discovery(_ discovery: Founding.Discovery) {
        let first = server(0, store: 1)
        let ready = [seen(server(1, store: 2, promise: 1)), seen(server(2, store: 3, promise: 1))]
        let steps = [
            first.step(ready, discovery: discovery),
            server(1, store: 2).step([seen(first)], discovery: discovery),
        ]
        #expect(steps.allSatisfy { reason($0)?.contains("all (gossip.discover)") == true })
        let survivor = member(of: 9, store: 8)
        #expect(first.step(ready + [survivor], discovery: discovery) == .join([Self.store(9)]))
    }

    @Test("an unused cluster is given up only for one that exists or will be founded")
    func unusedCluster() {
        let (first, second) = (server(0, store: 1), server(1, store: 1))
        #expect(first.givesUpUnusedCluster([member(of: 2, store: 2)], seedsFound: false))
        #expect(second.givesUpUnusedCluster([], seedsFound: true))
        #expect(!second.givesUpUnusedCluster([], seedsFound: false))
        let others = [
            member(of: 2, store: 2, isAlive: false), member(of: 1, store: 3),
            seen(server(2, store: 4)),
        ]
        #expect(!first.givesUpUnusedCluster(others, seedsFound: true))
    }

    @Test("the first seed founds once all others have promised to join it")
    func first() {
        let first = server(0, store: 1)
        let ready = [server(1, store: 2, promise: 1), server(2, store: 3, promise: 1)].map {
            seen($0)
        }
        #expect(first.step(ready) == .found)
        #expect(
            reason(first.step([ready[0]]))
                == "all seeds, to bootstrap the cluster: c has not responded")
        #expect(reason(first.step([ready[0], seen(server(2, store: 3))])) != nil)
        #expect(
            reason(first.step([ready[0], seen(server(2, store: 3, promise: 1), isAlive: false)]))
                != nil)
        #expect(reason(first.step(ready + [seen(server(2, store: 4, promise: 1))])) != nil)
        var stranger = server(2, store: 3, promise: 1)
        stranger.list = "m"
        #expect(
            reason(first.step([ready[0], seen(stranger)]))?.contains("different seed list") == true)
    }

    @Test("a first seed with an empty disk does not found beside the cluster that it has founded")
    func lostDisk() {
        let first = server(0, store: 9)
        let promised = [server(1, store: 2, promise: 1), server(2, store: 3, promise: 1)]
        #expect(reason(first.step(promised.map { seen($0) }))?.contains("empty the data") == true)
        for isAlive in [true, false] {
            let others = [member(of: 1, store: 2, isAlive: isAlive), seen(promised[1])]
            #expect(first.step(others) == .join([Self.store(1)]))
        }
    }

    @Test("the other seeds promise before they join, and then join no other cluster")
    func others() {
        let first = seen(server(0, store: 1))
        #expect(server(1, store: 2).step([first]) == .promise(Self.store(1)))
        #expect(
            reason(server(1, store: 2).step([]))?.contains("a to bootstrap the cluster: it") == true
        )
        let bound = server(1, store: 2, promise: 1)
        #expect(reason(bound.step([first, member(of: 7, store: 7)])) != nil)
        #expect(bound.step([member(of: 1, store: 3)]) == .join([Self.store(1)]))
        // The first server has found a cluster in time.
        #expect(
            bound.step([member(of: 7, store: 7), member(of: 7, store: 1)])
                == .join([Self.store(7)]))
        #expect(reason(server(0, store: 2, promise: 1).step([])) != nil)
    }

    @Test("a server that is no seed only joins")
    func guest() {
        let others = [server(0, store: 1), server(1, store: 2, promise: 1)].map { seen($0) }
        #expect(reason(server(nil, store: 5).step(others)) != nil)
        #expect(server(nil, store: 5).step([member(of: 1, store: 1)]) == .join([Self.store(1)]))
    }

    @Test("a notice is read as it was written")
    func text() {
        for promise in [nil, Self.store(4)] {
            let notice = SeedNotice(list: "ab", position: 2, store: Self.store(3), promise: promise)
            #expect(SeedNotice(text: notice.text) == notice)
        }
        let id = Self.store(3).text
        for text in ["", "ab/2/\(id)", "ab/-1/\(id)/-", "ab/2/x/-", "ab/2/\(id)/x", "/2/\(id)/-"] {
            #expect(SeedNotice(text: text) == nil)
        }
    }
}
