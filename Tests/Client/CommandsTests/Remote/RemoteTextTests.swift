// SPDX-License-Identifier: Apache-2.0

import Bytes
import LogAPI
import Testing

@testable import Commands

@Suite("The texts on a bucket")
struct RemoteTextTests {
    private var point: Cordwood_V1_RestorePoint {
        var point = Cordwood_V1_RestorePoint()
        (point.number, point.ageMs, point.lossWindowMs) = (7, 61_000, 90_000)
        point.oldestTimeMs = 1
        return point
    }

    @Test("the status has the point's age, and notes the topics that are not uploaded")
    func summary() {
        var status = Cordwood_V1_RemoteStatus()
        #expect(RemoteText.summary(of: status) == "newest restore point: none\n")
        #expect(RemoteText.json(of: status).text.contains(#""newest_point":null"#))
        (status.newestPoint, status.topicsNotUploaded) = (point, ["a", "b"])
        #expect(
            RemoteText.summary(of: status) == """
                newest restore point: 7, 1 min 1 s old, loss window 1 min 30 s
                note: not uploaded to the bucket (see remote.storage.enable): a, b

                """)
    }

    @Test("a point that lacks a partition has no loss window")
    func incomplete() {
        var point = point
        point.oldestTimeMs = 0
        #expect(
            RemoteText.line(of: point).hasSuffix(
                "lacks partitions whose first upload is unfinished"))
    }

    @Test("a store's message cannot control the terminal")
    func escapes() {
        var (status, server) = (Cordwood_V1_RemoteStatus(), Cordwood_V1_RemoteServer())
        server.failures = ["\u{1b}[2J"]
        status.servers = [server]
        #expect(!RemoteText.text(of: status).unicodeScalars.contains("\u{1b}"))
    }

    @Test("the preview of a restore says what returns, and pins the point")
    func preview() {
        var (kept, empty) = (Cordwood_V1_RestoredTopic(), Cordwood_V1_RestoredTopic())
        (kept.name, kept.partitions, kept.offsets, kept.timeMs) = ("orders", 2, 5, 1)
        (empty.name, empty.partitions) = ("logs", 1)
        var plan = Cordwood_V1_RestoreClusterResponse()
        (plan.point, plan.topics, plan.deletedTopics) = (point, [empty, kept], ["new"])
        let text = RestoreText(cluster: "c", state: .preview, plan: plan)
        #expect(
            text.content + text.conclusion == """
                restore point 7 of cluster c: 1970-01-01T00:00:00.000Z, 1 min 1 s old
                logs (1 partition): returns empty, because it was not uploaded
                orders (2 partitions): returns with 5 offsets, complete until 1970-01-01T00:00:00.001Z
                empty topics of this cluster that are deleted: new
                lost: records and other changes after the point; their offsets are given again
                replaced: the users, access rules and schemas of this cluster

                Nothing was changed. To restore this point:
                  cordwood cluster restore c --point 7 --yes

                """)
    }
}
