// SPDX-License-Identifier: Apache-2.0

import BrokerRuntime
import Faults
import Synchronization
import Testing

@Suite("Limits of unauthenticated work")
struct AddressLimiterTests {
    private func failure(of address: String, in limiter: AddressLimiter) async -> ErrorCode? {
        do throws(Fault) {
            return try await limiter.run(for: address) { () async throws(Fault) in nil }
        } catch {
            return error.code
        }
    }

    @Test("a busy address is refused, others are not, and it recovers")
    func refuses() async throws {
        let limiter = AddressLimiter(runningMax: 1, waitingMax: 0)
        let found = try await limiter.run(for: "a") { () async throws(Fault) -> [ErrorCode?] in
            [await failure(of: "a", in: limiter), await failure(of: "b", in: limiter)]
        }
        #expect(found == [.overloaded, nil])
        #expect(await failure(of: "a", in: limiter) == nil)
    }

    @Test("all addresses together have twice as much waiting as one")
    func total() async {
        let limiter = AddressLimiter(runningMax: 1, waitingMax: 1)
        let (ends, release) = AsyncStream<Void>.makeStream()
        let holder = Task { for await _ in ends {} }
        await withTaskGroup(of: Bool.self) { group in
            // Each address has one call that runs, and one that would wait.
            for address in ["a", "a", "b", "b", "c", "c"] {
                group.addTask {
                    let done: Void? = try? await limiter.run(for: address) {
                        () async throws(Fault) in await holder.value
                    }
                    return done != nil
                }
            }
            #expect(await group.next() == false)
            release.finish()
            for await hasRun in group { #expect(hasRun) }
        }
    }

    @Test("waiting work runs, never more at a time than the limit")
    func waits() async throws {
        final class Counts: Sendable {
            let state = Mutex((running: 0, most: 0, ended: 0))
        }
        let (limiter, counts) = (AddressLimiter(runningMax: 2, waitingMax: 100), Counts())
        try await withThrowingTaskGroup(of: Void.self) { group in
            for _ in 0..<100 {
                group.addTask {
                    try await limiter.run(for: "a") { () async throws(Fault) in
                        counts.state.withLock { $0 = ($0.0 + 1, max($0.1, $0.0 + 1), $0.2) }
                        await Task.yield()
                        counts.state.withLock { $0 = ($0.0 - 1, $0.1, $0.2 + 1) }
                    }
                }
            }
            try await group.waitForAll()
        }
        let (_, most, ended) = counts.state.withLock { $0 }
        #expect(most <= 2 && ended == 100)
    }
}
