// SPDX-License-Identifier: Apache-2.0

import ArgumentParser

/// The options of every ``SeededCommand``.
struct SeedOptions: ParsableArguments {
    @Option(help: "The one seed to run.")
    var seed: UInt64?

    @Option(help: "How many seeds to run.")
    var runs: UInt64 = 100

    @Option(help: "The first seed of a hunt; drawn at random if not given.")
    var first: UInt64?

    @Option(help: "How many processes hunt at the same time.")
    var jobs = 2

    @Option(
        help: "Numbers of faults or acts to leave out, as in 0-3,7.",
        transform: FaultNumbers.init(text:))
    var leaveOut = FaultNumbers()

    @Flag(help: "Print each event.")
    var verbose = false

    @Flag(help: "Report a failing seed as it is, without leaving anything out.")
    var noShrink = false

    /// The step from one seed of a worker to its next.
    @Option(help: .hidden)
    var step: UInt64 = 1

    @Flag(help: .hidden)
    var worker = false

    func validate() throws {
        guard runs > 0 else { throw ValidationError("--runs must be 1 or more") }
        guard (1...64).contains(jobs) else { throw ValidationError("--jobs must be 1 to 64") }
        guard step > 0 else { throw ValidationError("--step must be 1 or more") }
    }
}
