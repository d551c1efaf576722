// SPDX-License-Identifier: Apache-2.0

import CommitLog
import PartitionRuntime
import Records
import Synchronization
import Testing

/// Numbered records.
enum Samples {
    static func record(_ number: Int, size: Int = 0) -> Record {
        let text = Array("value \(number)".utf8)
        return Record(
            value: text + [UInt8](repeating: 0x20, count: max(0, size - text.count)),
            timestamp: Timestamp(milliseconds: 1000 + Int64(number)))
    }

    static func batch(_ numbers: Range<Int>, size: Int = 0) -> BatchBuffer {
        var builder = BatchBuilder()
        for number in numbers { builder.append(record(number, size: size)) }
        return builder.finish()
    }

    /// Reads the numbers of all records from an offset on.
    static func numbers(_ partition: Partition, from start: Int64 = 0) async throws -> [Int] {
        var numbers: [Int] = []
        var offset = Offset(start)
        while offset < partition.highWatermark {
            let batches = try await partition.read(from: offset, bytesMax: 1 << 16)
            guard !batches.isEmpty else { break }
            try batches.forEachBatch { bytes in
                for record in try RecordBatch.decode(bytes) where record.offset >= offset {
                    let words = String(decoding: record.value ?? [], as: UTF8.self)
                        .split(separator: " ")
                    numbers.append(try #require(Int(words[1])))
                }
            }
            offset = batches.nextOffset
        }
        return numbers
    }
}

/// A clock that the test moves.
final class TestClock: Sendable {
    private let now = Mutex<Int64>(1_700_000_000_000)

    var clock: BrokerClock {
        BrokerClock(
            wall: { Timestamp(milliseconds: self.now.withLock { $0 }) },
            monotonic: { self.now.withLock { $0 } })
    }

    func advance(milliseconds: Int64) { now.withLock { $0 += milliseconds } }
}
