// SPDX-License-Identifier: Apache-2.0

internal import Foundation

/// The arguments of a benchmark.
public struct Arguments: Sendable {
    public let all = Array(CommandLine.arguments.dropFirst())

    /// Prints the help and ends the process if the arguments ask for it.
    public init(help: String) {
        guard all.contains("--help") || all.contains("-h") else { return }
        print(help)
        print("\nEach result has `ok` or `MISS` and its bound. A miss gives exit status 1.")
        exit(0)
    }

    /// The value after the name of an option.
    public subscript(name: String) -> String? {
        guard let index = all.firstIndex(of: name) else { return nil }
        return all.indices.contains(index + 1) ? all[index + 1] : nil
    }

    /// The value of an option that is a number.
    public subscript(name: String, default value: Int) -> Int {
        self[name].flatMap { Int($0) } ?? value
    }

    /// A folder of the benchmark's own in `--dir`, since it is removed at the end.
    public func directory(_ name: String) -> String { (self["--dir"] ?? ".build") + "/" + name }

    /// Runs all measures, or the one that `--only` names, and prints their outcomes.
    ///
    /// Removes the directory, and ends the process with 1 if a bound is missed.
    public func run(
        in directory: String? = nil,
        _ measures: [(name: String, run: @Sendable () async throws -> [Outcome])]
    ) async throws {
        var hasMissed = false
        for measure in measures where self["--only"].map({ $0 == measure.name }) ?? true {
            // Away from the main thread.
            let outcomes = try await Task.detached { try await measure.run() }.value
            for outcome in outcomes {
                print(outcome.line)
                if !outcome.passes { hasMissed = true }
            }
        }
        if let directory { try? FileManager.default.removeItem(atPath: directory) }
        if hasMissed { exit(1) }
    }
}
