// SPDX-License-Identifier: Apache-2.0

import Testing

@testable import MirrorCore

@Suite("The state machine that copies a partition")
struct PartitionCopyTests {
    private typealias Input = CopyFixture.Input

    // The inputs that lead to each state, for a log that ends at offset 10.
    private var located: [Input] { [.resume, .step(end: 10)] }
    private var checking: [Input] { located + [.beginCheck] }
    private var fetchable: [Input] { checking + [.endCheck(sourceStart: 0)] }
    private var queued: [Input] {
        fetchable + [.fetch([TestBatch(base: 10), TestBatch(base: 12)])]
    }
    /// An append of which the log takes nothing.
    private var refused: Input { .step(end: 10, taken: 0) }

    private func after(_ first: [Input], _ more: Input...) -> CopyFixture {
        CopyFixture(first + more)
    }

    // MARK: States

    @Test("a resumed copy reads the position of its log")
    func resume() {
        #expect(after([.resume]).state == "readingPosition")
    }

    @Test("a copy with a position looks for the source's leader")
    func position() {
        #expect(after(located).state == "findingLeader")
    }

    @Test("a log that refuses appends begins no run")
    func obstacle() {
        #expect(after([.resume, .step(end: 10, obstacle: "sealed")]).state == "readingPosition")
    }

    @Test("a passed history check fetches from the log's end")
    func checked() {
        #expect(after(fetchable).state == "fetchable at 10")
    }

    @Test("a failed history check stops at the log's end")
    func diverged() {
        #expect(after(checking, .diverge).state == "stopping at 10, diverged")
    }

    @Test("a fetch begins at the source's log start offset if that is higher")
    func sourceStart() {
        #expect(after(checking, .endCheck(sourceStart: 20), .beginFetch).state == "fetching at 20")
    }

    @Test("a fetch without a result can be repeated")
    func emptyFetch() {
        #expect(after(fetchable, .beginFetch, .endFetch).state == "fetchable at 10")
    }

    @Test("fetched batches advance the fetch offset")
    func fetched() {
        #expect(after(queued).state == "fetchable at 14")
    }

    @Test("an invalid batch ends the run")
    func invalid() {
        #expect(
            after(fetchable, .fetch([TestBatch(base: 10, magic: 1)])).state == "readingPosition")
    }

    @Test("a batch that straddles the log's end stops the partition as diverged")
    func straddling() {
        #expect(after(fetchable, .fetch([TestBatch(base: 9)])).state == "stopping at 10, diverged")
    }

    @Test("deleted offsets stop a compacted partition as overtaken")
    func overtaken() {
        #expect(
            after(checking, .endCheck(sourceStart: 20), .fetch([TestBatch(base: 20)])).state
                == "stopping at 10, overtaken")
    }

    @Test("a compaction gap is copied within the tombstone retention")
    func freshGap() {
        #expect(
            after(fetchable, .wait(milliseconds: 60_000), .fetch([TestBatch(base: 12)])).state
                == "fetchable at 14")
    }

    @Test("a compaction gap stops the partition as stale after the tombstone retention")
    func staleGap() {
        #expect(
            after(fetchable, .wait(milliseconds: 60_001), .fetch([TestBatch(base: 12)])).state
                == "stopping at 10, stale")
    }

    @Test("without leader epochs, an offset out of range stops the next run as diverged")
    func outOfRange() {
        #expect(
            after(fetchable, .outOfRange, .step(end: 10), .beginCheck, .endCheck(sourceStart: 0))
                .state == "stopping at 10, diverged")
    }

    @Test("a dropped append ends the run")
    func dropped() {
        #expect(after(queued, .step(end: 10, taken: nil)).state == "readingPosition")
    }

    @Test("a loss of leadership ends the run")
    func deposed() {
        #expect(after(queued, .loseLeadership).state == "readingPosition")
    }

    @Test("a log may refuse appends for one second")
    func blocked() {
        #expect(
            after(queued, refused, .wait(milliseconds: 1000), refused).state == "fetchable at 14")
    }

    @Test("a log that refuses appends for longer ends the run")
    func blockedTooLong() {
        #expect(
            after(queued, refused, .wait(milliseconds: 1001), refused).state == "readingPosition")
    }

    @Test("a failure does not activate a paused copy")
    func pausedFailure() {
        #expect(after(fetchable, .pause, .fail).state == "inactive")
    }

    // MARK: Writes

    @Test("an inactive copy reads its position only once")
    func inactiveRead() {
        #expect(after([]).nextWrite() == "read position")
        #expect(after([.step(end: 10)]).nextWrite() == "none")
    }

    @Test("queued batches are appended together")
    func append() {
        #expect(after(queued).nextWrite() == "append 10..<12 12..<14")
    }

    @Test("batches that the log has not taken are appended again")
    func partialAppend() {
        #expect(after(queued, .step(end: 12, taken: 1)).nextWrite() == "append 12..<14")
    }

    @Test("a complete append needs no further write")
    func completeAppend() {
        #expect(after(queued, .step(end: 14, taken: 2)).nextWrite() == "none")
    }

    @Test("an empty log is padded to the source's log start offset")
    func padding() {
        #expect(
            after(
                [.resume, .step(end: 0), .beginCheck, .endCheck(sourceStart: 20)],
                .fetch([TestBatch(base: 20)])
            ).nextWrite() == "append padding to 20 20..<22")
    }

    @Test("a higher log start offset of the source is appended without batches")
    func newStart() {
        #expect(after(fetchable, .fetch([], sourceStart: 4)).nextWrite() == "append")
    }

    @Test("a failure drops the queued batches")
    func failureDropsQueue() {
        #expect(
            after(queued, .fail, .step(end: 10), .beginCheck, .endCheck(sourceStart: 0)).nextWrite()
                == "none")
    }

    @Test("a stop waits until the log is committed")
    func uncommittedStop() {
        #expect(
            after([.resume, .step(end: 10, committed: 8), .diverge]).nextWrite() == "read position")
    }

    @Test("a stop is proposed once the log is committed")
    func committedStop() {
        #expect(
            after([.resume, .step(end: 10, committed: 8), .diverge, .step(end: 10)]).nextWrite()
                == "propose diverged at 10")
    }

    @Test("an append that completes after its run has ended begins no new run")
    func lateAppend() {
        let fixture = after(queued)
        _ = fixture.nextWrite()
        fixture.apply([.fail])
        fixture.copy.endStep(with: fixture.position(end: 14, taken: 2), at: 0)
        #expect(fixture.state == "readingPosition")
    }

    // MARK: Failures

    @Test("the backoff doubles from 50 ms to 5 s")
    func backoff() {
        let pauses = (1...9).map {
            after([.resume] + Array(repeating: .fail, count: $0)).copy.nextWriteTime
        }
        #expect(pauses == [50, 100, 200, 400, 800, 1600, 3200, 5000, 5000])
    }

    @Test("a failure is reported until an append succeeds")
    func recovery() {
        #expect(after([.resume, .fail] + queued).copy.failure?.reason == "failed")
        #expect(after([.resume, .fail] + queued, .step(end: 14, taken: 2)).copy.failure == nil)
    }

    @Test("a pause clears the failure")
    func pauseClearsFailure() {
        #expect(after([.resume, .fail, .pause]).copy.failure == nil)
    }

    @Test("a run stays current until a failure or a pause")
    func runs() {
        for (input, isCurrent) in [(Input.beginFetch, true), (.fail, false), (.pause, false)] {
            let fixture = after(fetchable)
            let run = fixture.copy.run
            fixture.apply([input])
            #expect(run.isCurrent == isCurrent)
        }
    }
}
