// SPDX-License-Identifier: Apache-2.0

import Dispatch
import Testing

@testable import Commands

@Suite("Calls that block")
struct BlockingCallsTests {
    @Test("a call's result and its error come back")
    func results() async throws {
        let calls = BlockingCalls(label: "test")
        #expect(try await calls.run { 7 } == 7)
        await #expect(throws: Outcome.self) {
            try await calls.run { throw Outcome(status: .failed) }
        }
    }

    @Test("a task that waits for a call is cancelled at once")
    func cancellation() async {
        let calls = BlockingCalls(label: "test")
        let (starts, start) = AsyncStream<Void>.makeStream()
        let gate = DispatchSemaphore(value: 0)
        defer { gate.signal() }
        let task = Task {
            try await calls.run {
                start.yield()
                gate.wait()
            }
        }
        var iterator = starts.makeAsyncIterator()
        await iterator.next()
        task.cancel()
        await #expect(throws: CancellationError.self) { try await task.value }
    }
}
