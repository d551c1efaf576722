// SPDX-License-Identifier: Apache-2.0

import Faults
import Records
import SimulatedDisk
import Testing

@testable import PartitionRuntime

@Suite("Batches in flight behind a refused one", .timeLimit(.minutes(10)))
struct AppendPipelineTests {
    /// The verdicts on the schema of all records; the last one holds.
    private let verdicts = Collector<SchemaRule.Verdict>()
    private let pipeline = AppendPipeline { $0.code.isRetryable }

    private enum Outcome: Equatable {
        case stored(at: Offset)
        case early
        case failure(ErrorCode)
    }

    private func withPartition(
        on disk: SimulatedFileSystem = SimulatedFileSystem(), hasPeers: Bool = false,
        _ body: (Partition) async throws -> Void
    ) async throws {
        var hooks = ReplicaHooks()
        hooks.judgeSchema = { [verdicts] _, _, _, _ in verdicts.all.last ?? .registered }
        let server = try TestServer(disk, hasPeers: hasPeers, hooks: hooks)
        do {
            let settings = ["confluent.value.schema.validation": "true"]
            try await server.open("logs", partitionCount: 1, settings: settings)
            try await body(server.partition(0))
        } catch {
            await server.close()
            throw error
        }
        await server.close()
    }

    private func batch(_ sequence: Int32, of id: Int64 = 7) -> BatchBuffer {
        var builder = BatchBuilder()
        builder.append(Record(value: [0, 0, 0, 0, 1], timestamp: Timestamp(milliseconds: 1000)))
        let batch = builder.finish()
        BatchHeader.number(batch.mutableBytes, producerID: id, epoch: 0, baseSequence: sequence)
        return batch
    }

    private static func outcome(_ result: Result<Appended, Fault>) -> Outcome {
        switch result {
        case .success(let appended): .stored(at: appended.baseOffset)
        case .failure(let fault): fault == .earlyBatch ? .early : .failure(fault.code)
        }
    }

    private func send(_ sequence: Int32, to partition: Partition, in other: AppendPipeline? = nil)
        async -> Outcome
    {
        await withCheckedContinuation { continuation in
            partition.append(batch(sequence), inTerm: nil, in: other ?? pipeline) {
                continuation.resume(returning: Self.outcome($0))
            }
        }
    }

    private func refuse(_ sequence: Int32, at partition: Partition) async {
        verdicts.add(.undecided)
        #expect(await send(sequence, to: partition) == .failure(.unreachable))
        verdicts.add(.registered)
    }

    @Test("do not overtake a new producer's first batch")
    func newProducer() async throws {
        try await withPartition { partition in
            await refuse(0, at: partition)
            for sequence: Int32 in 1...4 { #expect(await send(sequence, to: partition) == .early) }
            for sequence: Int32 in 0...4 {
                #expect(await send(sequence, to: partition) == .stored(at: Offset(Int64(sequence))))
            }
        }
    }

    @Test("do not overtake a forgotten producer's oldest batch, however often that is refused")
    func forgottenProducer() async throws {
        try await withPartition { partition in
            for _ in 0..<3 {
                await refuse(7, at: partition)
                #expect(await send(8, to: partition) == .early)
                #expect(await send(9, to: partition) == .early)
            }
            #expect(await send(7, to: partition) == .stored(at: Offset(0)))
            #expect(await send(8, to: partition) == .stored(at: Offset(1)))
        }
    }

    @Test("cost a forgotten producer one attempt if the refusal was another one's")
    func unrelatedRefusal() async throws {
        try await withPartition { partition in
            pipeline.note(Fault(.notLeader, "another partition"))
            #expect(await send(7, to: partition) == .early)
            #expect(await send(7, to: partition) == .stored(at: Offset(0)))
        }
    }

    @Test("go on after a refusal that is final, or in another pipeline", arguments: [true, false])
    func unaffected(isFinal: Bool) async throws {
        try await withPartition { partition in
            verdicts.add(isFinal ? .foreign : .undecided)
            #expect(
                await send(0, to: partition) == .failure(isFinal ? .invalidBatch : .unreachable))
            verdicts.add(.registered)
            let other = isFinal ? nil : AppendPipeline { _ in true }
            #expect(await send(1, to: partition, in: other) == .stored(at: Offset(0)))
        }
    }

    @Test("learn of a gap only when it stays")
    func gap() async throws {
        try await withPartition { partition in
            #expect(await send(0, to: partition) == .stored(at: Offset(0)))
            await refuse(1, at: partition)
            #expect(await send(2, to: partition) == .early)
            #expect(await send(3, to: partition) == .early)
            #expect(await send(2, to: partition) == .failure(.outOfOrderSequence))
        }
    }

    /// Sends each batch on a new connection.
    private func send(apart sequences: [Int32], to partition: Partition) async -> [Outcome] {
        var outcomes: [Outcome] = []
        for sequence in sequences {
            outcomes.append(await send(sequence, to: partition, in: AppendPipeline { _ in true }))
        }
        return outcomes
    }

