// SPDX-License-Identifier: Apache-2.0

import DequeModule
import Faults
import Records
import SimulatedDisk
import Synchronization
import Testing
import Threading

@testable import PartitionRuntime

@Suite("The appends of one request")
struct AppendGroupTests {
    private final class Receiver: AppendReceiver {
        let refusals = Mutex<[Int: ErrorCode]>([:])

        func complete(_ index: Int, with outcome: Result<Appended, Fault>) {
            guard case .failure(let fault) = outcome else { return }
            refusals.withLock { $0[index] = fault.code }
        }
    }

    private func partitions(_ numbers: Range<Int>, of shard: LogShard) -> [Partition] {
        numbers.map {
            Partition(
                topic: "logs", group: TestServer.group($0), shard: shard, batchSizeMax: 1 << 20)
        }
    }

    /// The numbers of the partitions in each command that waits for a shard's thread.
    private func commands(of shard: LogShard) -> [[Int]] {
        shard.queue.takeAll(waiting: 0).map { command in
            guard case .ready(let partitions) = command else { return [] }
            return partitions.map(\.number)
        }
    }

    private func append(
        to partitions: [Partition], size: Int = 0, for receiver: Receiver = Receiver(),
        beforeEnd: () -> Void = {}
    ) {
        var group = AppendGroup()
        for (index, partition) in partitions.enumerated() {
            let checked = partition.checkBlocking(Samples.batch(0..<1, size: size), as: nil)
            group.append(checked, to: partition, trace: nil, for: receiver, index: index)
        }
        beforeEnd()
        _ = consume group
    }

    @Test("reach each shard in one command, and name a partition once")
    func oneCommand() throws {
        try TestServer.withShard(on: SimulatedFileSystem()) { first in
            try TestServer.withShard(on: SimulatedFileSystem()) { second in
                let (own, other) = (partitions(0..<2, of: first), partitions(2..<3, of: second))
                append(to: [own[0], other[0], own[1], own[0]]) {
                    #expect(commands(of: first) == [] && commands(of: second) == [])
                }
                #expect(commands(of: first) == [[0, 1]])
                #expect(commands(of: second) == [[2]])
            }
        }
    }

    @Test("reach the shard in parts if they are large")
    func large() throws {
        try TestServer.withShard(on: SimulatedFileSystem()) { shard in
            append(to: partitions(0..<5, of: shard), size: 150_000)
            #expect(commands(of: shard) == [[0, 1], [2, 3], [4]])
        }
    }

    @Test("get a refusal at its place, and the others go on")
    func refusal() throws {
        try TestServer.withShard(on: SimulatedFileSystem()) { shard in
            let (all, receiver) = (partitions(0..<3, of: shard), Receiver())
            all[1].refuseAppends(.stopping)
            append(to: all, for: receiver)
            #expect(receiver.refusals.withLock { $0 } == [1: .shuttingDown])
            #expect(commands(of: shard) == [[0, 2]])
        }
    }
}
