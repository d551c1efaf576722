// SPDX-License-Identifier: Apache-2.0

import Faults
import Testing
import Threading

@Suite("A waiter", .timeLimit(.minutes(10)))
struct WaiterTests {
    private let late = Fault(.deadlineExceeded, "too late")

    @Test("keeps the first result, also one from before the wait")
    func firstResult() async throws {
        let waiter = Waiter()
        #expect(!waiter.isDone)
        waiter.wake(.success(()))
        waiter.wake(.failure(late))
        try await waiter.wait()
    }

    @Test("fails at its time limit, and when its task is cancelled")
    func ends() async {
        await #expect(throws: late) { try await Waiter().wait(atMost: .zero, orFail: late) }
        let task = Task { try await Waiter().wait() }
        task.cancel()
        let fault = await #expect(throws: Fault.self) { try await task.value }
        #expect(fault?.code == .cancelled)
    }
}
