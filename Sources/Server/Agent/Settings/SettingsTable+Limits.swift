// SPDX-License-Identifier: Apache-2.0

internal import BrokerRuntime
internal import ClusterCore
internal import Sasl

extension SettingsTable {
    /// Settings for Kafka clients.
    static let kafka: [SettingDefinition] = [
        SettingDefinition(
            "kafka.sasl.mechanisms", \.kafka.saslMechanisms,
            range: "any of \(text(of: SaslMechanism.allCases)), or empty",
            about: """
                SASL mechanisms with which Kafka clients must authenticate before any other \
                request. If empty, SASL is disabled and any client that can connect is accepted. \
                PLAIN and OAUTHBEARER send the secret in clear text, so they are offered only \
                over TLS and to local clients. Changes apply to new connections.
                """,
            takesList: true, render: { text(of: $0) }, parse: { mechanisms(in: $0) }
        ).shared.reloaded,
        .milliseconds(
            "kafka.sasl.session", \.kafka.saslSessionMax, in: 0...(30 * 86_400_000),
            isEndless: false,
            about: """
                Lifetime of a SASL session; 0 for no limit. Clients then reauthenticate on the \
                same connection (KIP-368), or reconnect if they do not support that. A session \
                of OAUTHBEARER also ends with its token.
                """
        ).reloaded,
        .toggle(
            "kafka.auto_create_topics", \.kafka.autoCreateTopics,
            about: """
                Automatically create a missing topic that a Kafka client requests by name, unless \
                the client disables this.
                """
        ).shared.reloaded,
        .size(
            "kafka.limits.request", \.kafka.requestBytes, in: (1 << 10)...(1 << 30),
            about: """
                Maximum request size. A connection that declares a larger request is closed. Unless it \
                is set, it is at most a quarter of memory.limit.
                """
        ).reloaded,
        .size(
            "kafka.limits.fetch", \.kafka.fetchBytes, in: (1 << 10)...(1 << 30),
            about: """
                Maximum size of a fetch response, regardless of the client's limit. A single batch \
                that exceeds it is still returned in full.
                """
        ).reloaded,
        .size(
            "kafka.limits.connection", \.kafka.connectionBytes, in: (64 << 10)...(1 << 30),
            about: """
                Maximum size of in-flight requests per connection. Above it, the server stops \
                reading from the connection until some requests complete.
                """
        ).reloaded,
        .share(
            "kafka.limits.total", \.kafka.totalBytes, in: (1 << 20)...(64 << 30), oneIn: 8,
            atMost: 512 << 20,
            about: """
                Maximum size of in-flight requests on all connections. Above it, large requests wait \
                before they are read. If it is set, it also caps the default of memory.responses.
                """),
        .milliseconds(
            "kafka.groups.session.min", \.kafka.groupSessionMin, in: 100...3_600_000,
            isEndless: false,
            about: """
                Minimum session timeout that a consumer group member may request. Below a few \
                seconds, a garbage collection pause can expire the session.
                """
        ).shared,
        .milliseconds(
            "kafka.groups.session.max", \.kafka.groupSessionMax, in: 1000...86_400_000,
            isEndless: false,
            about: """
                Maximum session timeout that a member may request, which limits how long a failed \
                member keeps its partitions.
                """
        ).shared,
        .milliseconds(
            "kafka.groups.join_delay", \.kafka.groupJoinDelay, in: 0...300_000,
            isEndless: false,
            about: """
                How long an empty group waits for more members before its first rebalance, so that \
                consumers started together need only one.
                """),
        .count(
            "kafka.groups.members", \.kafka.groupMembers, in: 1...100_000,
            about: "Maximum number of members in a consumer group. Additional members are rejected."
        ),
        .milliseconds(
            "kafka.groups.offset_retention", \.kafka.offsetRetention,
            in: 60_000...(3650 * 86_400_000), isEndless: true,
            about: """
                Retention time for the committed offsets of an empty group, and of topics that a group \
                has left; -1 keeps them until their topic is deleted. It is checked every 10 minutes.
                """
        ).shared,
        .text(
            "kafka.groups.dead_letter_prefix", \.kafka.deadLetterPrefix,
            range: "the beginning of a topic name, or empty",
            about: "Share groups write dead letters only to topics whose names begin with this.",
            // The range explains a refusal.
            isValid: { (try? TopicName.check($0 + "a")) != nil }
        ).shared,
        .milliseconds(
            "kafka.transactions.timeout_max", \.kafka.transactionTimeoutMax, in: 1000...86_400_000,
            isEndless: false,
            about: """
                Maximum `transaction.timeout.ms` that a producer may request. An open transaction \
                can block read_committed consumers for this long.
                """
        ).shared,
        .milliseconds(
            "kafka.transactions.id_retention", \.kafka.transactionalIDRetention,
            in: 1000...(3650 * 86_400_000), isEndless: false,
            about: "How long a transactional id is kept after its last transaction."
        ).shared,
        .count(
            "kafka.transactions.ids", \.kafka.transactionalIDs, in: 1...10_000_000,
            about: """
                Maximum number of transactional ids per coordinator. A cluster has eight \
                coordinators, a standalone server one. At the limit, a new id evicts one that has been \
                idle for limits.producer.idle, or is rejected.
                """
        ).shared,
    ]

