// SPDX-License-Identifier: Apache-2.0

import DequeModule
import Testing
import Threading

@Suite("The queue of a thread")
struct BlockingQueueTests {
    @Test("gives elements that can wait in their place, with the next one or when the time is over")
    func canWait() {
        let queue = BlockingQueue<Int>()
        queue.push(1, canWait: true)
        queue.push(2)
        queue.push(3, canWait: true)
        #expect(Array(queue.takeAll(waiting: 0)) == [1, 2, 3])
        queue.push(4, canWait: true)
        #expect(Array(queue.takeAll(waiting: 60_000)) == [4])
        #expect(queue.takeAll(waiting: 1).isEmpty)
        queue.close()
        #expect(!queue.push(5, canWait: true))
    }
}
