// SPDX-License-Identifier: Apache-2.0

import Testing

@testable import MirrorCore

@Suite("The state machine that copies a partition")
struct PartitionCopierTests {
    private typealias Input = CopierFixture.Input

    // The inputs that lead to each state, for a log that ends at offset 10.
    private var located: [Input] { [.resume, .step(end: 10)] }
    private var checking: [Input] { located + [.beginCheck] }
    private var fetchable: [Input] { checking + [.endCheck(sourceStart: 0)] }
    private var queued: [Input] {
        fetchable + [.fetch([TestBatch(base: 10), TestBatch(base: 12)])]
    }
    /// An append that the local log refuses completely.
    private var refused: Input { .step(end: 10, taken: 0) }

    private func after(_ first: [Input], _ more: Input...) -> CopierFixture {
        CopierFixture(first + more)
    }

    // MARK: States

    @Test("when mirroring resumes, it first reads the local log's offsets")
    func resume() {
        #expect(after([.resume]).state == "readingPosition")
    }

    @Test("once the local log's offsets are known, mirroring looks for the source's leader")
    func position() {
        #expect(after(located).state == "findingLeader")
    }

    @Test("mirroring does not begin while the local log cannot accept mirrored records")
    func obstacle() {
        #expect(after([.resume, .step(end: 10, obstacle: "sealed")]).state == "readingPosition")
    }

    @Test("if the local log matches the source's history, fetching begins at the local log's end")
    func checked() {
        #expect(after(fetchable).state == "fetchable at 10")
    }

    @Test("mirroring stops if the local log has diverged from the source's log")
    func diverged() {
        #expect(after(checking, .diverge).state == "stopping at 10, diverged")
    }

    @Test("fetching begins at the source's log start offset if the local log ends before it")
    func sourceStart() {
        #expect(after(checking, .endCheck(sourceStart: 20), .beginFetch).state == "fetching at 20")
    }

    @Test("after a fetch that returns nothing, the mirror can fetch from the same offset again")
    func emptyFetch() {
        #expect(after(fetchable, .beginFetch, .endFetch).state == "fetchable at 10")
    }

    @Test("the fetch offset advances past fetched batches before they are appended")
    func fetched() {
        #expect(after(queued).state == "fetchable at 14")
    }

