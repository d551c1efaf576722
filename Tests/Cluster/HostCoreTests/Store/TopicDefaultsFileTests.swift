// SPDX-License-Identifier: Apache-2.0

import ClusterCore
import Testing

@testable import HostCore

@Suite("The file of topic defaults")
struct TopicDefaultsFileTests {
    private let golden: [Substring] = [
        "cordwood-topic-defaults-1", "cleanup.policy=", "partitions=3", "2487661354",
    ]

    @Test("the file of topic defaults has a fixed format, and its values survive a round trip")
    func stored() throws {
        let defaults = try #require(TopicDefaultsFile(lines: golden)?.defaults)
        #expect(defaults.settings.cleanupPolicy == .neither && defaults.partitionCount == 3)
        #expect(
            TopicDefaultsFile(lines: TopicDefaultsFile(defaults).lines.map { $0[...] })?.defaults
                == defaults)
        #expect(TopicDefaultsFile(nil).lines == ["cordwood-topic-defaults-1", "2799223555"])
    }

    @Test(
        "a missing or changed line in the file of topic defaults is detected as damage",
        arguments: 0..<4)
    func damaged(line: Int) {
        var shorter = golden
        var changed = golden
        shorter.remove(at: line)
        changed[line] += "0"
        #expect(
            TopicDefaultsFile(lines: shorter) == nil && TopicDefaultsFile(lines: changed) == nil)
    }
}
