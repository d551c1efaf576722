// SPDX-License-Identifier: Apache-2.0

import Completions
import Faults
import Testing

@testable import MirrorCore

@Suite("The scheduling of a mirror's periodic tasks")
final class PeriodicTaskTests {
    private let task = PeriodicTask()
    /// The completion of each execution of the task that has begun.
    private var begun: [Completion<Void>] = []

    /// Ticks with an interval of 30 s, and returns whether the task has begun.
    private func begins(at now: Int64) -> Bool {
        let count = begun.count
        task.tick(at: now, every: 30_000) { [unowned self] in begun.append($0) }
        return begun.count > count
    }

    @Test("a periodic task runs again one interval after its previous start")
    func interval() {
        #expect(begins(at: 0))
        begun.removeFirst()(.success(()))
        #expect([29_999, 30_000].map(begins) == [false, true])
    }

    @Test("a periodic task that fails is retried after five seconds")
    func retry() {
        #expect(begins(at: 0))
        begun.removeFirst()(.failure(Fault(.unreachable, "failed")))
        #expect(task.failure?.code == .unreachable)
        #expect([4999, 5000].map(begins) == [false, true])
    }

    @Test("a periodic task never runs twice at the same time, even if it is triggered early")
    func due() {
        #expect(begins(at: 0))
        task.makeDue()
        #expect(!begins(at: 1))
        begun.removeFirst()(.success(()))
        #expect(begins(at: 2))
    }

    @Test("requests to run a task are served one at a time, and rejected if the queue is full")
    func queue() {
        var codes: [ErrorCode?] = []
        for _ in 0..<65 {
            task.enqueue(
                { [unowned self] in begun.append($0) }, then: { codes.append($0.failure?.code) })
        }
        #expect(begun.count == 1 && codes == [.overloaded])
        while !begun.isEmpty { begun.removeFirst()(.success(())) }
        #expect(codes.count == 65)
    }
}