    @Test("after an invalid fetched batch, mirroring restarts from the local log's end")
    func invalid() {
        #expect(
            after(fetchable, .fetch([TestBatch(base: 10, magic: 1)])).state == "readingPosition")
    }

    @Test("mirroring stops as diverged if the local log ends in the middle of a fetched batch")
    func straddling() {
        #expect(after(fetchable, .fetch([TestBatch(base: 9)])).state == "stopping at 10, diverged")
    }

    @Test("mirroring of a compacted topic stops if the source has deleted uncopied records")
    func overtaken() {
        #expect(
            after(checking, .endCheck(sourceStart: 20), .fetch([TestBatch(base: 20)])).state
                == "stopping at 10, overtaken")
    }

    @Test("a mirror continues past compacted offsets if its lag is within delete.retention.ms")
    func freshGap() {
        #expect(
            after(fetchable, .wait(milliseconds: 60_000), .fetch([TestBatch(base: 12)])).state
                == "fetchable at 14")
    }

    @Test("a mirror stops at compacted offsets if its lag exceeds delete.retention.ms")
    func staleGap() {
        #expect(
            after(fetchable, .wait(milliseconds: 60_001), .fetch([TestBatch(base: 12)])).state
                == "stopping at 10, stale")
    }

    @Test(
        "an out-of-range fetch counts as divergence if the mirror has no leader epochs to compare")
    func outOfRange() {
        #expect(
            after(fetchable, .outOfRange, .step(end: 10), .beginCheck, .endCheck(sourceStart: 0))
                .state == "stopping at 10, diverged")
    }

    @Test("if the local log drops an outdated append, mirroring restarts from the log's end")
    func dropped() {
        #expect(after(queued, .step(end: 10, taken: nil)).state == "readingPosition")
    }

    @Test("if the local replica loses leadership during an append, mirroring restarts")
    func deposed() {
        #expect(after(queued, .loseLeadership).state == "readingPosition")
    }

    @Test("mirroring continues if the local log refuses appends for at most one second")
    func blocked() {
        #expect(
            after(queued, refused, .wait(milliseconds: 1000), refused).state == "fetchable at 14")
    }

    @Test("mirroring restarts if the local log refuses appends for more than one second")
    func blockedTooLong() {
        #expect(
            after(queued, refused, .wait(milliseconds: 1001), refused).state == "readingPosition")
    }

    @Test("a failure does not restart the mirroring of a paused partition")
    func pausedFailure() {
        #expect(after(fetchable, .pause, .fail).state == "inactive")
    }

    // MARK: Writes

    @Test("while a partition's mirroring is inactive, the local log's offsets are read only once")
    func inactiveRead() {
        #expect(after([]).nextWrite() == "read position")
        #expect(after([.step(end: 10)]).nextWrite() == "none")
    }

    @Test("all fetched batches in the queue are written to the local log in one append")
    func append() {
        #expect(after(queued).nextWrite() == "append 10..<12 12..<14")
    }

    @Test("if the local log accepts only some fetched batches, the rest are appended again")
    func partialAppend() {
        #expect(after(queued, .step(end: 12, taken: 1)).nextWrite() == "append 12..<14")
    }

    @Test("once the local log has accepted all fetched batches, nothing more is written")
    func completeAppend() {
        #expect(after(queued, .step(end: 14, taken: 2)).nextWrite() == "none")
    }

    @Test(
        "an empty local log skips to the source's log start offset before the first mirrored batch")
    func padding() {
        #expect(
            after(
                [.resume, .step(end: 0), .beginCheck, .endCheck(sourceStart: 20)],
                .fetch([TestBatch(base: 20)])
            ).nextWrite() == "append padding to 20 20..<22")
    }

    @Test("a higher log start offset at the source is passed to the local log even with no batches")
    func newStart() {
        #expect(after(fetchable, .fetch([], sourceStart: 4)).nextWrite() == "append")
    }

    @Test("a mirroring failure discards the fetched batches that were not yet appended")
    func failureDropsQueue() {
        #expect(
            after(queued, .fail, .step(end: 10), .beginCheck, .endCheck(sourceStart: 0)).nextWrite()
                == "none")
    }

    @Test("a diverged partition is not recorded as stopped while copied records are uncommitted")
    func uncommittedStop() {
        #expect(
            after([.resume, .step(end: 10, committed: 8), .diverge]).nextWrite() == "read position")
    }

    @Test("a diverged partition is recorded as stopped once all its copied records are committed")
    func committedStop() {
        #expect(
            after([.resume, .step(end: 10, committed: 8), .diverge, .step(end: 10)]).nextWrite()
                == "propose diverged at 10")
    }

    @Test("mirroring restarts after a failure, even if an in-flight append succeeds afterwards")
    func lateAppend() {
        let fixture = after(queued)
        _ = fixture.nextWrite()
        fixture.apply([.fail])
        fixture.copier.endLogRequest(with: fixture.position(end: 14, taken: 2), at: 0)
        #expect(fixture.state == "readingPosition")
    }

    // MARK: Failures

    @Test("the backoff after repeated mirroring failures doubles from 50 ms up to 5 s")
    func backoff() {
        let pauses = (1...9).map {
            after([.resume] + Array(repeating: .fail, count: $0)).copier.nextWriteTime
        }
        #expect(pauses == [50, 100, 200, 400, 800, 1600, 3200, 5000, 5000])
    }

    @Test("a mirroring failure is reported until an append to the local log succeeds")
    func recovery() {
        #expect(after([.resume, .fail] + queued).copier.failure?.reason == "failed")
        #expect(after([.resume, .fail] + queued, .step(end: 14, taken: 2)).copier.failure == nil)
    }

    @Test("pausing a mirror clears a partition's reported failure")
    func pauseClearsFailure() {
        #expect(after([.resume, .fail, .pause]).copier.failure == nil)
    }

    @Test(
        "a failure or a pause ends the current attempt to mirror a partition, but a fetch does not")
    func attempts() {
        for (input, isCurrent) in [(Input.beginFetch, true), (.fail, false), (.pause, false)] {
            let fixture = after(fetchable)
            let attempt = fixture.copier.attempt
            fixture.apply([input])
            #expect(attempt.isCurrent == isCurrent)
        }
    }
}
