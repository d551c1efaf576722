// SPDX-License-Identifier: Apache-2.0

import ServerSimulation
import SimulationCore
import Testing

@Suite("Simulated servers")
struct ServersSimulatorTests {
    private func run(_ seed: UInt64, servers: Int, leftOut: [Int] = []) throws -> ServersReport {
        var options = ServersOptions()
        options.serverCount = servers
        options.leftOut = leftOut
        return try ServersSimulator.run(seed: seed, options)
    }

    @Test("pass their checks, and acknowledge records", arguments: [1, 2, 3, 6])
    func passes(servers: Int) throws {
        let report = try run(UInt64(10 + servers), servers: servers)
        #expect(report.records > 0)
        #expect(report.changes > 0)
    }

    @Test("drain a share group, and repeat that exactly")
    func shares() throws {
        var options = ServersOptions()
        options.hasShares = true
        let report = try ServersSimulator.run(seed: 2, options)
        #expect(report.deliveries > 0)
        #expect(try ServersSimulator.run(seed: 2, options).digest == report.digest)
    }

    @Test("evict, sweep and restore with a bucket")
    func bucket() throws {
        var options = ServersOptions()
        (options.hasBucket, options.serverCount) = (true, 3)
        options.losesObjects = false
        var total = ServersReport()
        for seed: UInt64 in 1...4 { total.add(try ServersSimulator.run(seed: seed, options)) }
        for mark in [ServersMark.segmentEvicted, .objectSwept, .clusterRestored] {
            #expect(total.marks.contains(mark))
        }
    }

    @Test("copy a source, import its offsets and promote its topics")
    func mirror() throws {
        var options = ServersOptions()
        (options.hasMirror, options.serverCount) = (true, 3)
        var total = ServersReport()
        for seed: UInt64 in 1...2 { total.add(try ServersSimulator.run(seed: seed, options)) }
        #expect(total.marks.contains(.offsetImported))
        #expect(total.marks.contains(.mirrorPromoted))
        #expect(total.marks.contains(.positionChecked))
    }

    @Test("repeat a run exactly, and run otherwise without an act")
    func determinism() throws {
        let digest = try run(5, servers: 3).digest
        #expect(try run(5, servers: 3).digest == digest)
        #expect(try run(5, servers: 3, leftOut: [0]).digest != digest)
    }
}
