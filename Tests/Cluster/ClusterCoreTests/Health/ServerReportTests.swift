// SPDX-License-Identifier: Apache-2.0

import Bytes
import ClusterCore
import Testing

@Suite("A server's report")
struct ServerReportTests {
    private let report = ServerReport(
        time: 1, disk: .low, freeBytes: 2, totalBytes: 3, lacksSeeds: true, gossipTrouble: "a",
        leaderships: [
            .init(
                topic: TopicID(high: 4, low: 5), partition: 6, term: 7,
                followers: [.init(server: 8, isVoter: true, isInSync: false, missingCount: 9)])
        ],
        failures: [.init(topic: TopicID(high: 10, low: 11), partition: 12, reason: "b")],
        refusals: [.init(name: "c", reason: "d")], oldCopies: [13], plaintext: .open,
        key: [14, 15], ruleFiles: [16],
        clientPorts: [.init(name: "e", requiresAuthentication: true)])

    private static let golden = """
        01 0000000000000001 01 0000000000000002 0000000000000003 01 0001 61
        00000001 0000000000000004 0000000000000005 00000006 0000000000000007
        00000001 00000008 01 00 0000000000000009
        00000001 000000000000000a 000000000000000b 0000000c 0001 62
        00000001 0001 63 0001 64
        00000001 0000000d 02 00000002 0e0f 00000001 10
        00000001 0001 65 01
        0000
        0000
        00000000
        00000000 00000000
        00000000
        00000000
        00000000
        00
        00000000
        00000000
        00000000 00000000 00000000
        00
        """
    /// The last bytes of a report without faults of links and without a slow disk.
    private static let faultless = [UInt8](repeating: 0, count: 13)
    /// The last bytes that earlier releases do not send.
    private static let laterCounts = [
        1, 13, 17, 21, 22, 26, 30, 34, 38, 42, 46, 48, 50, 58, 63, 69, 70, 78,
    ]

    @Test("has these bytes, which later versions may continue")
    func bytes() {
        let digits = report.encoded.map { byte in
            (byte < 16 ? "0" : "") + String(byte, radix: 16)
        }.joined()
        #expect(digits == Self.golden.filter(\.isHexDigit))
        #expect(ServerReport(report.encoded) == report)
        #expect(ServerReport(report.encoded + [1, 2, 3]) == report)
    }

    @Test("is refused when it is cut short, and never crashes")
    func malformed() {
        let bytes = report.encoded
        for count in bytes.indices where !Self.laterCounts.contains(bytes.count - count) {
            #expect(ServerReport(Array(bytes.prefix(count))) == nil)
        }
        for index in bytes.indices {
            var damaged = bytes
            damaged[index] = 255
            _ = ServerReport(damaged)
        }
        // Such a time would overflow the sums of a survey.
        for time in [Int64.min, -1, .max] {
            #expect(ServerReport(ServerReport(time: time).encoded) == nil)
        }
    }

    @Test("may come from an earlier release")
    func earlier() {
        var earlier = report
        earlier.clientPorts = []
        #expect(ServerReport(Array(report.encoded.dropLast(58))) == earlier)
        earlier.ruleFiles = nil
        #expect(ServerReport(Array(report.encoded.dropLast(63))) == earlier)
        earlier.key = []
        #expect(ServerReport(Array(report.encoded.dropLast(69))) == earlier)
        earlier.plaintext = .refused
        #expect(ServerReport(Array(report.encoded.dropLast(70))) == earlier)
        earlier.oldCopies = []
        #expect(ServerReport(Array(report.encoded.dropLast(78))) == earlier)
    }

