// SPDX-License-Identifier: Apache-2.0

import Faults
import Synchronization
import Testing
import Threading

@Suite("The thread of a node", .timeLimit(.minutes(10)))
struct NodeThreadTests {
    /// The calls of a host, in order.
    private final class Journal: Sendable {
        let lines = Mutex<[String]>([])

        func add(_ line: String) { lines.withLock { $0.append(line) } }
        var all: [String] { lines.withLock { $0 } }
    }

    private final class Host: NodeHost {
        let journal: Journal
        var nextDeadline: Int64?
        /// Runs at the end of each turn.
        var afterTurn: () -> Void = {}

        init(_ journal: Journal) {
            self.journal = journal
            journal.add("create")
        }

        func beginTurn() { journal.add("begin") }
        func stop() { journal.add("stop") }

        func endTurn() {
            journal.add("end")
            afterTurn()
        }
    }

    private let thread = NodeThread<Host>()
    private let journal = Journal()

    private func start() { thread.start(clock: { 1000 }, makeHost: { [journal] in Host(journal) }) }

    private func stop() async {
        let pool = JobPool(threadCount: 1)
        await thread.stop(waitingOn: pool)
        pool.close()
    }

    @Test("creates no host without a step")
    func staysIdle() async {
        start()
        await stop()
        #expect(journal.all.isEmpty)
    }

    @Test("runs the steps that were queued before the start in one turn, in order")
    func earlySteps() async throws {
        let ended = Waiter()
        thread.submit { $0.journal.add("first") }
        thread.submit { host in
            host.journal.add("second")
            host.afterTurn = { ended.wake(.success(())) }
        }
        start()
        try await ended.wait()
        await stop()
        #expect(journal.all == ["create", "begin", "first", "second", "end", "begin", "stop"])
    }

    @Test("begins a turn without a step at the deadline")
    func deadline() async throws {
        start()
        let turnCount: Int = try await thread.request { host, reply in
            var count = 0
            host.nextDeadline = 1001
            host.afterTurn = {
                count += 1
                if count == 20 { reply(.success(count)) }
            }
        }
        await stop()
        #expect(turnCount == 20)
    }

    @Test("runs a completion in a turn after the one that called back")
    func returning() async throws {
        start()
        let value: Int = try await thread.request { [thread] host, reply in
            let callback = thread.returning { (value: Int) in
                host.journal.add("completion")
                reply(.success(value))
            }
            callback(7)
        }
        await stop()
        #expect(value == 7)
        #expect(journal.all.prefix(5) == ["create", "begin", "end", "begin", "completion"])
    }

    @Test("fails an unanswered request when it stops, and refuses later steps")
    func stopping() async throws {
        start()
        let begun = Waiter()
        let request = Task { [thread] () async throws -> Int in
            try await thread.request { _, _ in begun.wake(.success(())) }
        }
        try await begun.wait()
        await stop()
        await #expect(throws: Fault.stopping) { try await request.value }
        #expect(!thread.submit { _ in })
    }
}
