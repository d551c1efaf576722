// SPDX-License-Identifier: Apache-2.0

import BrokerRuntime
import Foundation
import Logging
import Measuring
import PosixDisk

/// Measures three replicas in one process beside a group of one.
@main
struct ReplicationBenchmarks {
    private static let help = """
        usage: bench-replication [OPTION...]

        Measures three replicas in one process beside a group of one. They have the threads, files
        and syncs of three servers, on one disk, and send messages through memory.

        alone       batches of 64 KiB to a group of one, beside the bare log. It leaves out the
                    syncs of checkpoints, which a server runs on another thread.
        latency     one caller with records of 1 KiB, synced on a majority, beside fdatasync
        throughput  64 such callers
        bulk        16 callers with batches of 64 KiB
        groups      the CPU time of 1,000 idle Raft groups, and the time until all have a leader
                    after a node is disconnected

        --only NAME  run one measurement
        --rounds N   rounds that count (5)
        --dir DIR    where files are written: a disk, not a RAM disk (.build)
        """

    static func main() async throws {
        let arguments = Arguments(help: help)
        let root = arguments.directory("cordwood-bench-replication")
        let appends = AppendBenchmarks(root: root, rounds: arguments["--rounds", default: 5])
        let groups = GroupBenchmarks(root: root)
        try await arguments.run(
            in: root,
            [
                ("alone", { try await appends.alone() }),
                ("latency", { try await appends.latency() }),
                ("throughput", { try await appends.throughput() }),
                ("bulk", { try await appends.bulk() }),
                ("groups", { try await groups.thousand() }),
            ])
    }
}

/// A cluster in folders of its own, which are removed with it.
struct BenchmarkCluster {
    let cluster: LocalCluster
    private let path: String

    init(
        _ root: String, nodes: Int, groups: Int = 1, isSynced: Bool = true, quietTicks: Int? = 20
    ) async throws {
        path = root + "/" + UUID().uuidString
        var directories: [String] = []
        for node in 0..<nodes {
            directories.append(path + "/node-\(node)")
            try FileManager.default.createDirectory(
                atPath: directories[node], withIntermediateDirectories: true)
        }
        var settings = LocalCluster.Settings(directories: directories)
        settings.groupCount = groups
        settings.isSynced = isSynced
        settings.quietTicks = quietTicks
        var logger = Logger(label: "benchmark")
        logger.logLevel = .error
        cluster = try LocalCluster(settings, on: PosixFileSystem(), logger: logger)
        try await waitForLeaders()
    }

    func waitForLeaders() async throws {
        try await eventually("all groups have leaders") { cluster.leaderlessCount == 0 }
    }

    func leader() throws -> Partition {
        guard let node = cluster.leader() else { throw Unexpected("no leader") }
        return cluster.partition(node: node)
    }

    func close() async {
        await cluster.close()
        try? FileManager.default.removeItem(atPath: path)
    }
}