    @Test("has the topic defaults and the shared settings of the server's configuration")
    func settings() {
        var report = report
        report.topicDefaults = [TopicOverride(name: "f", value: "g")]
        let earlier = report
        report.sharedSettings = [TopicOverride(name: "h", value: "i")]
        #expect(
            report.encoded.dropLast(46).suffix(16)
                == [0, 1, 0, 1, 0x66, 0, 1, 0x67, 0, 1, 0, 1, 0x68, 0, 1, 0x69])
        #expect(ServerReport(report.encoded) == report)
        #expect(ServerReport(Array(report.encoded.dropLast(54))) == earlier)
        #expect(ServerReport(Array(report.encoded.dropLast(62))) == self.report)
    }

    @Test("has the server's limits, of which the status names those above 80 %")
    func limits() {
        var report = ServerReport(time: 0)
        report.limits = [80, 81].map { LimitUsage("l\($0)", used: $0, of: 100, remedy: "r") }
        #expect(
            report.encoded.dropLast(30).suffix(10) == [0, 3, 0x6c, 0x38, 0x31, 0, 81, 0, 1, 0x72])
        #expect(ServerReport(report.encoded)?.limits == report.limits)
        var cluster = ClusterState()
        cluster.apply(.server(.found(store: StoreID(rawValue: 1), name: "a")))
        let problems = ClusterSurvey(
            asker: 1, cluster: cluster, connected: [1], answers: [1: .init(report)]
        ).health.problems.filter { $0.name == "near-limit" }
        #expect(problems.map(\.message) == ["server 1 (a) uses 81 % of l81"])
    }

    @Test("has the resident memory only above 90 % of a limit")
    func residentMemory() {
        #expect(LimitUsage(resident: 900, of: 1000) == nil)
        #expect(LimitUsage(resident: 900, of: 0) == nil)
        #expect(LimitUsage(resident: 915, of: 1000)?.percent == 91)
    }

    @Test("has the issuers whose keys cannot be fetched")
    func issuers() {
        var report = ServerReport(time: 0)
        report.issuerFailures = [IssuerFailure(issuer: "a", reason: "b", hasKeys: true)]
        #expect(report.encoded.dropLast(26).suffix(11) == [0, 0, 0, 1, 0, 1, 0x61, 0, 1, 0x62, 1])
        #expect(ServerReport(report.encoded)?.issuerFailures == report.issuerFailures)
    }

    @Test("has the use of the bucket, which an earlier release omits")
    func bucket() {
        var bucket = BucketReport(pointInterval: 1, uptime: 2)
        (bucket.backlog, bucket.failures, bucket.lostObjects) = (3, ["a"], report.failures)
        var later = report
        later.bucket = bucket
        let earlier = Array(report.encoded.dropLast(22))
        let digits = later.encoded.dropFirst(earlier.count).map { byte in
            (byte < 16 ? "0" : "") + String(byte, radix: 16)
        }
        let golden = """
            01 0000000000000001 0000000000000002 0000000000000003 00000001 0001 61
            00000001 000000000000000a 000000000000000b 0000000c 0001 62 00000000 00000000
            00000000 00000000 00000000 00
            """
        #expect(digits.joined() == golden.filter(\.isHexDigit))
        #expect(later.encoded.starts(with: earlier))
        #expect(ServerReport(later.encoded) == later)
        #expect(ServerReport(earlier) == report)
        #expect(ServerReport(Array(later.encoded.dropLast(14))) == nil)
    }

    @Test("has refused copies, failures of compaction, delayed purges and blocked dead letters")
    func laterLists() {
        var later = report
        later.copies = [.init(name: "f", reason: "g")]
        later.cleaningFailures = [.init(topic: TopicID(high: 0, low: 1), partition: 2, reason: "h")]
        later.delayedPurges = [.init(topic: TopicID(high: 0, low: 3), partition: 4, servers: [5])]
        later.deadLetterFailures = [.init(group: "i", reason: "j")]
        let golden = """
            00000001 0001 66 0001 67
            00000001 \(idHex(1)) 00000002 0001 68
            00000001 \(idHex(3)) 00000004 00000001 00000005
            00000000 00000000
            00000001 0001 69 0001 6a
            00 00000000 00000000
            00000000 00000000 00000000 00
            """
        let earlierSize = report.encoded.count - 46
        #expect(Array(later.encoded.dropFirst(earlierSize)) == Hexadecimal.bytes(golden))
        #expect(ServerReport(later.encoded) == later)
    }

    @Test("has the failures of mirrors, which an earlier release omits")
    func mirrors() {
        var later = report
        later.mirrorFailures = ["a"]
        let end: [UInt8] = [0, 0, 0, 1, 0, 1, 0x61, 0, 0, 0, 0] + Self.faultless
        #expect(later.encoded == report.encoded.dropLast(21) + end)
        #expect(ServerReport(later.encoded) == later)
        #expect(ServerReport(Array(later.encoded.dropLast(24))) == report)
    }

    @Test("has the cut links, which an earlier release omits")
    func cutLinks() {
        var later = report
        later.cutLinks = [2]
        let end: [UInt8] = [0, 0, 0, 1, 0, 0, 0, 2] + Self.faultless
        #expect(later.encoded == report.encoded.dropLast(17) + end)
        #expect(ServerReport(later.encoded) == later)
        #expect(ServerReport(Array(later.encoded.dropLast(21))) == report)
    }

    @Test("has the faults of links and a slow disk, which an earlier release omits")
    func faults() {
        var later = report
        later.linkFaults.lossy = [2]
        later.linkFaults.inboundOnly = [3]
        later.linkFaults.outboundOnly = [4]
        later.slowSyncTime = 700
        let earlier = Array(report.encoded.dropLast(13))
        let golden = "00000001 00000002 00000001 00000003 00000001 00000004 01 000002bc"
        #expect(Array(later.encoded.dropFirst(earlier.count)) == Hexadecimal.bytes(golden))
        #expect(ServerReport(later.encoded) == later)
        #expect(ServerReport(earlier) == report)
    }

    @Test("shortens texts that are longer than a report allows")
    func long() {
        var report = ServerReport(time: 0)
        report.gossipTrouble = String(repeating: "é", count: 100_000)
        #expect(ServerReport(report.encoded)?.gossipTrouble.utf8.count == 1000)
    }
}
