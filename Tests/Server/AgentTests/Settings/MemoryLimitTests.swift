// SPDX-License-Identifier: Apache-2.0

import BrokerRuntime
import ClusterCore
import Testing

@testable import Agent

@Suite("The memory limit")
struct MemoryLimitTests {
    private static let gibibyte = 1 << 30

    @Test(
        "defaults to the lowest limit of the cgroup and its ancestors, or a quarter of the machine",
        arguments: [
            ("0::/a/b", ["a/b/memory.max": "max\n", "a/memory.max": "\(gibibyte)\n"], 1),
            ("0::/", ["memory.max": "\(2 * gibibyte)\n"], 2),
            (
                "5:cpu:/x\n4:memory:/docker/1", ["memory/memory.limit_in_bytes": "\(3 * gibibyte)"],
                3
            ),
            ("4:memory:/", ["memory/memory.limit_in_bytes": "9223372036854771712\n"], 4),
            ("", [:], 4),
        ])
    func machine(cgroups: String, files: [String: String], gibibytes: Int) {
        let machine = MachineMemory(physical: 16 * Self.gibibyte) { path in
            path == "/proc/self/cgroup"
                ? cgroups : files[String(path.dropFirst("/sys/fs/cgroup/".count))]
        }
        #expect(machine.limit == gibibytes * Self.gibibyte)
    }

    @Test("sizes the budgets that are not set", arguments: ["64MiB", "256MiB", "2GiB", "1TiB"])
    func defaults(limit: String) throws {
        let loader = SettingsLoader(flags: ["memory.limit": limit, "memory.groups": "auto"])
        let settings = try loader.load().settings
        #expect(loader.warnings().isEmpty)
        #expect(settings.memory.groupBytes >> 20 == (settings.memory.limit / 10) >> 20)
        #expect(settings.kafka.totalBytes == min(settings.memory.limit / 8, 512 << 20))
        #expect(settings.kafka.requestBytes == min(settings.memory.limit / 4, 100 << 20))
        #expect(settings.limits.connections == min(settings.memory.limit >> 17, 10_000))
    }

    @Test("has room for partitions", arguments: [("64MiB", 3000), ("1GiB", 50_000)])
    func partitions(limit: String, count: Int) throws {
        let settings = try SettingsLoader(flags: ["memory.limit": limit]).load().settings
        let bytes = try #require(settings.memory.partitionBytes)
        let memory = PartitionMemory(
            topicCount: count / 100, partitionCount: count, replicaCount: count)
        #expect(memory.size <= bytes)
        #expect(bytes < settings.memory.limit)
    }

    @Test("has room for a number of transactional ids that is set")
    func transactionalIDs() throws {
        let flags = ["memory.limit": "256MiB", "kafka.transactions.ids": "65536"]
        let settings = try SettingsLoader(flags: flags).load().settings
        #expect(settings.memory.transactionBytes >= 64 << 20)
    }

    @Test("leaves a budget that is set, and warns if the sum does not fit")
    func explicit() throws {
        var loader = SettingsLoader(flags: ["kafka.limits.total": "512MiB"])
        loader.availableMemory = 256 << 20
        let values = try loader.load().entries.filter {
            ["kafka.limits.total", "memory.limit", "memory.responses"].contains($0.key)
        }
        #expect(values.map(\.value) == ["512MiB", "256MiB", "42MiB"])
        #expect(loader.warnings().first?.contains("memory.limit (256MiB)") == true)
    }
}
