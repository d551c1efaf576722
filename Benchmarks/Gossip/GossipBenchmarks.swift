// SPDX-License-Identifier: Apache-2.0

import Measuring

/// Measures what a member of a cluster costs, and whether it stands a flood.
@main
struct GossipBenchmarks {
    private static let help = """
        usage: bench-gossip [OPTION...]

        Measures one member of a Serf cluster with the LAN profile. The other members run in a
        second process, on addresses of 127.77.0.0/24.

        idle   the CPU time and memory of an idle member of 25
        flood  a member with a key receives 100,000 forged packets a second for 10 s. No member
               may be reported as failed then or in the next 30 s, and API calls are timed.

        --only NAME  run one measurement
        --seconds N  duration of `idle` (60)
        """

    static func main() async throws {
        let arguments = Arguments(help: help)
        if arguments.all.first == Neighbours.argument {
            return try await Neighbours.serve(arguments.all)
        }
        let seconds = arguments["--seconds", default: 60]
        try await arguments.run([
            ("idle", { try await IdleBenchmark.run(seconds: seconds) }),
            ("flood", { try await FloodBenchmark.run(seconds: 10) }),
        ])
    }
}
