// SPDX-License-Identifier: Apache-2.0

import Testing

@testable import HostCore

@Suite("Attention to a replica")
struct AttentionTests {
    @Test("ends after two looks at the same state, and begins again with each change")
    func changes() {
        var attention = Attention()
        func looks(_ inputCount: UInt64, _ view: UInt64) -> [Bool] {
            (0..<3).map { _ in attention.isDue(inputCount: inputCount, view: view) }
        }
        #expect(looks(0, 0) == [true, true, false])
        #expect(looks(1, 0) == [true, true, false])
        #expect(looks(1, 1) == [true, true, false])
        #expect(looks(1, 1) == [false, false, false])
    }

    @Test("goes on while something is left to do")
    func renewal() {
        var attention = Attention()
        for _ in 0..<5 {
            let isDue = attention.isDue(inputCount: 1, view: 1)
            #expect(isDue)
            attention.renew()
        }
        let looks = (0..<3).map { _ in attention.isDue(inputCount: 1, view: 1) }
        #expect(looks == [true, true, false])
    }
}
