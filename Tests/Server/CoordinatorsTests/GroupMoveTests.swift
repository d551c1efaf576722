// SPDX-License-Identifier: Apache-2.0

import Disk
import Faults
import GroupCore
import HostCore
import SimulatedDisk
import Testing

@testable import Coordinators

@Suite("The move of a standalone server's groups", .timeLimit(.minutes(10)))
struct GroupMoveTests {
    private let groups = (0..<24).map { "group-\($0)" }

    private func diskWithGroups(seed: UInt64 = 1) async throws -> SimulatedFileSystem {
        let disk = try TestServer.disk(seed: seed)
        let alone = try await TestServer(disk)
        for (number, group) in groups.enumerated() {
            #expect(await alone.commit(Int64(number), of: group) == nil)
        }
        await alone.close()
        return disk
    }

    /// Completes the move, checks that it has lost nothing, and closes the server.
    private func finish(_ server: TestServer, on disk: SimulatedFileSystem) async throws {
        try await server.groups.moveFacts(to: server.partitions)
        try await server.waitForCoordinators()
        for (number, group) in groups.enumerated() {
            #expect(await server.committed(of: group) == Int64(number))
        }
        await server.close()
        #expect(try disk.list("/data").allSatisfy { !$0.hasPrefix("groups") })
    }

    @Test("divides them among the partitions of a topic by their names, for ever")
    func partitions() {
        let names = ["", "readers", "group-0", "größe", "billing-eu"]
        #expect(names.map(GroupsTopic.partition(of:)) == [0, 7, 1, 7, 1])
        #expect(Set(groups.map(GroupsTopic.partition(of:))).count == 8)
    }

    @Test("ends before any group is served, and may be repeated after a failure")
    func repeating() async throws {
        let disk = try await diskWithGroups()
        let server = try await TestServer(disk, layout: .topic)
        var faults = FaultPlan()
        faults.names = .always
        faults.pathPart = "groups"
        disk.faults = faults
        await #expect(throws: Fault.self) {
            try await server.groups.moveFacts(to: server.partitions)
        }
        disk.faults = FaultPlan()
        #expect(await server.commit(99, of: groups[0]) == .notCoordinator)
        try await finish(server, on: disk)
    }

    @Test("loses no offset wherever the machine stops")
    func crashPoints() async throws {
        var stops = 0
        for call in stride(from: 1, through: 1000, by: 3) {
            let disk = try await diskWithGroups(seed: UInt64(call))
            let server = try await TestServer(disk, layout: .topic)
            disk.crashAfter(calls: call)
            do throws(Fault) {
                try await server.groups.moveFacts(to: server.partitions)
            } catch {
                #expect(disk.isStopped, "\(error)")
            }
            let wasStopped = disk.isStopped
            await server.powerCut(disk)
            try await finish(try await TestServer(disk, layout: .topic), on: disk)
            guard wasStopped else { break }
            stops += 1
        }
        #expect(stops > 5)
    }
}
