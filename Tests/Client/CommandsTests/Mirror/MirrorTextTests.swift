// SPDX-License-Identifier: Apache-2.0

import AccessCore
import Bytes
import Faults
import LogAPI
import SwiftProtobuf
import Testing

@testable import Commands

@Suite("The texts on mirrors")
struct MirrorTextTests {
    private func mirror(_ partitions: Cordwood_V1_MirrorPartition...) -> Cordwood_V1_MirrorProgress
    {
        .with {
            $0.topics = [
                .with { ($0.name, $0.phase, $0.partitions) = ("orders", "copying", partitions) }
            ]
        }
    }

    private func partition(end: Int64, lag: Int64) -> Cordwood_V1_MirrorPartition {
        .with { ($0.leader, $0.state, $0.end, $0.lagOffsets) = (1, "copying", end, lag) }
    }

    @Test(
        "progress is 100% only without lag",
        arguments: [(0, 0, " 100%"), (25, 75, " 25%"), (1 << 60, 1, " 99%"), (0, Int64.max, " 0%")]
            as [(Int64, Int64, String)])
    func progress(end: Int64, lag: Int64, expected: String) {
        let text = MirrorText.text(of: mirror(partition(end: end, lag: lag)), listsAll: false)
        #expect(text.contains(expected))
        #expect(!text.contains("PARTITION"))
    }

    @Test("a stopped partition is listed with its reason as plain text")
    func stopped() {
        var stopped = partition(end: 5, lag: 1)
        (stopped.state, stopped.reason) = ("diverged", "truncated\u{1b}[2J")
        let text = MirrorText.text(of: mirror(stopped), listsAll: false)
        #expect(text.contains("diverged") && text.contains("truncated"))
        #expect(!text.unicodeScalars.contains("\u{1b}"))
    }

    @Test("a topic with a retrying partition is neither copying nor complete")
    func retrying() {
        var failing = partition(end: 5, lag: 0)
        failing.state = "retrying"
        let table = MirrorText.table(of: mirror(partition(end: 5, lag: 0), failing).topics)
        #expect(table.contains("retrying") && !table.contains("copying") && !table.contains("%"))
    }

    @Test("the lag of a partition without a leader is unknown, not 0")
    func unknown() {
        let status = mirror(.with { $0.state = "unknown" })
        #expect(!MirrorText.table(of: status.topics).contains("%"))
        #expect(MirrorText.json(of: status).text.contains(#""lag_offsets":null,"lag_ms":null"#))
    }

    @Test("a dry run counts the copied topics, and ends with the next command")
    func dryRun() {
        var plan = Cordwood_V1_AddMirrorResponse()
        (plan.bytesPerSecond, plan.seconds) = (1000, 90)
        plan.topics = [
            .with { ($0.name, $0.partitions, $0.bytes) = ("orders", 3, 90_000) },
            .with { ($0.name, $0.partitions, $0.obstacle) = ("old", 1, "it exists") },
        ]
        let text = MirrorPlanText(name: "east", plan: plan).report(topics: ["o*"], groups: [])
        #expect(text.contains("left out: it exists"))
        #expect(text.contains("total: 1 topic, 3 partitions, 0 groups; 90 kB, about 1 min 30 s"))
        #expect(text.hasSuffix("  cordwood mirror add east --topics 'o*'\n"))
    }

    @Test("each pattern of a sync must yield an offset")
    func unmatched() {
        var synced = Cordwood_V1_SyncMirrorResponse()
        synced.offsets = [.with { $0.group = "billing" }]
        #expect(MirrorSyncCommand.firstUnmatched(of: ["bill*", "bill"], in: synced) == "bill")
    }

    @Test("a rule becomes a command with the same meaning, or none")
    func rules() throws {
        var rule = AccessRule(.allow, "User:bob", .read, on: .topic, .prefixed("shop-"))
        #expect(
            try RuleScript.command(for: rule)
                == "cordwood acl allow bob read --topic 'shop-*'")
        rule = AccessRule(.deny, "User:-x", .all, on: .transactionalID, .literal("-y"), from: "::1")
        #expect(
            try RuleScript.command(for: rule)
                == "cordwood acl deny User:-x all --transactional-id=-y --from ::1")
        rule.pattern = .literal("y*")
        #expect(throws: Fault.self) { try RuleScript.command(for: rule) }
        #expect(RuleScript.comment("$(x)\ny") == #"# '$(x)\ny'"#)
    }
}
