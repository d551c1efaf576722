// SPDX-License-Identifier: Apache-2.0

import Sharing
import Testing
import Threading

@Suite("A value behind the system's lock")
struct SystemLockTests {
    @Test("loses no change of concurrent threads")
    func concurrent() {
        let numbers = Shared([Int](), SystemLock.make)
        let threads = (0..<4).map { _ in
            DedicatedThread { for number in 0..<20_000 { numbers.with { $0.append(number) } } }
        }
        for thread in threads { thread.join() }
        #expect(numbers.with { $0.count } == 80_000)
    }
}
