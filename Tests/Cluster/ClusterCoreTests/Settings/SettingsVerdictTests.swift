// SPDX-License-Identifier: Apache-2.0

import ClusterCore
import Faults
import Testing

@Suite("The judgement on changes of settings")
struct SettingsVerdictTests {
    /// Settings from text such as `cleanup.policy=compact retention.ms=5`.
    private static func entries(_ text: String) -> [TopicOverride] {
        text.split(separator: " ").map { entry in
            let name = entry.prefix { $0 != "=" }
            return TopicOverride(name: String(name), value: String(entry.dropFirst(name.count + 1)))
        }
    }

    private func verdict(_ before: String, _ after: String, by origin: SettingsVerdict.Origin)
        throws -> SettingsVerdict
    {
        try SettingsVerdict(
            from: TopicDefaults(entries: Self.entries(before)).settings,
            to: TopicDefaults(entries: Self.entries(after)).settings, by: origin)
    }

    @Test(
        "a default starts neither retention nor compaction",
        arguments: TopicSettings.CleanupPolicy.allCases, TopicSettings.CleanupPolicy.allCases)
    func policy(old: TopicSettings.CleanupPolicy, new: TopicSettings.CleanupPolicy) throws {
        let found = try verdict(
            "cleanup.policy=\(old.rawValue) retention.ms=5",
            "cleanup.policy=\(new.rawValue) retention.ms=5", by: .defaults)
        let isHarmless = Set(new.rawValue.split(separator: ","))
            .isSubset(of: old.rawValue.split(separator: ","))
        #expect(found.settings.cleanupPolicy == (isHarmless ? new : old))
        #expect(found.kept == Self.entries(isHarmless ? "" : "cleanup.policy=\(old.rawValue)"))
        #expect(!found.removesRecords)
    }

    @Test("a default ends no tiering, and a topic's own change is refused or counted")
    func tiering() throws {
        let (tiered, deleting) = ("remote.storage.enable=true", "remote.log.delete.on.disable=true")
        let kept = try verdict("\(tiered) \(deleting)", deleting, by: .defaults)
        #expect(kept.kept == Self.entries(tiered) && !kept.removesRecords)
        #expect(try verdict("", tiered, by: .defaults).kept.isEmpty)
        #expect(try verdict(tiered, deleting, by: .topic).deletesArchive)
        #expect(throws: Fault.self) {
            try verdict(tiered, "\(tiered) cleanup.policy=compact", by: .topic)
        }
    }

    @Test(
        "retention is shorter if either limit falls, or begins to act",
        arguments: [
            ("", "retention.ms=5", true), ("retention.ms=5", "retention.ms=4", true),
            ("retention.ms=5", "retention.ms=6", false), ("retention.ms=5", "", false),
            ("retention.ms=5", "retention.bytes=0", true),
            ("cleanup.policy=compact", "cleanup.policy=compact retention.ms=5", false),
            ("cleanup.policy=compact retention.ms=5", "retention.ms=5", true),
        ])
    func retention(before: String, after: String, isShorter: Bool) throws {
        #expect(try verdict(before, after, by: .topic).shortensRetention == isShorter)
    }

    @Test("a point without defaults loses no record to those of the new cluster")
    func unknownDefaults() {
        let own = [
            "", "cleanup.policy=delete retention.ms=5", "remote.log.copy.disable=true",
            "remote.log.delete.on.disable=true",
        ]
        let ids = own.indices.map { TopicID(high: 1, low: UInt64($0)) }
        var state = ClusterState()
        for (number, text) in own.enumerated() {
            state.apply(
                .topicCreated(
                    id: ids[number], name: "t\(number)", partitionCount: 1,
                    settings: Self.entries(text)))
        }
        let heir = TopicDefaults(
            entries: Self.entries("cleanup.policy=compact,delete retention.ms=1 retention.bytes=1"))
        let settings = state.replacingUnknownDefaults(uploaded: [ids[0]], archived: [ids[3]])
            .topics.map { heir.settings(of: $0).values }
        #expect(settings.map(\.cleanupPolicy) == [.neither, .delete, .neither, .neither])
        #expect(settings.map(\.retentionMilliseconds) == [-1, 5, -1, -1])
        #expect(settings.allSatisfy { $0.retentionBytes == -1 })
        #expect(settings.map(\.remote.isEnabled) == [true, false, true, true])

        let recorded = state.recording(heir)
        #expect(recorded.replacingUnknownDefaults(uploaded: [], archived: []) == recorded)
    }
}
