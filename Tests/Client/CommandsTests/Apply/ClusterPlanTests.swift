// SPDX-License-Identifier: Apache-2.0

import AccessCore
import ClusterCore
import Faults
import Testing

@testable import Commands

@Suite("The difference between a file and a cluster")
struct ClusterPlanTests {
    private static let everything = """
        topics: {a: {retention.ms: 30d}, b: {}}
        groups: {g: {share.delivery.count.limit: 3}}
        schemas: {b-value: {type: avro, text: '"int"'}}
        acl: {rules: [{allow: bob, operations: read, topic: a}]}
        quotas: [{user: bob, write: 10MB}]
        """
    private static let almostNothing =
        "{topics: {a: {}}, groups: {}, schemas: {}, acl: {rules: []}, quotas: []}"

    // MARK: Pruning

    @Test("without pruning, everything that the file lacks stays and is named")
    func keeps() throws {
        let plan = try ModelCluster(Self.everything).plan(Self.almostNothing)
        #expect(plan.changes == [])
        #expect(
            plan.unlisted == [
                "retention.ms of topic a", "share.delivery.count.limit of group g",
                "subject b-value",
                "quota write of user bob", "topic b", "rule bob ALLOW READ TOPIC a",
            ])
    }

    @Test("pruning removes what the sections lack")
    func prunes() throws {
        #expect(
            try ModelCluster(Self.everything).lines(Self.almostNothing, prunes: true) == [
                "change topic a [retention.ms: 30d -> default]",
                "change group g [share.delivery.count.limit: 3 -> default]",
                "delete subject b-value [hides 1 version]", "delete quota write of user bob [10MB]",
                "delete topic b", "delete rule bob ALLOW READ TOPIC a",
            ])
    }

    @Test("pruning spares absent sections, and ignored, mirrored and built-in topics")
    func spares() throws {
        var cluster = try ModelCluster(Self.everything)
        #expect(try cluster.lines("acl: {mode: off}", prunes: true) == [])
        cluster.state.topics["a"]?.mirror = "old"
        try cluster.apply("topics: {default: {}}")
        #expect(
            try cluster.lines("{topics: {}, schemas: {}, ignore_topics: b}", prunes: true) == [])
        #expect(try cluster.lines("topics: {a: {partitions: 9}}") == [])
        #expect(try !cluster.export().contains("retention.ms"))
    }

    @Test("a regular expression among the ignored topics does not let its topics be pruned")
    func regularExpression() throws {
        var cluster = try ModelCluster("topics: {app-1: {}}")
        let file = "topics: {}\nignore_topics: app.*"
        #expect(
            cluster.refusal(file, prunes: true)
                == "cluster.yaml:2: app.* matches no topic, so --prune would delete app-1")
        try cluster.apply("topics: {app.log: {}}")
        #expect(try cluster.lines(file, prunes: true) == ["delete topic app-1"])
    }

    @Test("the dead-letter topic of a group in the file is not pruned")
    func deadLetterTopic() throws {
        let group = "groups: {g: {errors.deadletterqueue.topic.name: dlq.g}}\n"
        let cluster = try ModelCluster(
            group + "topics: {dlq.g: {errors.deadletterqueue.group.enable: true}}")
        #expect(
            cluster.refusal(group + "topics: {}", prunes: true)
                == "cluster.yaml:1: --prune would delete dlq.g, the dead-letter topic of g")
    }

    // MARK: Topics and groups

    @Test("a setting is reset on request, and partitions only grow")
    func topics() throws {
        let cluster = try ModelCluster("topics: {a: {partitions: 2, retention.ms: 1d}}")
        #expect(
            try cluster.lines("topics: {a: {partitions: 3, retention.ms: default}}") == [
                "change topic a [retention.ms: 1d -> default]",
                "change topic a [partitions: 2 -> 3]",
            ])
        #expect(
            cluster.refusal("topics:\n  a: {partitions: 1}")
                == "cluster.yaml:2: a has 2 partitions, which cannot be reduced to 1")
    }

    @Test("a stored durability that a flush setting has hidden is replaced")
    func durability() throws {
        var cluster = try ModelCluster("topics: {a: {durability: os, flush.messages: 1}}")
        #expect(try cluster.lines("topics: {a: {durability: os, flush.messages: 1}}") == [])
        try cluster.apply("topics: {a: {durability: fsync}}", prunes: true)
        #expect(cluster.settings(of: "a").durability == .fsync)
    }

    @Test("a new default policy reaches an existing topic only if the file says so")
    func defaultPolicy() throws {
        let cluster = try ModelCluster("topics: {a: {}}")
        let defaults = "topic_defaults: {cleanup.policy: compact}\n"
        var (kept, changed) = (cluster, cluster)
        try kept.apply(defaults + "topics: {a: {retention.ms: 1d}}")
        #expect(kept.settings(of: "a").cleanupPolicy == .delete)
        #expect(
            cluster.refusal(defaults + "topics: {a: {}}", prunes: true)?.contains("would keep")
                == true)
        try changed.apply(defaults + "topics: {a: {cleanup.policy: default}}", prunes: true)
        #expect(changed.settings(of: "a").cleanupPolicy == .compact)
        #expect(changed.state.topics["a"]?.settings == [:])
    }

    @Test("a group's settings are checked against the topics of the file")
    func groups() throws {
        let cluster = try ModelCluster()
        let group = "groups: {g: {errors.deadletterqueue.topic.name: dlq.g}}\n"
        #expect(
            cluster.refusal(group) == "cluster.yaml:1: the dead-letter topic dlq.g does not exist")
        let topic = "topics: {dlq.g: {errors.deadletterqueue.group.enable: true}}"
        #expect(
            try cluster.lines(group + topic).map { $0.prefix(12) } == [
                "create topic", "change group",
            ])
        #expect(
            cluster.refusal("groups: {g: {share.heartbeat.interval.ms: 1m}}")?.contains("less than")
                == true)
    }

    // MARK: Access

    @Test(
        "rules are refused unless they leave the caller in control",
        arguments: [
            ("{allow: ops, operations: alter, cluster: true}", true),
            ("{allow: 'User:ops', operations: all, cluster: true, from: 10.0.0.0/8}", true),
            ("{allow: 'Group:corp/sre', operations: alter, cluster: true}", true),
            ("{allow: ops, operations: alter, cluster: true, from: 192.0.2.1}", false),
            ("{allow: ops, operations: describe, cluster: true}", false),
            (
                "{allow: ops, operations: all, cluster: true}, {deny: '*', operations: describe, cluster: true}",
                false
            ),
        ])
    func lockout(rules: String, isAccepted: Bool) throws {
        var cluster = try ModelCluster()
        let text = "acl: {mode: enforce, rules: [\(rules)]}"
        #expect(try cluster.lines(text).last == "change acl [mode: off -> enforce]")
        cluster.state.caller = .init(
            principal: Principal(name: "ops", proof: .password), host: "10.1.2.3",
            isAdministrator: false)
        cluster.state.caller.principal.groups = ["corp/sre"]
        #expect(((try? cluster.plan(text)) != nil) == isAccepted)
    }

    @Test("two spellings of one user's quota are refused")
    func quotas() throws {
        #expect(
            try ModelCluster().refusal("quotas:\n- {user: a, read: 1}\n- {user: 'User:a', read: 2}")
                == "cluster.yaml:3: the quota read of user User:a is already set at cluster.yaml:2")
    }

    // MARK: Schemas

    private static let item = #"'{"type": "fixed", "name": "Item", "size": 1}'"#
    private static let order = """
          order:
            type: avro
            text: '{"type": "array", "items": "Item"}'
            references: {name: Item, subject: item}
        """

    @Test("a schema is registered after those that it references, and deleted before them")
    func references() throws {
        var cluster = try ModelCluster()
        let text = "schemas:\n\(Self.order)\n  item: {type: avro, text: \(Self.item)}"
        #expect(
            cluster.refusal("schemas:\n\(Self.order)")?.hasSuffix("item, which has no version")
                == true)
        #expect(try cluster.lines(text) == ["create schema item:1", "create schema order:1"])
        try cluster.apply(text)
        #expect(
            try cluster.lines("schemas: {}", prunes: true).map { $0.prefix(19) }
                == ["delete subject orde", "delete subject item"])
        #expect(
            cluster.refusal("schemas:\n\(Self.order)", prunes: true)?.hasSuffix(
                "order references it") == true)
    }

    @Test("references that form a cycle are refused")
    func cycle() throws {
        let item = "  item: {type: avro, text: \(Self.item), references: {name: O, subject: order}}"
        #expect(
            try ModelCluster().refusal("schemas:\n\(Self.order)\n\(item)")?.hasSuffix("a cycle")
                == true)
    }

    @Test("each new version is checked against the one before it, under the file's level")
    func compatibility() throws {
        let versions = """
                versions:
                - {type: avro, text: '"long"'}
                - {type: avro, text: '"int"'}
            """
        var cluster = try ModelCluster()
        #expect(
            cluster.refusal("schemas:\n  s:\n\(versions)")?.hasPrefix(
                "cluster.yaml:5: s: the schema is not BACKWARD compatible with version 1") == true)
        try cluster.apply("schemas:\n  s:\n    level: forward\n\(versions)")
        #expect(try !cluster.export().contains("unchecked"))
        try cluster.apply("schemas: {s: {level: default}}")
        #expect(try cluster.export().contains("unchecked: true"))
    }

    @Test("an earlier version in the file neither deletes nor hides a later one")
    func earlierVersion() throws {
        var cluster = try ModelCluster(#"schemas: {s: {type: avro, text: '"int"'}}"#)
        try cluster.apply(#"schemas: {s: {type: avro, text: '"long"'}}"#, prunes: true)
        let plan = try cluster.plan(
            #"schemas: {s: {type: avro, text: '{"type": "int"}'}}"#, prunes: true)
        #expect(plan.changes == [])
        #expect(plan.notes == ["the file ends with version 1 of s; the latest is 2"])
    }
}
