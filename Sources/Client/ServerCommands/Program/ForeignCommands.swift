// SPDX-License-Identifier: Apache-2.0

/// The commands of rpk and the scripts of Kafka, with the commands that do the same.
enum ForeignCommands {
    /// The first words of foreign command lines, and the equivalent without `cordwood`.
    static let table: [(names: [String], equivalent: String)] = [
        (["topic consume", "kafka-console-consumer", "console-consumer"], "consume TOPIC"),
        (["topic produce", "kafka-console-producer", "console-producer"], "produce TOPIC"),
        (["topics", "kafka-topics"], "topic"),
        (
            ["topic alter-config", "topic alter", "configs", "kafka-configs"],
            "topic config TOPIC --set NAME=VALUE"
        ),
        (["topic trim-prefix", "kafka-delete-records"], "topic trim TOPIC --before POSITION"),
        (
            ["topic describe-storage", "topic info", "kafka-get-offsets", "kafka-log-dirs"],
            "topic describe TOPIC"
        ),
        (
            [
                "groups", "consumer-groups", "kafka-consumer-groups", "kafka-share-groups",
                "kafka-groups",
            ], "group"
        ),
        (["group seek", "group reset-offsets"], "group reset GROUP --to POSITION"),
        (["group offset-delete", "group delete-offsets"], "group delete GROUP --topic TOPIC"),
        (
            [
                "cluster info", "cluster metadata", "brokers", "kafka-cluster",
                "kafka-broker-api-versions",
            ], "cluster servers"
        ),
        (["cluster health", "kafka-metadata-quorum", "kafka-features"], "cluster status"),
        (["cluster config"], "config show"),
        (
            ["cluster partitions", "kafka-reassign-partitions"],
            "cluster move TOPIC PARTITION --to SERVERS"
        ),
        (["kafka-leader-election"], "cluster balance"),
        (["cluster decommission", "redpanda admin brokers decommission"], "cluster drain SERVER"),
        (["cluster quotas"], "quota"),
        (["cluster txn", "kafka-transactions"], "transaction"),
        (["security acl", "kafka-acls"], "acl"),
        (["acl create", "acl add"], "acl allow PRINCIPAL OPERATIONS --topic TOPIC"),
        (["acl delete"], "acl remove PRINCIPAL"),
        (["security user", "acl user"], "user"),
        (["user create"], "user add NAME"),
        (["user update"], "user passwd NAME"),
        (["user delete"], "user remove NAME"),
        (["registry"], "schema"),
        (["schema create", "schema register"], "schema add SUBJECT FILE"),
        (["schema get"], "schema show SUBJECT"),
        (["schema check-compatibility"], "schema check SUBJECT FILE"),
        (["profile"], "context"),
        (["start", "redpanda start", "kafka-server-start"], "serve --config FILE"),
        (["container start"], "dev"),
        (["kafka-producer-perf-test"], "bench produce"),
        (["kafka-consumer-perf-test"], "bench consume"),
        (["kafka-dump-log"], "debug dump-segment FILE"),
        (["kafka-mirror-maker", "connect-mirror-maker"], "mirror"),
    ]

    /// The equivalent of a command line that begins with a foreign command.
    static func equivalent(of arguments: [String]) -> String? {
        let words = arguments.map { $0.hasSuffix(".sh") ? $0.dropLast(3) : $0[...] }
        let row = table.first { $0.names.contains { words.starts(with: $0.split(separator: " ")) } }
        return row.map { "cordwood \($0.equivalent)" }
    }
}
