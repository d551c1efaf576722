// SPDX-License-Identifier: Apache-2.0

import CommitLog
import Testing

@testable import Peers

@Suite("The answer to a ping")
struct PongTests {
    @Test("has these bytes")
    func bytes() {
        let pong = Pong(cannotConnect: true, paddingSize: 2)
        #expect(pong.encoded == [1, 0, 0])
        #expect(Pong(decoding: EntryBytes(copying: pong.encoded)) == pong)
        #expect(Pong(cannotConnect: false, paddingSize: 0).encoded == [0])
    }

    @Test("says nothing if it is empty, as from an earlier release")
    func earlier() { #expect(Pong(decoding: EntryBytes(copying: [UInt8]())) == nil) }

    @Test("is no larger than a probe, however large the ping is")
    func limit() {
        #expect(Pong(cannotConnect: false, paddingSize: 1 << 26).encoded.count == 9001)
    }
}
