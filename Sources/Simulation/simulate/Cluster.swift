// SPDX-License-Identifier: Apache-2.0

public import ArgumentParser
public import Simulation
internal import SimulationCore

/// Runs simulated clusters.
struct Cluster: ParsableCommand {
    static let configuration = CommandConfiguration(
        abstract: "Run clusters whose nodes, disks and networks fail, and check each event.",
        discussion: """
            With --seed one cluster, again and exactly; without it a hunt over fresh seeds, whose \
            first one is printed.

            A failing seed is shrunk by leaving faults out, and printed with its last 200 events.
            """)

    @OptionGroup var seeds: SeedOptions

    @Option(help: "What nodes are made of: \(Self.profiles). Both if not given.")
    var profile: ClusterProfile?

    @Option(help: "For how many simulated seconds there are faults.")
    var seconds: Int64 = 20

    private static let profiles = ClusterProfile.allCases.map(\.rawValue).joined(separator: ", ")

    func validate() throws {
        guard (1...3600).contains(seconds) else {
            throw ValidationError("--seconds must be 1 to 3600")
        }
    }

    func run() throws { try runSeeds() }
}

extension Cluster: SeededCommand {
    typealias Simulator = ClusterSimulator

    static let faults = "faults"

    var arguments: [String] {
        ["cluster"] + (profile.map { ["--profile", $0.rawValue] } ?? [])
            + ["--seconds", "\(seconds)"]
    }

    var options: [ClusterOptions] {
        (profile.map { [$0] } ?? ClusterProfile.allCases).map { profile in
            var options = ClusterOptions()
            options.profile = profile
            options.duration = seconds * 1_000_000
            options.leftOut = seeds.leaveOut.numbers
            return options
        }
    }

    func line(of report: ClusterReport) -> String {
        "\(Double(report.time / 10_000) / 100) s, \(report.committed) entries committed, "
            + "\(report.acknowledged) acknowledged"
    }

    func summary(of total: ClusterReport, seconds: Double) -> [String] {
        let never =
            total.coreMarks.missing.map { "\($0)" } + total.marks.missing.map { "\($0)" }
        return [
            "\(Int(seeds.runs) * options.count) runs, \(Double(total.time / 36_000_000) / 100) simulated "
                + "hours, \(total.events) events, \(total.committed) entries committed, "
                + "\(Int(seconds)) s, \(Int(Double(total.events) / seconds / Double(seeds.jobs))) events/s "
                + "of each process, digest \(String(total.digest, radix: 16))",
            never.isEmpty ? "every mark was hit" : "never hit: \(never.joined(separator: " "))",
        ]
    }
}

extension ClusterProfile: ExpressibleByArgument {}
