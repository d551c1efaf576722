// SPDX-License-Identifier: Apache-2.0

import AccessCore
import Faults
import Schemas
import Testing

@testable import Commands

@Suite("Reading a cluster file")
struct ClusterFileTests {
    @Test("values get the spelling in which the server reports them")
    func spellings() throws {
        let file = try ClusterFile(
            text: """
                topics:
                  orders:
                    partitions: "3"
                    retention: {ms: 7d, bytes: 1 GiB}
                    cleanup.policy: [Compact, delete]
                    preallocate: yes
                    segment.ms: default
                  bare:
                groups:
                  workers: {share.record.lock.duration.ms: 1m, share.renew.acknowledge.enable: off}
                schema_defaults: {level: full-transitive}
                """)
        let orders = try #require(file.topics?.first)
        #expect(orders.partitions == 3 && orders.settings.resets == ["segment.ms"])
        #expect(
            orders.settings.values == [
                "retention.ms": "604800000", "retention.bytes": "1073741824",
                "cleanup.policy": "compact,delete", "preallocate": "true",
            ])
        #expect(file.topics?.map(\.name) == ["orders", "bare"])
        #expect(
            file.groups?.first?.settings.values == [
                "share.record.lock.duration.ms": "60000", "share.renew.acknowledge.enable": "false",
            ])
        #expect(file.schemaDefaults?.values == ["level": "FULL_TRANSITIVE"])
    }

    @Test("a key of Kafka leads to its equivalent")
    func foreignKey() {
        let fault = #expect(throws: Fault.self) {
            try ClusterFile(text: "topics: {a: {replication.factor: 3}}")
        }
        #expect(fault?.hint == "Use replicas.")
    }

    @Test("a topic's own key replaces a merged one")
    func merges() throws {
        let file = try ClusterFile(
            text: """
                x-common: &common {partitions: 2, retention.ms: 1s}
                topics:
                  a: *common
                  b: {retention.ms: 2s, <<: *common}
                """)
        #expect(file.topics?.map(\.partitions) == [2, 2])
        #expect(file.topics?.map { $0.settings.values["retention.ms"] } == ["1000", "2000"])
    }

    @Test("a section without a value is absent, and an empty one is present")
    func emptySections() throws {
        let file = try ClusterFile(text: "topics:\nquotas: []\nacl:\n  rules:\n")
        #expect(file.sections == [.quotas, .acl])
        #expect(file.access?.rules == nil)
    }

    @Test("an item stands for each principal, resource and operation")
    func rules() throws {
        let file = try ClusterFile(
            text: """
                acl:
                  mode: false
                  rules:
                    - {allow: [a, b], operations: "read, write", topic: 'x-*', cluster: true}
                    - {deny: '*', operations: all, group: 'g*', literal: true, from: 10.0.0.0/8}
                """)
        let rules = try #require(file.access?.rules).map(\.rule)
        #expect(file.access?.mode == .off && rules.count == 9)
        #expect(rules.contains(AccessRule(.allow, "b", .write, on: .topic, .prefixed("x-"))))
        #expect(
            rules.last
                == AccessRule(.deny, "*", .all, on: .group, .literal("g*"), from: "10.0.0.0/8"))
    }

    @Test("the ending of a schema's file gives its type")
    func schemaFiles() throws {
        let file = try ClusterFile(
            text: "schemas: {a: {file: a.proto}}", files: ["a.proto": "text"])
        let version = try #require(file.subjects?.first?.versions.first)
        #expect(version.type == .protobuf && version.text == "text")
    }

    @Test(
        "an error names its line",
        arguments: [
            ("topics:\n  a:\n    retention.sm: 1", "3: unknown key retention.sm"),
            ("topics:\n  a:\n    retention.ms: soon", "3: retention.ms cannot be"),
            ("topics:\n  a:\n    retention.ms:", "3: retention.ms has no value"),
            (
                "topics:\n  a:\n    retention.ms: 1\n    retention: {ms: 2}",
                "4: retention.ms is already set"
            ),
            ("topics:\n  a:\n    partitions: 0", "3: partitions must be 1 to 10000"),
            ("topics:\n  a:\n    config: {}", "3: unknown key config"),
            ("topics:\n  a b: {}", "2: the topic name"),
            ("topics:\n  __cordwood_groups: {}", "2: __cordwood_groups is an internal topic"),
            ("topics:\n  - name: a", "1: expected keys and values"),
            ("\ntopic: {}", "2: unknown key topic"),
            ("topic_defaults:\n  partitions: many", "2: partitions must be"),
            (
                "groups:\n  g:\n    share.delivery.count.limit: 0",
                "3: share.delivery.count.limit must be"
            ),
            ("schemas:\n  s:\n    level: sideways", "3: level cannot be"),
            ("schemas:\n  s:\n    file: gone.avsc", "3: no gone.avsc"),
            ("schemas:\n  s:\n    text: '{}'", "2: the schema needs type"),
            ("schemas:\n  s:\n    text: {type: int}", "3: text must be a single value"),
            ("acl:\n  rules:\n  - allow: a\n    topic: t", "3: a rule needs operations"),
            (
                "acl:\n  rules:\n  - allow: a\n    operations: reed\n    topic: t",
                "4: unknown operation"
            ),
            (
                "acl:\n  rules:\n  - {allow: a, operations: all, cluster: no}",
                "3: a rule needs a topic"
            ),
            ("acl:\n  rules:\n  - allow: a\n    from:", "4: from has no value"),
            ("acl:\n  rules:\n  - allow: *", "3: invalid YAML"),
            ("quotas:\n- user: a\n  write: 0", "3: producer_byte_rate must be"),
            ("quotas:\n- user: a", "2: a quota needs write"),
            (
                "topics: {}\nignore_topics:\n- a\n- '*-changelog'",
                "4: \"*-changelog\" in ignore_topics"
            ),
            ("topics: {}\nignore_topics: a-*, b-*", "2: \"a-*, b-*\" in ignore_topics"),
            ("# nothing", " the file describes nothing"),
        ])
    func errors(text: String, beginning: String) {
        let fault = #expect(throws: Fault.self) { try ClusterFile(text: text) }
        #expect(
            fault?.message.hasPrefix("cluster.yaml:" + beginning) == true, "\(fault?.message ?? "")"
        )
    }
}
