// SPDX-License-Identifier: Apache-2.0

import ClusterCore
import Faults
import Testing

@Suite("Topic defaults")
struct TopicDefaultsTests {
    private static func entries(_ values: KeyValuePairs<String, String>) -> [TopicOverride] {
        values.map { TopicOverride(name: $0.key, value: $0.value) }
    }

    private static func configured(retention: Int64) -> TopicDefaults {
        var settings = TopicSettings()
        settings.retentionMilliseconds = retention
        settings.durability = .os
        return TopicDefaults(settings, partitionCount: 4)
    }

    private static func topic(_ overrides: KeyValuePairs<String, String>) -> ClusterState.Topic {
        ClusterState.Topic(
            id: TopicID(high: 1, low: 1), name: "orders", partitionCount: 1,
            overrides: entries(overrides))
    }

    private static func survey(
        of state: ClusterState, retentions: [Int64?]
    ) -> ClusterSurvey {
        var answers: [UInt32: ClusterSurvey.Answer] = [:]
        for (number, retention) in zip(UInt32(1)..., retentions) {
            var report = ServerReport(time: 0)
            report.topicDefaults = retention.map { configured(retention: $0).entries }
            answers[number] = ClusterSurvey.Answer(ServerReport(report.encoded) ?? report)
        }
        return ClusterSurvey(
            asker: 1, cluster: state, connected: Set(answers.keys), answers: answers)
    }

