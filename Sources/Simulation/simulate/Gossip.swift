// SPDX-License-Identifier: Apache-2.0

import ArgumentParser
import Foundation
import GossipSimulation
import SimulationCore

/// Runs simulated clusters of Serf nodes.
struct Gossip: ParsableCommand {
    static let configuration = CommandConfiguration(
        abstract: "Run clusters of Serf nodes whose networks fail, and check each event.",
        discussion: """
            With --seed one cluster, again and exactly; with --figures a table of what was measured \
            beside what the papers predict; otherwise a hunt over fresh seeds, whose first one is \
            printed.

            A failing seed is shrunk by leaving acts out, and printed with its last 200 events.
            """)

    @OptionGroup var seeds: SeedOptions

    @Option(help: "How many nodes, 3 to 300; drawn by each seed, 3 to 10, if not given.")
    var nodes: Int?

    @Flag(help: "Measure clusters of 10, 30, 100 and 300 nodes, with 0, 5 and 25 % loss.")
    var figures = false

    @Option(help: "Measure with this loss only, in percent.")
    var loss: Int?

    func validate() throws {
        guard nodes.map((3...300).contains) ?? true else {
            throw ValidationError("--nodes must be 3 to 300")
        }
        guard loss.map((0...90).contains) ?? true else {
            throw ValidationError("--loss must be 0 to 90")
        }
        guard loss == nil || figures else { throw ValidationError("--loss is for --figures") }
    }

    func run() throws { if figures { try measure() } else { try runSeeds() } }

    // MARK: Figures

    private func measure() throws {
        Workers.say(GossipStats.heading)
        for count in nodes.map({ [$0] }) ?? [10, 30, 100, 300] {
            for loss in loss.map({ [$0] }) ?? [0, 5, 25] {
                try measure(count, loss)
            }
        }
        for line in GossipStats.legend { Workers.say(line) }
    }

    private func measure(_ count: Int, _ loss: Int) throws {
        let stats: GossipStats
        do throws(RunFailure) {
            stats = try GossipStats.measure(
                nodeCount: count, lossPercent: loss, seed: seeds.seed ?? 1)
        } catch {
            print(error)
            throw ExitCode.failure
        }
        Workers.say(stats.row)
        // Simulated time, independent of the machine. With loss a join may have to wait for a
        // push/pull.
        let expected = 3 * stats.joinSecondsPredicted
        guard loss > 0 || stats.joinSeconds < expected else {
            print("a newcomer is known to all after \(stats.joinSeconds) s, not \(expected)")
            throw ExitCode.failure
        }
    }
}

extension Gossip: SeededCommand {
    typealias Simulator = GossipSimulator

    static let faults = "acts"

    var arguments: [String] { ["gossip"] + (nodes.map { ["--nodes", "\($0)"] } ?? []) }

    var options: [GossipOptions] {
        var options = GossipOptions()
        options.nodeCount = nodes
        options.leftOut = seeds.leaveOut.numbers
        return [options]
    }

    func line(of report: GossipReport) -> String {
        "\(Double(report.time / 10_000_000) / 100) s, \(report.packets) packets, "
            + "\(report.delivered) events delivered, \(report.suspicions) suspicions"
    }

    func summary(of total: GossipReport, seconds: Double) -> [String] {
        let never = total.marks.missing.map { "\($0)" }
        return [
            never.isEmpty ? "every mark was hit" : "never hit: \(never)",
            "\(seeds.runs) runs, \(Double(total.time / 36_000_000_000) / 100) simulated hours, "
                + "\(total.events) events, \(total.suspicions) suspicions, \(Int(seconds)) s, "
                + "\(Int(Double(total.events) / seconds / Double(seeds.jobs))) events/s of each process, "
                + "digest \(String(total.digest, radix: 16))",
        ]
    }
}
