// SPDX-License-Identifier: Apache-2.0

import ClusterCore
import Testing

@testable import HostCore

@Suite("The file of topic defaults")
struct DefaultsFileTests {
    private let golden: [Substring] = [
        "cordwood-topic-defaults-1", "cleanup.policy=", "partitions=3", "2487661354",
    ]

    @Test("the file of topic defaults has a fixed format, and its values survive a round trip")
    func stored() throws {
        let defaults = try #require(DefaultsFile(lines: golden)?.defaults)
        #expect(defaults.settings.cleanupPolicy == .neither && defaults.partitionCount == 3)
        #expect(
            DefaultsFile(lines: DefaultsFile(defaults).lines.map { $0[...] })?.defaults == defaults)
        #expect(DefaultsFile(nil).lines == ["cordwood-topic-defaults-1", "2799223555"])
    }

    @Test(
        "a missing or changed line in the file of topic defaults is detected as damage",
        arguments: 0..<4)
    func damaged(line: Int) {
        var shorter = golden
        var changed = golden
        shorter.remove(at: line)
        changed[line] += "0"
        #expect(DefaultsFile(lines: shorter) == nil && DefaultsFile(lines: changed) == nil)
    }
}
