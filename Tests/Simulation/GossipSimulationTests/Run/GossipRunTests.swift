// SPDX-License-Identifier: Apache-2.0

import SerfCore
import SimulationCore
import SwimCore
import TestSupport
import Testing

@testable import GossipSimulation

@Suite("Simulated gossip")
struct GossipRunTests {
    /// Runs the seeds from `SEED` on; each failure names its seed.
    ///
    /// In unoptimized builds a check costs ten times as much as a step, so most runs check rarely.
    private static func hunt(
        _ runs: UInt64, nodes: Int? = nil, looksOneIn: Int, into total: inout GossipReport
    ) throws {
        let first = TestSeed.first
        print("gossip: seeds from \(first) on, nodes \(nodes.map { "\($0)" } ?? "drawn")")
        var options = GossipOptions()
        options.nodeCount = nodes
        options.looksOneIn = looksOneIn
        for seed in first..<(first + runs) {
            total.add(try GossipSimulator.run(seed: seed, options))
        }
    }

    @Test("of any seeds holds, and its views become one")
    func anySeeds() throws {
        var total = GossipReport()
        // The optimized simulator runs many more, and lists what never happened in them.
        try Self.hunt(10, nodes: 3, looksOneIn: 20, into: &total)
        try Self.hunt(2, looksOneIn: 20, into: &total)
        try Self.hunt(1, nodes: 3, looksOneIn: 1, into: &total)
        #expect(total.delivered > 10)
    }

    @Test("is the same again for the same seed, and another for another", arguments: [3, 400])
    func repeatExactly(_ seed: UInt64) throws {
        var options = GossipOptions()
        options.looksOneIn = 20
        let first = try GossipSimulator.run(seed: seed, options)
        let second = try GossipSimulator.run(seed: seed, options)
        let other = try GossipSimulator.run(seed: seed + 1, options)
        #expect(first.digest == second.digest)
        #expect(first.events == second.events)
        #expect(first.digest != other.digest)
    }

    @Test("is another when acts are left out, and calm when all are")
    func leaveActsOut() throws {
        var options = GossipOptions()
        options.looksOneIn = 20
        let all = try GossipSimulator.run(seed: 11, options)
        options.leftOut = Array(0..<10_000)
        let none = try GossipSimulator.run(seed: 11, options)
        #expect(all.digest != none.digest)
        #expect(!none.marks.contains(.linkCut))
        #expect(!none.marks.contains(.frozen))
    }

    @Test("draws every knob, so that seeds differ in all of them")
    func drawPlans() {
        let plans = (UInt64(0)..<300).map { GossipPlan(seed: $0) }
        #expect(Set(plans.map(\.nodeCount)) == [3, 4, 5, 6, 7, 8, 10])
        #expect(Set(plans.map(\.settings.swim.retransmitMult)) == [1, 2, 4, 6])
        #expect(Set(plans.map(\.settings.swim.indirectChecks)) == [0, 1, 3])
        #expect(Set(plans.map(\.settings.swim.awarenessMax)) == [1, 2, 8])
        #expect(Set(plans.map(\.settings.swim.compress)).count == 2)
        #expect(Set(plans.map(\.settings.eventBuffer)) == [16, 512])
        #expect(Set(plans.map(\.weather.lossPermille)).count == 5)
        #expect(Set(plans.map(\.hasKeys)).count == 2)
        #expect(Set(plans.flatMap(\.acts).map(\.kind)).count == ActKind.allCases.count)
        for plan in plans {
            #expect(plan.acts.map(\.time) == plan.acts.map(\.time).sorted())
            #expect(plan.settings.swim.probeTimeout < plan.settings.swim.probeInterval)
        }
    }

    @Test("that fails is shrunk to the acts that it needs, of the same failure")
    func shrink() throws {
        // A run with so few events cannot end, so it fails without any act.
        var options = GossipOptions()
        options.eventsMax = 200
        let failure = try #require(throws: RunFailure.self) {
            try GossipSimulator.run(seed: 5, options)
        }
        #expect(failure.event == 200)
        let smallest = GossipSimulator.shrink(failure, options)
        #expect(smallest.leftOut.count == failure.faultCount)
        #expect(GossipSimulator.areAlike(smallest, failure))
    }

    @Test("tells each event to who wants to know, from the one that is asked for")
    func tell() throws {
        let lines = Collector<String>()
        var options = GossipOptions()
        options.report = { lines.add($0) }
        options.reportFrom = 100
        _ = try GossipSimulator.run(seed: 8, options)
        let numbers = lines.all.compactMap { UInt64($0.prefix { $0 != " " }) }
        #expect(numbers.count > 100)
        #expect(numbers.allSatisfy { $0 >= 100 })
        #expect(numbers == numbers.sorted())
    }
}
