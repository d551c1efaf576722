// SPDX-License-Identifier: Apache-2.0

import Records
import SimulatedDisk
import Testing

@testable import CommitLog

@Suite("Background work in steps")
struct PacingTests {
    /// Has tiny steps, and refuses each compressed batch at the first attempt.
    private final class TinySteps: Pacing {
        let stepSize = 100
        private(set) var stepCount = 0
        private(set) var refusalCount = 0

        func step<Value, Failure>(_ operation: () throws(Failure) -> Value) throws(Failure) -> Value
        {
            stepCount += 1
            return try operation()
        }

        func openBatch<Value>(_ work: (Int) throws(BatchError) -> Value) throws(BatchError) -> Value
        {
            do throws(BatchError) {
                return try work(1)
            } catch {
                refusalCount += 1
                return try work(1 << 20)
            }
        }
    }

    private let pacing = TinySteps()

    /// Runs a pass with the pacing to its end.
    private func clean(_ harness: CompactionHarness) throws -> CleaningPass {
        try harness.seal()
        let pass = try #require(harness.begin())
        repeat { try pass.step(pacing: pacing) } while try harness.log.advance(pass) != .finished
        return pass
    }

    @Test("compaction never leaves more than one step of its output unsynced")
    func compactionSyncs() throws {
        let harness = try CompactionHarness()
        for number in 0..<40 { try harness.append(["k\(number % 30)=v\(number)"]) }
        harness.disk.traceLast(10_000)
        _ = try clean(harness)
        #expect(try harness.records() == harness.latest)
        let syncs = harness.disk.trace.filter { $0.hasPrefix("sync ") && $0.contains("/clean.new") }
        let outputSize = Int(harness.log.closed.reduce(0) { $0 + $1.size })
        let headerSize = harness.log.closed.count * StoreHeader.size
        #expect(syncs.count >= (outputSize - headerSize) / pacing.stepSize)
    }

    @Test("compaction has the same result if each batch is opened twice")
    func largeBatches() throws {
        let harness = try CompactionHarness()
        try harness.fill(40, codec: .gzip)
        _ = try clean(harness)
        #expect(try harness.records() == harness.latest)
        #expect(pacing.refusalCount == 80)
    }

    @Test("a finished pass holds none of the stores that it has replaced")
    func replacedStores() throws {
        let harness = try CompactionHarness()
        try harness.fill(40)
        #expect(try clean(harness).plan.inputs.isEmpty)
    }

    @Test("a scrub reads in steps, and finds the same")
    func scrub() throws {
        let harness = try CompactionHarness()
        try harness.fill(40)
        #expect(harness.disk.flipBit(try harness.stores()[1], at: 500))
        let snapshot = harness.log.snapshot
        let found = try snapshot.scrubAll(from: nil, bytesMax: .max, pacing: pacing)
        #expect(found.damages.count == 1)
        #expect(try found == snapshot.scrubAll(from: nil, bytesMax: .max))
        #expect(pacing.stepCount >= 40)
    }
}
