// SPDX-License-Identifier: Apache-2.0

import CommitLog
import Faults
import HostCore
import PartitionRuntime
import Records
import SimulatedDisk
import Testing

@Suite("What a partition is asked", .timeLimit(.minutes(10)))
struct PartitionQueriesTests {
    @Test("the highest timestamp, the term of an offset and the end of a term come from the log")
    func queries() async throws {
        let disk = SimulatedFileSystem()
        var server = try TestServer(disk)
        try await server.open("logs", partitionCount: 1)
        var partition = try server.partition(0)
        #expect(try await partition.recordWithMaxTimestamp() == nil)
        let first = partition.term
        _ = try await partition.append(Samples.batch(5..<9))
        await server.close()

        server = try TestServer(disk)
        try await server.open("logs", partitionCount: 1)
        partition = try server.partition(0)
        let second = try await partition.append(Samples.batch(0..<2)).term
        let highest = try #require(try await partition.recordWithMaxTimestamp())
        #expect(highest.offset == Offset(3))
        #expect(highest.timestamp == Timestamp(milliseconds: 1008))
        #expect(try await partition.term(at: Offset(3)) == first)
        #expect(try await partition.term(at: Offset(4)) == second)
        #expect(try await partition.term(at: Offset(6)) == nil)
        let end = try await partition.endOffset(ofTerm: first)
        #expect(end.term == first && end.offset == Offset(4))
        let last = try await partition.endOffset(ofTerm: second)
        #expect(last.term == second && last.offset == Offset(6))
        await server.close()
    }

    @Test("a topic that is gone is not asked")
    func gone() async throws {
        let server = try TestServer(SimulatedFileSystem())
        try await server.open("logs", partitionCount: 1)
        let partition = try server.partition(0)
        server.manager.perform(
            .release([partition.group], because: Fault(.topicNotFound, "the topic was deleted")))
        try await server.manager.request(.flush)
        await #expect(throws: Fault.self) { try await partition.term(at: .zero) }
        await #expect(throws: Fault.self) { try await partition.recordWithMaxTimestamp() }
        await server.close()
    }
}
