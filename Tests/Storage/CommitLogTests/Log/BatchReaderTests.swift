// SPDX-License-Identifier: Apache-2.0

import Disk
import Records
import SimulatedDisk
import Testing

@testable import CommitLog

@Suite("A read of batches from one segment")
struct BatchReaderTests {
    @Test("reports a batch that ends beyond the segment, wherever that is cut")
    func cutBatch() throws {
        let harness = try ReplicaHarness()
        try harness.lead(3, 0..<2)
        let size = harness.log.snapshot.active.size
        try harness.append(2..<3)
        try harness.log.sync()
        harness.log.commit(upTo: harness.log.lastIndex)
        let snapshot = harness.log.snapshot
        let whole = snapshot.active
        for end in (size + 1)..<whole.size {
            let segment = Segment(
                directory: LogHarness.directory, fileSystem: harness.disk, store: whole.store,
                header: whole.header, size: end, maxTimestamp: .none)
            var reader = BatchReader(
                segment: segment, snapshot: snapshot, wanted: Offset(2), verifying: true,
                memory: BatchMemory.heap)
            let error = #expect(throws: LogError.self) {
                try reader.read(from: UInt64(StoreHeader.size), bytesMax: 1 << 20)
            }
            guard case .damaged(let damage)? = error else { throw try #require(error) }
            #expect(damage.offsets == 2..<3 && damage.position == size)
        }
    }
}