    /// Parses a list of SASL mechanisms.
    static func mechanisms(in text: String) -> [SaslMechanism]? {
        let names = words(in: text)
        let mechanisms = names.compactMap { SaslMechanism(rawValue: $0.uppercased()) }
        return mechanisms.count == names.count ? mechanisms : nil
    }

    /// Formats a list of SASL mechanisms.
    static func text(of mechanisms: [SaslMechanism]) -> String {
        mechanisms.map(\.rawValue).joined(separator: ", ")
    }

    /// Limits for clients.
    ///
    /// None of them is left at the gRPC library's defaults, which do not limit calls, idle time or
    /// age.
    static let limits: [SettingDefinition] = [
        .size(
            "limits.record", \.limits.recordBytes, in: (1 << 10)...(64 << 20),
            about: """
                Maximum size of a record or batch in a request, regardless of the topic's limit. A \
                message may be 64 KiB larger. If limits.queue is less than the default, the \
                default is limits.queue, but at least 4MiB.
                """),
        .size(
            "limits.queue", \.limits.queueBytes, in: (1 << 16)...(4 << 30),
            about: """
                Maximum size of records queued for writing per partition. Above it, producers are \
                throttled or receive a retriable error. It is 64KiB while all queues together exceed an \
                eighth of memory.limit.
                """),
        .count(
            "limits.streams", \.limits.streams, in: 1...65_536,
            about: "Maximum number of concurrent calls per connection."),
        .count(
            "limits.open_streams", \.memory.streamsMax, in: 1...10_000_000,
            about: """
                Maximum number of streaming gRPC calls on all connections; further ones fail. Unless it \
                is set, it is at most one per 128KiB of memory.limit.
                """),
        .count(
            "limits.connection.per_address", \.limits.connectionsPerAddress, in: 1...1_000_000,
            about: """
                Maximum number of connections per IP address; clients behind NAT share one \
                address. Additional connections are closed immediately. Lower it if untrusted \
                clients can connect.
                """
        ).reloaded,
        .count(
            "limits.connection.total", \.limits.connections, in: 1...1_000_000,
            about: """
                Maximum number of connections. Additional connections are closed immediately, \
                except that gRPC may exceed it by 16 while other protocols hold connections. Unless it \
                is set, it is at most one per 128KiB of memory.limit.
                """
        ).reloaded,
        .duration(
            "limits.connection.idle", \.limits.connectionIdle,
            in: .seconds(1)...(.seconds(30 * 86_400)),
            about: """
                Idle timeout for connections without an active call. A share consumer also gets the \
                duration of its locks.
                """),
        .duration(
            "limits.connection.age", \.limits.connectionAge,
            in: .seconds(1)...(.seconds(30 * 86_400)),
            about: """
                Maximum age of a connection. The client is then asked to reconnect, which \
                redistributes load.
                """),
        .duration(
            "limits.connection.grace", \.limits.connectionGrace,
            in: .seconds(1)...(.seconds(86_400)),
            about: """
                Grace period for active calls after the client is asked to reconnect. Remaining \
                calls then fail with UNAVAILABLE, and Cordwood clients resume on another \
                connection.
                """),
        .duration(
            "limits.connection.stall", \.memory.stallMax, in: .seconds(1)...(.seconds(86_400)),
            about: """
                How long a client that neither reads its responses nor completes a gRPC request \
                may hold memory that others wait for. Its call or connection is then closed.
                """),
        .duration(
            "limits.producer.idle", \.memory.producerIdleMin,
            in: .seconds(1)...(.seconds(7 * 86_400)),
            about: """
                How long an idle idempotent producer or transactional id is kept even if its table \
                is full. It must exceed the producers' delivery.timeout.ms, or a retry may be \
                stored twice.
                """),
        .duration(
            "limits.handshake", \.limits.handshake, in: .milliseconds(10)...(.seconds(600)),
            about: "Timeout for a new connection to complete the HTTP/2 handshake."),
        .duration(
            "limits.keepalive.time", \.limits.keepaliveTime,
            in: .milliseconds(100)...(.seconds(86_400)),
            about: "Period of client inactivity after which the server sends a keepalive ping."),
        .duration(
            "limits.keepalive.timeout", \.limits.keepaliveTimeout,
            in: .milliseconds(100)...(.seconds(3600)),
            about: """
                How long the server waits for the response to a keepalive ping before it closes \
                the connection.
                """),
        .duration(
            "limits.keepalive.client_min", \.limits.clientPingInterval,
            in: .zero...(.seconds(86_400)),
            about: """
                Minimum interval between keepalive pings from a client without active calls. \
                Clients that ping more often are disconnected.
                """),
    ]
}
