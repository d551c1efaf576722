// SPDX-License-Identifier: Apache-2.0

import Bytes
import Testing

@Suite("Exponential backoff")
struct BackoffTests {
    @Test("the pause doubles up to the limit")
    func doubling() {
        var backoff = Backoff<Int64>(first: 50, limit: 300)
        #expect((0..<5).map { _ in backoff.next() } == [50, 100, 200, 300, 300])
    }

    @Test("a reset returns to the first pause")
    func reset() {
        var backoff = Backoff<Duration>(first: .seconds(1), limit: .seconds(60))
        backoff.increase()
        #expect(backoff.pause == .seconds(2))
        backoff.reset()
        #expect(backoff.pause == .seconds(1))
    }
}
