// SPDX-License-Identifier: Apache-2.0

import Faults
import Foundation
import Testing

@testable import Agent
@testable import ClusterCore

@Suite("Settings of Kafka and Redpanda")
struct ForeignSettingsTests {
    private func hints(_ flags: [String: String]) -> [String?] {
        SettingsLoader(flags: flags).check().map(\.hint)
    }

    @Test(
        "a foreign key is refused with its equivalent",
        arguments: [
            ("log.dirs", "Use data_dir, with one directory."),
            ("redpanda.data_directory", "Use data_dir, with one directory."),
            (
                "advertised.listeners",
                "Use listen.kafka.advertise, as host:port without a protocol."
            ),
            (
                "log.retention.hours",
                "Use topics.default.retention.ms, with a unit: 168h for 168 hours."
            ),
            ("num.partitions", "Use topics.default.partitions."),
            ("retention.ms", "Use topics.default.retention.ms."),
            ("log.cleaner.min.compaction.lag.ms", "min.compaction.lag.ms=VALUE"),
            ("default.replication.factor", "replicas=VALUE"),
        ])
    func equivalent(key: String, hint: String) {
        #expect(hints([key: "1"]).map { $0?.hasSuffix(hint) } == [true])
    }

    @Test("a variable is recognized like its key")
    func variable() {
        let faults = SettingsLoader(environment: ["CORDWOOD_LOG_DIRS": "/a"]).check()
        #expect(faults.map(\.hint) == ["Use data_dir, with one directory."])
    }

    @Test("every equivalent exists, and no foreign name does or is listed twice")
    func tables() {
        let keys = SettingsReference.keys
        for case .key(let key, _) in ForeignSettings.table.map(\.equivalent) {
            #expect(keys.contains(key), "\(key)")
        }
        for name in ForeignTopicSettings.otherNames.keys where name != TopicDefaults.partitionsName
        {
            #expect(TopicSettingDefinition.named(name)?.hasEffect == true, "\(name)")
        }
        let names =
            ForeignSettings.table.flatMap(\.names) + ForeignTopicSettings.otherNames.values.joined()
        #expect(Set(names).count == names.count)
        #expect(names.filter(keys.contains) == [])
    }

    @Test(
        "several paths are refused",
        arguments: ["/a,/b", "/a, /b", "a,b", "/a;/b", "/a:/b", "/a /b", "s3://bucket/data"])
    func pathList(path: String) {
        #expect(hints(["data_dir": path]).map { $0?.contains("not a list") } == [true])
        #expect(hints(["remote.ca": path]).map { $0?.contains("not a list") } == [true])
    }

    @Test("a directory with a separator in its name is accepted once it exists")
    func existingDirectory() throws {
        let root = FileManager.default.temporaryDirectory.appending(path: "cordwood-\(UUID())").path
        defer { try? FileManager.default.removeItem(atPath: root) }
        let loader = SettingsLoader(flags: ["data_dir": "\(root)/a,/b"])
        #expect(loader.check().map(\.code) == [.invalidValue])
        try FileManager.default.createDirectory(
            atPath: "\(root)/a,", withIntermediateDirectories: true)
        #expect(loader.check() == [])
        #expect(loader.warnings().contains { $0.hasSuffix("one directory, not a list.") })
        #expect(hints(["data_dir": "\(root)/my data/10:00"]) == [])
    }
}
