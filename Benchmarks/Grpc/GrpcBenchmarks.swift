// SPDX-License-Identifier: Apache-2.0

import CordwoodTesting
import Foundation
import Measuring

/// Measures a node's gRPC calls against a server that answers the same messages and does nothing.
@main
struct GrpcBenchmarks {
    private static let help = """
        usage: bench-grpc [OPTION...]

        Measures a server's start and idle memory, and its gRPC calls beside a server that only
        echoes the same messages. The loads are unary calls of 64 callers, log.v1's ProduceStream,
        and the batch stream with records and with encoded batches. Each ratio is that of the
        medians of the rounds, after one that is not counted. The two servers take turns, and are
        separate processes on the client's machine.

        --only TEXT  run the loads whose printed name contains TEXT
        --rounds N   rounds that count (5)
        --scale X    factor for the loads (1)
        --dir DIR    where files are written: a disk with 4 GiB free, not a RAM disk (.build)
        """

    static func main() async throws {
        let arguments = Arguments(help: help)
        if arguments.all.first == "serve-echo" {
            return try await Task.detached { try await Servers.echo() }.value
        }
        if arguments.all.first == "serve-log", arguments.all.count == 2 {
            let directory = arguments.all[1]
            return try await Task.detached { try await Servers.log(directory: directory) }.value
        }
        let passes = try await measure(
            rounds: arguments["--rounds", default: 5],
            scale: arguments["--scale"].flatMap { Double($0) } ?? 1,
            root: arguments.directory("cordwood-bench-grpc"), only: arguments["--only"])
        // Only now, when the servers were stopped.
        if !passes { exit(1) }
    }

    private static func measure(
        rounds: Int, scale: Double, root: String, only: String?
    ) async throws -> Bool {
        try? FileManager.default.removeItem(atPath: root)
        defer { try? FileManager.default.removeItem(atPath: root) }
        try warmMemory(root)
        let echo = try Servers.Child(["serve-echo"])
        defer { echo.stop() }
        let start = Date()
        let log = try Servers.Child(["serve-log", root])
        let ready = Date().timeIntervalSince(start) * 1000
        defer { log.stop() }
        var hasMissed = false
        func report(
            _ name: String, _ value: Double, _ unit: String, _ bound: Outcome.Bound,
            _ detail: String = ""
        ) {
            let outcome = Outcome(
                name: name, value: value, unit: unit, bound: bound, detail: detail)
            print(outcome.line)
            if !outcome.passes { hasMissed = true }
        }
        report(
            "ready after start", ready, "ms", .atMost(100), "the process started, its log made")
        try await Task.sleep(for: .seconds(2))
        report("memory of an idle server", log.residentMegabytes, "MiB", .atMost(40), "resident")
        report("test server ready", try await testServerStart(rounds: rounds), "ms", .atMost(50))
        let loads: [(name: String, count: Int, run: @Sendable (Load, Int) async throws -> Double)] =
            [
                ("unary single records, 64 callers", 20_000, { try await $0.unary($1) }),
                ("book's ProduceStream", 200_000, { try await $0.bookStream($1) }),
                (
                    "batch stream, 100 records a message", 2_000_000,
                    { try await $0.batchStream($1, encoded: false) }
                ),
                (
                    "batch stream, encoded batches", 4_000_000,
                    { try await $0.batchStream($1, encoded: true) }
                ),
            ]
        for load in loads where only.map(load.name.contains) ?? true {
            var plain: [Double] = []
            var ours: [Double] = []
            let count = max(400, Int(Double(load.count) * scale) / 400 * 400)
            for round in 0...rounds {
                let first = try await load.run(Load(port: echo.port), count)
                let second = try await load.run(Load(port: log.port), count)
                guard round > 0 else { continue }
                plain.append(first)
                ours.append(second)
            }
            let (yardstick, rate) = (Measure.median(plain), Measure.median(ours))
            report(
                load.name, rate / yardstick, "of an echo", .atLeast(0.70),
                "\(Int(rate)) against \(Int(yardstick)) records/s")
            if load.name.hasPrefix("batch stream") {
                report("  records on one connection", rate, "records/s", .atLeast(500_000))
            }
        }
        return !hasMissed
    }

    /// The median time in milliseconds until `withCordwood` calls its closure.
    private static func testServerStart(rounds: Int) async throws -> Double {
        var times: [Double] = []
        for _ in 0...rounds {
            let start = ContinuousClock.now
            times.append(try await withCordwood { _ in (.now - start) / .milliseconds(1) })
        }
        return Measure.median(Array(times.dropFirst()))
    }

    /// Has the machine use as much page cache as the rounds will.
    ///
    /// A virtual machine pays its host some 10 µs for each page that it has not used for a while;
    /// the yardstick writes nothing and would not pay that.
    private static func warmMemory(_ root: String) throws {
        try FileManager.default.createDirectory(
            atPath: root, withIntermediateDirectories: true)
        let path = root + "/warm"
        guard FileManager.default.createFile(atPath: path, contents: nil),
            let file = FileHandle(forWritingAtPath: path)
        else { return }
        let block = Data(repeating: 0x61, count: 1 << 20)
        for _ in 0..<4096 { try file.write(contentsOf: block) }
        try file.close()
        try FileManager.default.removeItem(atPath: path)
    }
}
