// SPDX-License-Identifier: Apache-2.0

import ArgumentParser

/// Runs simulations from seeds.
@main
struct Simulate: ParsableCommand {
    static let configuration = CommandConfiguration(
        abstract: "Run logs, groups, clusters, servers and gossip from seeds, and check each step.",
        discussion: """
            Without a subcommand: histories of a log on a failing disk and of consumer groups.

            Equal seeds give equal runs, in any process: a failure prints the command that repeats it.
            """,
        subcommands: [
            Histories.self, Cluster.self, Servers.self, Gossip.self, Trace.self, Repeat.self,
        ],
        defaultSubcommand: Histories.self)
}
