// SPDX-License-Identifier: Apache-2.0

import Meters
import Testing

@testable import Traces

@Suite struct SpanRecorderTests {
    private func span(_ context: TraceContext, start: Int64 = 0) -> SpanRecord {
        SpanRecord("test", context, parent: nil, start: start, duration: 1)
    }

    @Test(arguments: [(0.0, 0...0), (1.0, 10_000...10_000), (0.1, 800...1200)])
    func theRatioDecidesOnRequestsWithoutATrace(_ ratio: Double, _ expected: ClosedRange<Int>) {
        let sampler = Sampler(ratio: ratio)
        let count = (0..<10_000).count { sampler.takes(traceBeginningAt: Int64($0) * 1000) }
        #expect(expected.contains(count))
    }

    @Test func aCallersDecisionNotToTraceCounts() {
        let recorder = SpanRecorder(ratio: 1)
        let parent = TraceContext.root(isSampled: false)
        #expect(recorder.context(after: parent, from: .server, at: .now) == nil)
    }

    @Test func aTracedCallGoesOnInItsTrace() throws {
        let recorder = SpanRecorder()
        let parent = TraceContext.root(isSampled: true)
        let context = try #require(recorder.context(after: parent, from: .client, at: .now))
        #expect(context.trace == parent.trace)
        #expect(context.span != parent.span)
        #expect(context.isSampled)
    }

    @Test func anUnknownCallerCannotTurnTracingOn() {
        let parent = TraceContext.root(isSampled: true)
        #expect(SpanRecorder().context(after: parent, from: .unknown, at: .now) == nil)
        #expect(SpanRecorder(ratio: 1).context(after: parent, from: .unknown, at: .now) != nil)
    }

    @Test func clientsCanAskForAHundredTracesASecond() {
        let recorder = SpanRecorder()
        let now = Moment.now
        func count(_ caller: SpanRecorder.Caller) -> Int {
            (0..<150).count { _ in
                recorder.context(after: .root(isSampled: true), from: caller, at: now) != nil
            }
        }
        #expect(count(.client) == 100)
        #expect(count(.client) == 0)
        #expect(count(.server) == 150)
    }

    @Test func aLimitBeginsAgainWithEachSecond() {
        var limit = EventLimit(perSecond: 2)
        let times: [Int64] = [0, 1, 2, 1_000_000_000, 1_000_000_001, 1_999_999_999, 2_000_000_000]
        #expect(times.map { limit.allows(at: $0) } == [true, true, false, true, true, false, true])
    }

    @Test func theLatestSpansAreRemembered() {
        var memory = SpanMemory(countMax: 3)
        let contexts = (0..<5).map { _ in TraceContext.root(isSampled: true) }
        for context in contexts { memory.add(span(context)) }
        let counts = contexts.map { context in memory.spans { $0.context == context }.count }
        #expect(counts == [0, 0, 1, 1, 1])
    }

    @Test func theSpansOfATraceAreSortedByStart() {
        let recorder = SpanRecorder()
        let root = TraceContext.root(isSampled: true)
        for start in [3, 1, 2] { recorder.add(span(root.child(), start: Int64(start))) }
        recorder.add(span(.root(isSampled: true)))
        #expect(recorder.spans(of: root.trace).map(\.start) == [1, 2, 3])
    }

    @Test func aFullQueueDropsSpansAndCountsThem() {
        let recorder = SpanRecorder(isExported: true)
        for _ in 0..<SpanRecorder.queueMax + 5 { recorder.add(span(.root(isSampled: true))) }
        #expect(recorder.counts == .init(exported: 0, overflowed: 5, refused: 0))
        var sizes: [Int] = []
        while case let batch = recorder.takeBatch(), !batch.isEmpty { sizes.append(batch.count) }
        #expect(sizes == [512, 512, 512, 512])
    }

    @Test func nothingIsQueuedWithoutAnExporter() {
        let recorder = SpanRecorder()
        recorder.add(span(.root(isSampled: true)))
        #expect(recorder.takeBatch().isEmpty)
    }
}
