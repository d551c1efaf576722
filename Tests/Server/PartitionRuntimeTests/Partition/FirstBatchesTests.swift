// SPDX-License-Identifier: Apache-2.0

import Faults
import PartitionRuntime
import Records
import SimulatedDisk
import Testing

@Suite("A producer whose first batch names an undecided schema", .timeLimit(.minutes(10)))
struct FirstBatchesTests {
    /// The verdicts on the schema; the last one holds.
    private let verdicts = Collector<SchemaRule.Verdict>()
    private let clock = TestClock()

    /// Runs a test after the first batch of producer 7 was refused and its schema became known.
    private func afterRefusal(
        of sequence: Int32 = 0, _ body: (Partition) async throws -> Void
    ) async throws {
        var hooks = ReplicaHooks()
        hooks.judgeSchema = { [verdicts] _, _, _, _ in verdicts.all.last ?? .undecided }
        let server = try TestServer(SimulatedFileSystem(), clock: clock.clock, hooks: hooks)
        do {
            let settings = ["confluent.value.schema.validation": "true"]
            try await server.open("logs", partitionCount: 1, settings: settings)
            let partition = try server.partition(0)
            #expect(await send(sequence, to: partition) == .failure(.unreachable))
            verdicts.add(.registered)
            try await body(partition)
        } catch {
            await server.close()
            throw error
        }
        await server.close()
    }

    private enum Outcome: Equatable {
        case stored(at: Offset)
        case failure(ErrorCode)
    }

    private func send(_ sequence: Int32, as id: Int64 = 7, to partition: Partition) async -> Outcome
    {
        var builder = BatchBuilder()
        builder.append(Record(value: [0, 0, 0, 0, 1], timestamp: Timestamp(milliseconds: 1000)))
        let batch = builder.finish()
        BatchHeader.number(batch.mutableBytes, producerID: id, epoch: 0, baseSequence: sequence)
        do {
            return .stored(at: try await partition.append(batch).baseOffset)
        } catch {
            return .failure(error.code)
        }
    }

    @Test("keeps its order, and holds up no other producer", arguments: [0, 7])
    func order(first: Int32) async throws {
        try await afterRefusal(of: first) { partition in
            #expect(await send(first + 1, to: partition) == .failure(.unreachable))
            #expect(await send(5, as: 8, to: partition) == .stored(at: Offset(0)))
            #expect(await send(first, to: partition) == .stored(at: Offset(1)))
            #expect(await send(first + 1, to: partition) == .stored(at: Offset(2)))
        }
    }

    @Test("goes on once that batch is refused for good")
    func finalRefusal() async throws {
        try await afterRefusal { partition in
            verdicts.add(.foreign)
            #expect(await send(0, to: partition) == .failure(.invalidBatch))
            verdicts.add(.registered)
            #expect(await send(1, to: partition) == .stored(at: Offset(0)))
        }
    }

    @Test("goes on after 10 s if that batch does not return")
    func expiry() async throws {
        try await afterRefusal { partition in
            clock.advance(milliseconds: 9999)
            #expect(await send(1, to: partition) == .failure(.unreachable))
            clock.advance(milliseconds: 1)
            #expect(await send(1, to: partition) == .stored(at: Offset(0)))
        }
    }
}
