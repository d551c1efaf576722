// SPDX-License-Identifier: Apache-2.0

import ArgumentParser
import ServerSimulation
import SimulationCore

/// Runs simulated clusters of whole servers.
struct Servers: ParsableCommand {
    static let configuration = CommandConfiguration(
        abstract: "Run whole servers under faults and administrative changes, and check them.",
        discussion: """
            With --seed one cluster, again and exactly; otherwise a hunt over fresh seeds, whose \
            first one is printed.

            A failing seed is shrunk by leaving acts out, and printed with its last 200 events.
            """)

    @OptionGroup var seeds: SeedOptions

    @Option(help: "How many servers at the beginning, 1 to 6; drawn by each seed if not given.")
    var servers: Int?

    @Option(help: "The log shards of each server, 1 to 8; drawn at each start if left out.")
    var shards: Int?

    @Flag(
        inversion: .prefixedNo, help: "Give the servers a write-ahead log in every run, or in none."
    )
    var wal: Bool?

    @Flag(help: "Damage files in every run, with at least 3 servers.")
    var damage = false

    @Flag(help: "Compact the topics in every run.")
    var compact = false

    @Flag(help: "Run transactional producers in every run.")
    var transactions = false

    @Flag(help: "Run a consumer group with members of both protocols.")
    var groups = false

    @Flag(help: "Run a share group with dead letters and resets.")
    var shares = false

    @Flag(help: "Often fail a store's sync for lack of room, so that its log is reopened.")
    var shortages = false

    @Flag(help: "After a power cut, keep connections open until their keepalive times out.")
    var keepalive = false

    @Flag(help: "Give the servers a faulty bucket, and restore the cluster from it.")
    var remote = false

    @Flag(inversion: .prefixedNo, help: "Let that bucket lose objects in every run, or in none.")
    var losses: Bool?

    @Flag(help: "Mirror a faulty source, import its offsets, and promote its topics.")
    var mirror = false

    @Flag(help: "End with a fault that lasts, and require that each kind of request is served.")
    var liveness = false

    func validate() throws {
        guard servers.map((1...6).contains) ?? true else {
            throw ValidationError("--servers must be 1 to 6")
        }
        if damage || liveness, let servers, servers < 3 {
            throw ValidationError("--damage and --liveness need at least 3 servers")
        }
        if losses != nil, !remote {
            throw ValidationError("--losses and --no-losses need --remote")
        }
        guard shards.map((1...8).contains) ?? true else {
            throw ValidationError("--shards must be 1 to 8")
        }
    }

    func run() throws { try runSeeds() }
}

extension Servers: SeededCommand {
    typealias Simulator = ServersSimulator

    static let faults = "acts"

    var arguments: [String] {
        var arguments = ["servers"]
        if let servers { arguments += ["--servers", "\(servers)"] }
        if let shards { arguments += ["--shards", "\(shards)"] }
        let flags = [
            ("--wal", wal == true), ("--no-wal", wal == false), ("--damage", damage),
            ("--compact", compact), ("--transactions", transactions), ("--groups", groups),
            ("--shares", shares), ("--shortages", shortages), ("--keepalive", keepalive),
            ("--remote", remote), ("--losses", losses == true), ("--no-losses", losses == false),
            ("--mirror", mirror), ("--liveness", liveness),
        ]
        return arguments + flags.filter(\.1).map(\.0)
    }

    var options: [ServersOptions] {
        var options = ServersOptions()
        options.serverCount = servers
        options.hasWAL = wal
        options.damagesFiles = damage ? true : nil
        options.shardCount = shards
        options.compacts = compact ? true : nil
        options.hasTransactions = transactions ? true : nil
        options.hasGroups = groups
        options.hasShares = shares
        options.hasShortages = shortages
        options.waitsForKeepalive = keepalive
        options.hasBucket = remote
        options.losesObjects = losses
        options.hasMirror = mirror
        options.probesLiveness = liveness
        options.leftOut = seeds.leaveOut.numbers
        return [options]
    }

    func line(of report: ServersReport) -> String {
        "\(report.time / 1000) s, \(report.records) records, \(report.commits) offset commits, "
            + "\(report.transactions) transactions, \(report.changes) changes"
            + (shares ? ", \(report.deliveries) deliveries" : "")
    }

    func summary(of total: ServersReport, seconds: Double) -> [String] {
        let never = total.marks.missing.map { "\($0)" }
        return [
            never.isEmpty ? "every mark was hit" : "never hit: \(never)",
            "\(seeds.runs) runs, \(total.events) events, simulated \(line(of: total)), \(Int(seconds)) s, "
                + "digest \(String(total.digest, radix: 16))",
        ]
    }
}
