// SPDX-License-Identifier: Apache-2.0

import ArgumentParser
import ServerSimulation

/// Repeats an operation of a hot path, so that its instructions can be counted.
struct Repeat: ParsableCommand {
    static let configuration = CommandConfiguration(
        abstract: "Repeat an operation of a hot path, for scripts/count-instructions.")

    @Argument(help: "The operation.")
    var path: HotPath

    @Option(help: "How many times.")
    var count = 1

    func validate() throws {
        guard count > 0 else { throw ValidationError("--count must be 1 or more") }
    }

    func run() throws { try path.run(count: count) }
}

extension HotPath: ExpressibleByArgument {}
