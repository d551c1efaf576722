// SPDX-License-Identifier: Apache-2.0

import Bytes

/// Writes valid cluster files from a small set of names, so that two of them overlap.
struct RandomClusterFile {
    static let principals = ["ann", "User:bob", "*", "Group:corp/ops"]

    private static let defaults = [
        "retention.ms": ["1h", "7d", "-1", "2592000000"], "retention.bytes": ["1GiB", "5MB", "-1"],
        "cleanup.policy": ["delete", "compact", "[delete, compact]"],
        "durability": ["os", "FSYNC", "interval(2s)"],
    ]
    private static let topicSettings = [
        "flush.ms": ["0", "1s"], "min.insync.replicas": ["1"],
        "min.cleanable.dirty.ratio": ["0.50", "1"],
        "leader.replication.throttled.replicas": ["''", "'*'", "'0:1, 1:2'"],
        "message.format.version": ["'null'", "'a: b # c'", "'<<'"],
    ]
    private static let groupSettings = [
        "share.auto.offset.reset": ["Earliest", "'by_duration:12h'"],
        "consumer.session.timeout.ms": ["1m", "30000"],
    ]

    var random: SplitMix64

    mutating func text() -> String {
        let topics = some(["a", "b.c", "123", "'null'"]).map { name in
            var settings = settings(Self.defaults.merging(Self.topicSettings) { $1 })
            // Pruning needs a stated policy where the default one changes.
            if !settings.contains(where: { $0.hasPrefix("cleanup") }) {
                settings.append("cleanup.policy: default")
            }
            return "\(name): \(Self.map(settings))"
        }
        let groups = some(["g", "'é *'", "\"two\\nlines\"", "'~'"]).map {
            "\($0): \(Self.map(settings(Self.groupSettings)))"
        }
        let rules = (0..<Int.random(in: 0...8, using: &random)).map { _ in rule() }
        let quotas = some(["user: 'User:bob'", "user: '*', client_id: c", "client_id: c"]).map {
            "{\($0), \(pick(["write", "read"])): \(pick(["10MB", "1MiB", "1001"]))}"
        }
        return """
            topic_defaults: \(Self.map(settings(Self.defaults)))
            topics: \(Self.map(topics))
            groups: \(Self.map(groups))
            schema_defaults: \(Self.map(settings(["level": ["none", "FULL"], "normalize": ["yes", "no"]])))
            schemas: \(Self.map(subjects()))
            acl: {mode: \(pick(["off", "watch", "enforce", "enforce"])), rules: [\(rules.joined(separator: ", "))]}
            quotas: [\(quotas.joined(separator: ", "))]
            """
    }

    private mutating func rule() -> String {
        let resource = pick([
            "topic: a", "topic: 'a*'", "topic: '*'", "topic: ab", "cluster: true",
            "group: 'g*', literal: true", "group: 'g*'",
        ])
        return "{\(pick(["allow", "allow", "deny"])): '\(pick(Self.principals))', \(resource), "
            + "operations: \(pick(["read", "[write, delete]", "all", "alter", "create"])), "
            + "from: '\(pick(["*", "*", "10.0.0.0/8"]))'}"
    }

    private mutating func subjects() -> [String] {
        let avro = some([#""int""#, #"{"type":  "string"}"#, #"[ "null", "long" ]"#]).map {
            "{type: avro, unchecked: true, text: '\($0)'\(pick(["", #", metadata: '{"sensitive": ["b", "a"]}'"#]))}"
        }
        let proto = some(["", "int32 b = 2; int32 a = 1;"]).map {
            "{type: protobuf, unchecked: true, text: 'syntax = \"proto3\"; /* c */ message M { \($0) }'}"
        }
        let user = """
            {type: protobuf, unchecked: true, references: {name: m.proto, subject: proto}, \
            text: 'syntax = "proto3"; import "m.proto"; message N { M m = 1; }'}
            """
        let all = [("user", proto.isEmpty ? [] : [user]), ("avro", avro), ("proto", proto)]
        return all.filter { !$0.1.isEmpty }.map { name, versions in
            "\(name): "
                + Self.map(
                    settings(["level": ["backward"]]) + [
                        "versions: [\(versions.joined(separator: ", "))]"
                    ])
        }
    }

    private mutating func settings(_ choices: [String: [String]]) -> [String] {
        some(choices.sorted { $0.key < $1.key }).map {
            "\($0.key): \(pick($0.value + ["default"]))"
        }
    }

    private mutating func some<Value>(_ values: [Value]) -> [Value] {
        values.filter { _ in Bool.random(using: &random) }.shuffled(using: &random)
    }

    private mutating func pick(_ values: [String]) -> String {
        values[Int.random(in: values.indices, using: &random)]
    }

    private static func map(_ entries: [String]) -> String {
        "{\(entries.joined(separator: ", "))}"
    }
}