    @Test("do not overtake a first batch that another server has refused", arguments: [0, 7])
    func refusedElsewhere(first: Int32) async throws {
        try await withPartition(hasPeers: true) { partition in
            let outcomes = await send(
                apart: [first + 1, first + 2, first, first + 1], to: partition)
            #expect(outcomes == [.early, .early, .stored(at: Offset(0)), .stored(at: Offset(1))])
        }
    }

    @Test(
        "learn of a gap in a new term when it stays, or at once without peers",
        arguments: [true, false])
    func gapInNewTerm(hasPeers: Bool) async throws {
        let (disk, gap) = (SimulatedFileSystem(), Outcome.failure(.outOfOrderSequence))
        try await withPartition(on: disk, hasPeers: hasPeers) { partition in
            #expect(await send(apart: [0, 2], to: partition) == [.stored(at: Offset(0)), gap])
        }
        try await withPartition(on: disk, hasPeers: hasPeers) { partition in
            let first = hasPeers ? .early : gap
            #expect(await send(apart: [2, 3, 2], to: partition) == [first, first, gap])
        }
    }

    @Test("learn of no gap that an early batch has left")
    func behindEarlyBatch() async throws {
        try await withPartition(hasPeers: true) { partition in
            #expect(await send(1, to: partition) == .early)
            #expect(await send(0, to: partition) == .stored(at: Offset(0)))
            #expect(await send(2, to: partition) == .early)
            #expect(await send(1, to: partition) == .stored(at: Offset(1)))
        }
    }

    @Test("are judged anew in each term")
    func terms() {
        var table = EarlyBatches()
        let verdicts = [(1, 5), (1, 5), (1, 6), (2, 6)].map { (term: UInt64, sequence: Int32) in
            let batch = batch(sequence)
            return table.isEarly(
                BatchHeader(reading: batch.bytes), of: TestServer.group(0),
                term: Term(rawValue: term), in: nil)
        }
        #expect(verdicts == [true, false, false, true])
    }

    @Test("may follow a transaction's first batch while that waits for admission")
    func behindAdmission() {
        var table = EarlyBatches()
        let verdicts = (0...1).map { (sequence: Int32) in
            let batch = batch(sequence)
            var header = BatchHeader(reading: batch.bytes)
            header.attributes = header.attributes.with(isTransactional: true)
            return table.isEarly(header, of: TestServer.group(0), term: .zero, in: nil)
        }
        #expect(verdicts == [false, false])
    }

    private final class Receiver: AppendReceiver {
        let (outcomes, continuation) = AsyncStream<(Int, Outcome)>.makeStream()

        func complete(_ index: Int, with result: Result<Appended, Fault>) {
            continuation.yield((index, outcome(result)))
        }
    }

    /// Hands batches to the log thread together, after `beforeEnd`.
    private func send(together sequences: [Int32], to partition: Partition, beforeEnd: () -> Void)
        async -> [Outcome]
    {
        let receiver = Receiver()
        var group = AppendGroup(in: pipeline)
        for (index, sequence) in sequences.enumerated() {
            let checked = partition.checkBlocking(batch(sequence), as: nil)
            group.append(checked, to: partition, trace: nil, for: receiver, index: index)
        }
        beforeEnd()
        _ = consume group
        var outcomes: [(Int, Outcome)] = []
        for await outcome in receiver.outcomes.prefix(sequences.count) { outcomes.append(outcome) }
        return outcomes.sorted { $0.0 < $1.0 }.map(\.1)
    }

    @Test("are stored by the write that has the repeated first batch")
    func oneWrite() async throws {
        try await withPartition { partition in
            await refuse(0, at: partition)
            let outcomes = await send(together: [0, 1, 2], to: partition) {}
            #expect(outcomes == (0...2).map { .stored(at: Offset($0)) })
        }
    }

    @Test("do not pass for an attempt after a refusal that came while they were queued")
    func queuedBeforeRefusal() async throws {
        try await withPartition { partition in
            await refuse(7, at: partition)
            let outcomes = await send(together: [8, 9], to: partition) {
                pipeline.note(Fault(.overloaded, "the repeated first batch"))
            }
            #expect(outcomes == [.early, .early])
            #expect(await send(8, to: partition) == .early)
        }
    }

    @Test("stay refused if a full table forgets them, which it does not with all")
    func fullTable() async throws {
        try await withPartition { partition in
            await refuse(0, at: partition)
            let round = try #require(pipeline.round)
            var table = EarlyBatches()
            func isEarly(_ id: Int) -> Bool {
                let batch = batch(5, of: Int64(id))
                return table.isEarly(
                    BatchHeader(reading: batch.bytes), of: partition.group, term: .zero, in: round)
            }
            #expect((0..<EarlyBatches.countMax).allSatisfy(isEarly))
            #expect(isEarly(EarlyBatches.countMax))
            let full = table
            let forgotten = (0..<100).count { id in
                table = full
                return isEarly(id)
            }
            #expect((1..<100).contains(forgotten))
        }
    }
}
