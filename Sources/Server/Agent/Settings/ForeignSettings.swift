// SPDX-License-Identifier: Apache-2.0

internal import ClusterCore

/// The settings of Kafka's `server.properties` and of Redpanda, with their equivalents.
///
/// The names are not aliases, because most of them differ from their equivalents in the form of
/// the value or in its meaning.
enum ForeignSettings {
    /// The counterpart of some foreign settings.
    enum Equivalent {
        /// A key, with the difference in its value if there is one.
        case key(String, note: String? = nil)
        /// No single key corresponds; the text says what to do instead.
        case advice(String)
    }

    private static let duration = "with a unit, such as 30s or 7d"
    private static let address = "as host:port without a protocol"

    static let table: [(names: [String], equivalent: Equivalent)] = [
        (
            ["log.dirs", "log.dir", "metadata.log.dir", "data_directory"],
            .key("data_dir", note: "with one directory")
        ),
        (
            ["broker.id", "node_id"],
            .key("node.id", note: "which is a name; the cluster assigns the numbers")
        ),
        (["broker.rack", "rack"], .key("node.rack")),
        (
            ["listeners", "kafka_api"],
            .key(
                "listen.kafka.address",
                note: "\(address); listen.kafka.named.NAME.address adds listeners")
        ),
        (
            [
                "advertised.listeners", "advertised.host.name", "advertised.port",
                "advertised_kafka_api",
            ], .key("listen.kafka.advertise", note: address)
        ),
        (
            ["inter.broker.listener.name", "controller.listener.names", "rpc_server"],
            .key("listen.peers.address", note: address)
        ),
        (["advertised_rpc_api"], .key("listen.peers.advertise", note: address)),
        (
            ["listener.security.protocol.map"],
            .key(
                "tls.kafka.mode", note: "with kafka.sasl.mechanisms; named listeners have their own"
            )
        ),
        (
            [
                "controller.quorum.voters", "controller.quorum.bootstrap.servers",
                "zookeeper.connect", "seed_servers",
            ],
            .key(
                "gossip.seeds",
                note: "with the gossip addresses of the servers: see docs/guides/cluster.md")
        ),
        (
            ["auto.create.topics.enable", "auto_create_topics_enabled"],
            .key("kafka.auto_create_topics")
        ),
        (["num.network.threads"], .key("listen.threads")),
        (["num.io.threads"], .key("log.shards")),
        (["socket.request.max.bytes"], .key("kafka.limits.request")),
        (["fetch.max.bytes"], .key("kafka.limits.fetch")),
        (["queued.max.request.bytes"], .key("kafka.limits.total")),
        (["max.connections", "kafka_connections_max"], .key("limits.connection.total")),
        (
            ["max.connections.per.ip", "kafka_connections_max_per_ip"],
            .key("limits.connection.per_address")
        ),
        (["connections.max.idle.ms"], .key("limits.connection.idle", note: duration)),
        (["connections.max.reauth.ms"], .key("kafka.sasl.session", note: duration)),
        (["group.initial.rebalance.delay.ms"], .key("kafka.groups.join_delay", note: duration)),
        (["group.min.session.timeout.ms"], .key("kafka.groups.session.min", note: duration)),
        (["group.max.session.timeout.ms"], .key("kafka.groups.session.max", note: duration)),
        (["group.max.size"], .key("kafka.groups.members")),
        (["offsets.retention.minutes"], .key("kafka.groups.offset_retention", note: duration)),
        (["transaction.max.timeout.ms"], .key("kafka.transactions.timeout_max", note: duration)),
        (
            ["transactional.id.expiration.ms"],
            .key("kafka.transactions.id_retention", note: duration)
        ),
        (["log.cleaner.dedupe.buffer.size"], .key("compaction.memory")),
        (["log.cleaner.io.max.bytes.per.second"], .key("compaction.rate")),
        (["log.cleaner.backoff.ms"], .key("compaction.interval", note: duration)),
        (["follower.replication.throttled.rate"], .key("leader.replication.throttled.rate")),
        (
            ["remote.log.storage.system.enable", "cloud_storage_enabled", "cloud_storage_bucket"],
            .key("remote.bucket", note: "with the name of the bucket")
        ),
        (
            [
                "ssl.keystore.location", "ssl.keystore.type", "ssl.keystore.password",
                "ssl.key.password",
            ], .key("tls.cert", note: "with tls.key; both are PEM files without a password")
        ),
        (
            ["ssl.truststore.location", "ssl.truststore.type", "ssl.truststore.password"],
            .key("tls.ca", note: "a PEM file")
        ),
        (["ssl.client.auth"], .key("tls.client_auth")),
        (["ssl.principal.mapping.rules"], .key("tls.principal")),
        (
            ["sasl.enabled.mechanisms", "enable_sasl", "sasl_mechanisms"],
            .key("kafka.sasl.mechanisms")
        ),
        (["super.users", "superusers"], .key("auth.admins")),
        (
            [
                "authorizer.class.name", "allow.everyone.if.no.acl.found",
                "kafka_enable_authorization",
            ], .advice("Remove it. `cordwood acl mode enforce` turns the access rules on.")
        ),
        (
            ["process.roles"],
            .advice("Remove it: any server can hold data and become the controller.")
        ),
        (
            [
                "offsets.topic.replication.factor", "offsets.topic.num.partitions",
                "transaction.state.log.replication.factor", "transaction.state.log.min.isr",
                "share.coordinator.state.topic.replication.factor",
                "share.coordinator.state.topic.min.isr",
            ], .advice("Remove it: the cluster manages the replicas of its internal logs.")
        ),
        (
            ["min.insync.replicas", "unclean.leader.election.enable", "replica.lag.time.max.ms"],
            .advice("Remove it: writes and elections always need a majority of the replicas.")
        ),
        (
            [
                "socket.send.buffer.bytes", "socket.receive.buffer.bytes", "queued.max.requests",
                "num.recovery.threads.per.data.dir", "num.replica.fetchers", "background.threads",
                "replica.fetch.max.bytes", "log.retention.check.interval.ms", "log.cleaner.enable",
                "log.cleaner.threads", "delete.topic.enable", "auto.leader.rebalance.enable",
                "controlled.shutdown.enable", "inter.broker.protocol.version",
                "zookeeper.connection.timeout.ms", "zookeeper.session.timeout.ms",
            ], .advice("Remove it: this setting of Kafka has no equivalent.")
        ),
        (["developer_mode"], .advice("Remove it. `cordwood dev` runs a development server.")),
    ]

