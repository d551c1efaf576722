// SPDX-License-Identifier: Apache-2.0

import Faults
import Testing
import Threading

@Suite("A pool of threads", .timeLimit(.minutes(10)))
struct JobPoolTests {
    @Test("returns the results and faults of jobs, and refuses jobs once it is closed")
    func results() async throws {
        let pool = JobPool(threadCount: 2)
        let fault = Fault(.diskFull, "no room")
        #expect(try await pool.run { 7 } == 7)
        await #expect(throws: fault) { try await pool.run { () throws(Fault) in throw fault } }
        #expect(pool.map(50) { $0 * 2 } == (0..<50).map { $0 * 2 })
        pool.close()
        await #expect(throws: Fault.stopping) { try await pool.run { 7 } }
        #expect(pool.map(3) { $0 } == [0, 1, 2])
    }
}
