// SPDX-License-Identifier: Apache-2.0

import ArgumentParser
import Foundation
import SimulationCore

/// A command that runs clusters from seeds: one again, or a hunt over many by several processes.
protocol SeededCommand: ParsableCommand {
    associatedtype Simulator: SeededSimulator

    var seeds: SeedOptions { get }

    /// The word for planned faults in messages.
    static var faults: String { get }
    /// The subcommand, and the options that a run needs besides its seed.
    var arguments: [String] { get }
    /// The options for each run of a seed.
    var options: [Simulator.Options] { get }

    func line(of report: Simulator.Report) -> String
    func summary(of total: Simulator.Report, seconds: Double) -> [String]
}

extension SeededCommand {
    func runSeeds() throws {
        if seeds.worker { return try work() }
        guard let seed = seeds.seed else { return try hunt() }
        for var options in options {
            if seeds.verbose { options.report = { print($0) } }
            let report = try run(seed, options)
            print(
                "seed \(seed)\(Self.name(options.profileName)): \(report.events) events, "
                    + "\(line(of: report)), digest \(String(report.digest, radix: 16))")
        }
    }

    private static func name(_ profile: String?) -> String {
        profile.map { " of profile \($0)" } ?? ""
    }

    private func run(_ seed: UInt64, _ options: Simulator.Options) throws -> Simulator.Report {
        do throws(RunFailure) {
            return try Simulator.run(seed: seed, options)
        } catch {
            throw tell(error, options)
        }
    }

    // MARK: Hunts

    private func hunt() throws {
        let first = seeds.first ?? UInt64.random(in: 0..<(1 << 40))
        let hasProfiles = options.contains { $0.profileName != nil }
        print("seeds from \(first) on: \(seeds.runs)" + (hasProfiles ? " of each profile" : ""))
        let began = Date()
        let result = try Workers.run(
            jobs: seeds.jobs, first: first, runs: seeds.runs,
            arguments + ["--worker"] + (seeds.noShrink ? ["--no-shrink"] : []))
        if let failed = result.failed {
            tell(failed)
            throw ExitCode.failure
        }
        var total = Simulator.Report()
        for line in result.lines.joined() where line.hasPrefix("{") {
            total.add(try JSONDecoder().decode(Simulator.Report.self, from: Data(line.utf8)))
        }
        let seconds = max(0.001, Date().timeIntervalSince(began))
        for line in summary(of: total, seconds: seconds) { print(line) }
    }

    /// Runs a worker's share of the seeds, and prints lines for the parent process.
    private func work() throws {
        var total = Simulator.Report()
        for number in stride(from: UInt64(0), to: seeds.runs, by: UInt64.Stride(seeds.step)) {
            let seed = (seeds.first ?? 1) + number
            for options in options {
                Workers.say("seed \(seed)" + (options.profileName.map { " \($0)" } ?? ""))
                total.add(try run(seed, options))
            }
        }
        Workers.say(String(decoding: try JSONEncoder().encode(total), as: UTF8.self))
    }

    // MARK: Failures

    /// Reports a worker's failure; after a broken precondition also the last events before it.
    private func tell(_ failed: Workers.Failed) {
        for line in failed.lines where !line.hasPrefix("seed ") || line.contains("failed") {
            print(line)
        }
        guard failed.isTrap, let last = failed.lines.last(where: { $0.hasPrefix("seed ") }) else {
            return
        }
        let words = last.split(separator: " ").map(String.init)
        let profile = words.count > 2 ? words[2] : nil
        let again = command(seed: words[1], profile: profile)
        print("seed \(words[1])\(Self.name(profile)) ended the process; the last events:")
        // If the process cannot be started, the command printed below gives the same output.
        for line in ((try? Workers.output(of: again)) ?? []).suffix(220) { print(line) }
        print("again: simulate " + again.joined(separator: " "))
    }

    /// Reports a failing seed, the command that repeats it, and the last events before the failure.
    private func tell(_ failure: RunFailure, _ options: Simulator.Options) -> ExitCode {
        print(failure)
        guard !seeds.noShrink else { return .failure }
        let smallest = Simulator.shrink(failure, options)
        if smallest.leftOut.count > failure.leftOut.count {
            print(
                "of \(failure.faultCount) \(Self.faults) "
                    + "\(failure.faultCount - smallest.leftOut.count) are enough: \(smallest)")
        }
        if !seeds.verbose {
            var options = options
            options.leftOut = smallest.leftOut
            options.reportFrom = smallest.event > 200 ? smallest.event - 200 : 0
            options.report = { print($0) }
            print("the last events:")
            do throws(RunFailure) {
                _ = try Simulator.run(seed: failure.seed, options)
            } catch {
                print(error.message)
            }
        }
        let again = command(
            seed: "\(failure.seed)", profile: failure.profile,
            leftOut: FaultNumbers(numbers: smallest.leftOut))
        print("again: simulate " + again.joined(separator: " "))
        return .failure
    }

    /// The arguments that repeat a run.
    private func command(
        seed: String, profile: String?, leftOut: FaultNumbers = FaultNumbers()
    ) -> [String] {
        var words = arguments
        if let profile, !words.contains("--profile") {
            words.insert(contentsOf: ["--profile", profile], at: 1)
        }
        words.insert(contentsOf: ["--seed", seed], at: 1)
        if !leftOut.numbers.isEmpty { words += ["--leave-out", leftOut.text] }
        return words + ["--verbose"]
    }
}

/// The numbers of omitted faults, written as ranges.
struct FaultNumbers {
    var numbers: [Int] = []

    init() {}

    init(numbers: [Int]) { self.numbers = numbers }

    init(text: String) throws {
        for part in text.split(separator: ",") {
            let bounds = part.split(separator: "-").map { Int($0) }
            guard let first = bounds.first ?? nil, let last = bounds.last ?? nil, first >= 0,
                bounds.count <= 2, last >= first, last < 1_000_000
            else { throw ValidationError("no numbers of faults: \(part)") }
            numbers += Array(first...last)
        }
        numbers.sort()
    }

    var text: String {
        var parts: [String] = []
        var rest = numbers[...]
        while let first = rest.popFirst() {
            var last = first
            while rest.first == last + 1 { last = rest.removeFirst() }
            parts.append(first == last ? "\(first)" : "\(first)-\(last)")
        }
        return parts.joined(separator: ",")
    }
}