    /// The hint for an unknown key or variable; `nil` if it is no foreign setting.
    static func hint(for name: String) -> String? {
        spellings(of: name).lazy.compactMap { tableHint(for: $0) ?? topicHint(for: $0) }.first
    }

    /// The foreign names that a key or variable may stand for.
    private static func spellings(of name: String) -> [String] {
        let name = name.lowercased()
        let prefix = ["cordwood_", "redpanda."].first(where: name.hasPrefix) ?? ""
        let bare = String(name.dropFirst(prefix.count))
        return [name, bare, String(bare.map { $0 == "_" ? "." : $0 })]
    }

    private static func tableHint(for name: String) -> String? {
        // Redpanda writes an address as a section with the keys `address` and `port`.
        let row = table.first {
            $0.names.contains { [$0, "\($0).address", "\($0).port"].contains(name) }
        }
        return row.map { row in
            switch row.equivalent {
            case .key(let key, let note): "Use \(key)\(note.map { ", \($0)" } ?? "")."
            case .advice(let text): text
            }
        }
    }

    /// The hint for a setting of topics, under Kafka's name for its default or under its own.
    private static func topicHint(for name: String) -> String? {
        let setting = ForeignTopicSettings.equivalent(of: name) ?? name
        let key = "topics.default.\(setting)"
        if SettingsReference.keys.contains(key) {
            return ForeignTopicSettings.hint(from: name, to: key)
        }
        if TopicDefaults.names.contains(setting) {
            return "Set it in the running cluster: cordwood topic defaults --set \(setting)=VALUE"
        }
        guard TopicSettingDefinition.named(setting) != nil else { return nil }
        return "Set it for each topic: cordwood topic config TOPIC --set \(setting)=VALUE"
    }
}
