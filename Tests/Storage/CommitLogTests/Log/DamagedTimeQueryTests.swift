// SPDX-License-Identifier: Apache-2.0

import Records
import SimulatedDisk
import Testing

@testable import CommitLog

@Suite("A query by time that meets damage")
struct DamagedTimeQueryTests {
    private let harness: ReplicaHarness
    /// The position of offset 1, which follows a head and has the highest timestamp.
    private let position: Int
    private let highest = Timestamp(milliseconds: 3_000_000)

    init() throws {
        harness = try .leading()
        try harness.append(0..<1)
        try harness.log.roll(now: ReplicaHarness.now)
        position = Int(harness.log.active.size)
        try harness.append(3_000_000..<3_000_001)
        harness.log.put("a", in: TransactionIdentity(7))
        harness.log.end(TransactionIdentity(7), .commit)
        harness.log.commitAll()
    }

    private func withHighest() throws -> Offset? {
        try harness.log.snapshot.recordWithMaxTimestamp(inflatedSizeMax: 1 << 20)?.offset
    }

    private func firstAtHighest() throws -> Offset? {
        try harness.log.snapshot.firstRecord(atOrAfter: highest, inflatedSizeMax: 1 << 20)?.offset
    }

    @Test(
        "fails instead of passing over a damaged frame header or control flag",
        arguments: [0, FrameHeader.size + 22])
    func damagedBatch(byte: Int) {
        harness.disk.flipBit(LogHarness.store(1), at: position + byte, bit: 5)
        #expect(throws: LogError.self) { try withHighest() }
        #expect(throws: LogError.self) { try firstAtHighest() }
    }

    @Test("fails if the damage reaches the segment's end")
    func damagedEnd() {
        harness.disk.mutate(LogHarness.store(1)) {
            $0.replaceSubrange(position..., with: repeatElement(0, count: $0.count - position))
        }
        #expect(throws: LogError.self) { try withHighest() }
        #expect(throws: LogError.self) { try firstAtHighest() }
    }

    @Test("fails if a start could not index the damaged record")
    func unindexed() throws {
        try harness.log.sync()
        try harness.append(1..<2)
        try harness.log.sync()
        let end = harness.log.lastIndex
        try harness.stopWithoutCheckpoint()
        harness.disk.flipBit(LogHarness.store(1), at: position)
        let snapshot = try harness.reopened(committedHint: end).log.snapshot
        try #require(snapshot.damages.map(\.offsets) == [1..<2])
        #expect(throws: LogError.self) {
            try snapshot.recordWithMaxTimestamp(inflatedSizeMax: 1 << 20)
        }
        #expect(throws: LogError.self) {
            try snapshot.firstRecord(atOrAfter: highest, inflatedSizeMax: 1 << 20)
        }
        #expect(try snapshot.firstRecord(atOrAfter: .none, inflatedSizeMax: 1 << 20)?.offset == 0)
    }

    @Test("is answered beside damaged records that were indexed before")
    func lateDamage() throws {
        try harness.log.sync()
        let size = Int(try #require(harness.log.closed.first).size)
        harness.disk.flipBit(LogHarness.store(0), at: size - 1)
        let check = try #require(harness.log.check(ofStore: LogHarness.store(0)))
        _ = try harness.log.apply(check.run())
        try #require(harness.log.snapshot.damages.map(\.offsets) == [0..<1])
        #expect(try withHighest() == Offset(1))
        #expect(try firstAtHighest() == Offset(1))
    }

    @Test("passes over damaged bytes without records")
    func damagedHead() throws {
        harness.disk.flipBit(LogHarness.store(1), at: StoreHeader.size)
        harness.log.active.builder = IndexBuilder(baseOffset: Offset(1), baseIndex: LogIndex(3))
        harness.log.active.builder.restore(maxTimestamp: highest)
        #expect(try withHighest() == Offset(1))
        #expect(try firstAtHighest() == Offset(1))
    }
}