    @Test("a default cleanup policy acts on users' topics, once all servers agree on it")
    func policy() {
        var settings = TopicSettings()
        settings.cleanupPolicy = .compact
        let configured = TopicDefaults(settings)
        func policy(_ state: ClusterState, _ topic: ClusterState.Topic = Self.topic([:]))
            -> TopicSettings.CleanupPolicy
        {
            TopicDefaults(of: state, configured: configured).settings(of: topic).values
                .cleanupPolicy
        }
        let audit = ClusterState.Topic(
            id: TopicID(high: 2, low: 2), name: "__cordwood_audit", partitionCount: 1, overrides: []
        )
        #expect(policy(ClusterState()) == .compact && policy(ClusterState(), audit) == .delete)
        #expect(policy(ClusterState(), Self.topic(["cleanup.policy": "delete"])) == .delete)
        var state = cluster(of: 3)
        #expect(policy(state) == .neither)

        // As an earlier release has recorded them.
        state.apply(.topic(.setDefaults(Self.entries(["retention.ms": "-1"]))))
        #expect(policy(state) == .delete)
        #expect(
            TopicDefaults.differences(of: configured.entries, from: state)
                == Self.entries(["cleanup.policy": "compact"]))
        #expect(TopicDefaults.differences(of: TopicDefaults().entries, from: state).isEmpty)
    }

    @Test("a single server follows its configuration")
    func standalone() {
        let own = Self.configured(retention: 1000)
        #expect(TopicDefaults(of: ClusterState(), configured: own) == own)
        #expect(TopicDefaults(of: cluster(of: 1), configured: own) == own)
    }

    @Test("recorded defaults replace the configuration")
    func recorded() {
        var state = cluster(of: 3)
        let founder = Self.configured(retention: 9000)
        state.apply(.topic(.setDefaults(founder.entries)))
        #expect(TopicDefaults(of: state, configured: TopicDefaults()) == founder)
    }

    @Test("default retention is suspended until a cluster records its defaults")
    func unrecorded() {
        let defaults = TopicDefaults(of: cluster(of: 3), configured: Self.configured(retention: 1))
        #expect(defaults.settings.retentionMilliseconds == -1)
        #expect(defaults.settings.durability == .os)
        let own = defaults.settings(of: Self.topic(["retention.ms": "5"]))
        #expect(own.values.retentionMilliseconds == 5)
    }

    @Test(
        "an unsupported setting keeps the others and suspends retention and compaction",
        arguments: [("a.future.setting", "1"), ("cleanup.policy", "shrink"), ("segment.ms", "0")])
    func unsupported(name: String, value: String) {
        var topic = Self.topic(["max.message.bytes": "2048", "retention.bytes": "10"])
        topic.overrides.insert(TopicOverride(name: name, value: value), at: 0)
        let settings = Self.configured(retention: 1).settings(of: topic)
        #expect(settings.unsupported == [TopicOverride(name: name, value: value)])
        #expect(settings.values.messageBytesMax == 2048)
        #expect(settings.values.retentionMilliseconds == -1)
        #expect(settings.values.retentionBytes == -1)
        #expect(settings.values.suspendsCompaction)
    }

    @Test("an unsupported default suspends the retention of all topics until it is reset")
    func unsupportedDefault() throws {
        var state = cluster(of: 3)
        state.apply(.topic(.setDefaults(Self.entries(["future": "1"]))))
        let topic = Self.topic(["retention.ms": "5"])
        func retention() -> Int64 {
            TopicDefaults(of: state, configured: .init()).settings(of: topic).values
                .retentionMilliseconds
        }
        #expect(retention() == -1)
        let entries = try TopicDefaults.entries(
            of: state, configured: .init(), set: Self.entries(["partitions": "2"]),
            reset: ["future"])
        state.apply(.topic(.setDefaults(entries)))
        #expect(retention() == 5)
    }

    @Test("a change keeps the other defaults, and a reset restores the built-in value")
    func change() throws {
        var state = cluster(of: 3)
        state.apply(.topic(.setDefaults(Self.configured(retention: 9000).entries)))
        let entries = try TopicDefaults.entries(
            of: state, configured: .init(), set: Self.entries(["partitions": "+08"]),
            reset: ["durability"])
        var expected = TopicSettings()
        expected.retentionMilliseconds = 9000
        #expect(entries == TopicDefaults(expected, partitionCount: 8).entries)
    }

    @Test(
        "an invalid change is rejected",
        arguments: [
            ("replicas", "3", ErrorCode.unknownSetting), ("partitions", "0", .invalidSetting),
            ("retention.ms", "soon", .invalidSetting),
        ])
    func invalid(name: String, value: String, code: ErrorCode) {
        let fault = #expect(throws: Fault.self) {
            try TopicDefaults.entries(
                of: cluster(of: 1), configured: .init(),
                set: [TopicOverride(name: name, value: value)], reset: [])
        }
        #expect(fault?.code == code)
    }

    @Test(
        "an upgraded cluster adopts defaults only if all servers report the same",
        arguments: [
            ([5, 5, 5], true, false), ([5, 6, 5], false, true), ([5, nil, 5], false, true),
            ([-1, nil, -1], false, false),
        ] as [([Int64?], Bool, Bool)])
    func agreement(retentions: [Int64?], isAgreed: Bool, isReported: Bool) {
        let survey = Self.survey(of: cluster(of: 3), retentions: retentions)
        #expect(
            TopicSettingsReview(of: survey).agreedDefaults
                == (isAgreed ? Self.configured(retention: 5).entries : nil))
        #expect(survey.health.problems.contains { $0.kind == .defaultsDiffer } == isReported)
    }

    @Test(
        "a change is rejected while a server may run a release that ignores it",
        arguments: [
            ([5, 6, 7], false, true), ([5, 5, nil], false, false), ([5, 5, nil], true, false),
            ([5, 5], false, false), ([5, 5], true, true),
        ] as [([Int64?], Bool, Bool)])
    func mixedReleases(retentions: [Int64?], isRecorded: Bool, isAllowed: Bool) {
        var state = cluster(of: 3)
        if isRecorded { state.apply(.topic(.setDefaults(TopicDefaults().entries))) }
        let review = TopicSettingsReview(of: Self.survey(of: state, retentions: retentions))
        #expect(((try? review.checkChange()) != nil) == isAllowed)
    }

    @Test("the status names each server whose configuration differs from the cluster's defaults")
    func differences() {
        var state = cluster(of: 3)
        state.apply(.topic(.setDefaults(Self.configured(retention: 5).entries)))
        let problems = Self.survey(of: state, retentions: [5, 6, nil]).health.problems
            .filter { $0.kind == .defaultsDiffer }
        #expect(problems.map(\.servers) == [[2], [3]])
        #expect(problems.first?.message.contains("retention.ms=6") == true)
    }
}
