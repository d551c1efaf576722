// SPDX-License-Identifier: Apache-2.0

import ClusterCore
import Testing

@testable import HostCore

@Suite("The file that identifies a server's bucket")
struct BucketIdentityFileTests {
    @Test("the file that identifies a server's bucket has a fixed format")
    func lines() {
        var state = ClusterState()
        state.apply(ClusterEvent(.found(token: 0xab)))
        state.apply(ClusterEvent(.dispute))
        let file = BucketIdentityFile(
            of: StoreID(rawValue: 7), state.remote, lastFound: .init(token: 1, location: "b/p"))
        let lines = [
            "cordwood-bucket-mark-1", "00000000000000000000000000000007", "00000000000000ab",
            "disputed", "0000000000000001", "b/p",
        ]
        #expect(file.lines == lines && BucketIdentityFile(lines: lines.map { $0[...] }) == file)
        #expect(BucketIdentityFile(lines: lines.dropLast().map { $0[...] })?.lastFound == nil)
        #expect(BucketIdentityFile(lines: lines.dropFirst().map { $0[...] }) == nil)
    }
}
