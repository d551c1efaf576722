// SPDX-License-Identifier: Apache-2.0

import Testing

@testable import Agent

@Suite("The place of a server among the seeds")
struct SeedListTests {
    private func address(_ text: String) -> ListenAddress {
        ListenAddress(text) ?? ListenAddress(host: "", port: 0)
    }

    private func position(
        _ own: [String], in seeds: [String], names: [String: [String]] = [:],
        machine: [String] = []
    ) -> Int? {
        SeedList(seeds: seeds.map(address), count: seeds.count).position(
            of: own.map(address), onMachineWith: machine
        ) { names[$0] ?? ($0.first?.isNumber == true ? [$0] : []) }
    }

    @Test("is that of its address, by host and port")
    func addresses() {
        let seeds = ["127.0.0.1:8401", "127.0.0.1:8411", "127.0.0.2:8401"]
        #expect(position(["127.0.0.1:8411"], in: seeds) == 1)
        #expect(position(["127.0.0.2:8401"], in: seeds) == 2)
        #expect(position(["127.0.0.3:8401"], in: seeds, machine: ["127.0.0.1"]) == nil)
    }

    @Test("is that of its name, which may stand for a loopback address on its own machine")
    func names() {
        let seeds = ["a:8401", "b:8401"]
        let names = ["a": ["10.0.0.1"], "b": ["127.0.1.1"]]
        #expect(position(["10.0.0.2:8401"], in: seeds, names: names) == 1)
        #expect(position(["10.0.0.1:8401"], in: seeds, names: names) == 0)
        #expect(position(["10.0.0.2:8401"], in: seeds, names: ["a": ["10.0.0.1"]]) == nil)
        let other = ["a": ["10.0.0.1"], "b": ["192.168.0.2"]]
        #expect(position(["10.0.0.2:8401"], in: seeds, names: other, machine: ["192.168.0.2"]) == 1)
    }

    @Test("comes with a hash that depends on the order and the expected number")
    func hash() {
        let seeds = ["a:1", "b:1"].map(address)
        let hash = SeedList(seeds: seeds, count: 2).hash
        #expect(hash == SeedList(seeds: seeds, count: 2).hash)
        #expect(hash != SeedList(seeds: seeds.reversed(), count: 2).hash)
        #expect(hash != SeedList(seeds: seeds, count: 3).hash)
    }
}
