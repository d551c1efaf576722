// SPDX-License-Identifier: Apache-2.0

internal import Sasl

extension SettingsTable {
    /// Settings for Kafka clients.
    static let kafka: [SettingDefinition] = [
        SettingDefinition(
            "kafka.sasl.mechanisms", \.kafka.saslMechanisms,
            range: "some of \(text(of: SaslMechanism.allCases)), or nothing",
            about: """
                How Kafka clients log in, before any other request. Nothing lets all clients in that \
                can connect. PLAIN sends the password itself, so it is offered over TLS and to \
                clients on this machine only. A change is for new connections.
                """,
            takesList: true, render: { text(of: $0) }, parse: { mechanisms(in: $0) }
        ).shared.reloaded,
        .milliseconds(
            "kafka.sasl.session", \.kafka.saslSessionMax, in: 0...(30 * 86_400_000),
            isEndless: false,
            about: """
                How long a login is good for; 0 for as long as the connection. After it, clients \
                log in again over the same connection, or over a new one if they cannot (KIP-368).
                """
        ).reloaded,
        .toggle(
            "kafka.auto_create_topics", \.kafka.autoCreateTopics,
            about: """
                Create a topic that a Kafka client asks for by name and that is missing, unless \
                the client forbids it.
                """
        ).shared.reloaded,
        .size(
            "kafka.limits.request", \.kafka.requestBytes, in: (1 << 10)...(1 << 30),
            about: "The largest request. A connection that announces more is closed."
        ).reloaded,
        .size(
            "kafka.limits.fetch", \.kafka.fetchBytes, in: (1 << 10)...(1 << 30),
            about: """
                The largest answer to a fetch, whatever the client asks for. A batch that is \
                larger alone comes whole.
                """
        ).reloaded,
        .size(
            "kafka.limits.connection", \.kafka.connectionBytes, in: (64 << 10)...(1 << 30),
            about: """
                Requests under way on one connection. Beyond it the connection is read no \
                further until some are answered.
                """
        ).reloaded,
        .size(
            "kafka.limits.total", \.kafka.totalBytes, in: (1 << 20)...(64 << 30),
            about: """
                Requests under way on all connections. Beyond it none is read further until half \
                of it is answered.
                """),
        .milliseconds(
            "kafka.groups.session.min", \.kafka.groupSessionMin, in: 100...3_600_000,
            isEndless: false,
            about: """
                The least session timeout that a member of a consumer group may ask for. Below \
                some seconds a pause of its runtime counts as its death.
                """
        ).shared,
        .milliseconds(
            "kafka.groups.session.max", \.kafka.groupSessionMax, in: 1000...86_400_000,
            isEndless: false,
            about: "The greatest: how long a dead member may hold up its partitions."
        ).shared,
        .milliseconds(
            "kafka.groups.join_delay", \.kafka.groupJoinDelay, in: 0...300_000,
            isEndless: false,
            about: """
                How long an empty group waits for further members before its first generation, \
                so that those who are started together share one rebalance.
                """),
        .count(
            "kafka.groups.members", \.kafka.groupMembers, in: 1...100_000,
            about: "Members of one consumer group. One that comes beyond is refused."),
        .milliseconds(
            "kafka.groups.offset_retention", \.kafka.offsetRetention,
            in: 60_000...(3650 * 86_400_000), isEndless: true,
            about: """
                How long the committed offsets of a group without members are kept; -1 for as \
                long as their topic.
                """
        ).shared,
        .milliseconds(
            "kafka.transactions.timeout_max", \.kafka.transactionTimeoutMax, in: 1000...86_400_000,
            isEndless: false,
            about: """
                The longest `transaction.timeout.ms` that a producer may ask for. An open transaction \
                holds up the readers of committed records for that long.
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
                Transactional ids of one coordinator; a cluster has eight coordinators, a standalone \
                server one. A producer with a further id is refused.
                """
        ).shared,
    ]

    /// Parses a list of SASL mechanisms.
    static func mechanisms(in text: String) -> [SaslMechanism]? {
        let names = text.split { $0 == "," || $0.isWhitespace }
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
                The largest record or batch that a request may carry, whatever the topic allows. \
                A message may have 64 KiB more. If limits.queue is less than the default, the \
                default is limits.queue, but at least 4MiB.
                """),
        .size(
            "limits.queue", \.limits.queueBytes, in: (1 << 16)...(4 << 30),
            about: """
                Records that may wait to be written in one partition; producers beyond are slowed \
                down or told to try again.
                """),
        .count(
            "limits.streams", \.limits.streams, in: 1...65_536,
            about: "Calls at a time on one connection."),
        .count(
            "limits.connection.per_address", \.limits.connectionsPerAddress, in: 1...1_000_000,
            about: """
                Connections at a time from one address, which may be that of a whole network behind \
                NAT. Those beyond are closed at once. Lower it where strangers can connect.
                """
        ).reloaded,
        .count(
            "limits.connection.total", \.limits.connections, in: 1...1_000_000,
            about: "Connections at a time. Those beyond are closed at once."
        ).reloaded,
        .duration(
            "limits.connection.idle", \.limits.connectionIdle,
            in: .seconds(1)...(.seconds(30 * 86_400)),
            about: "How long a connection may stay without a call."),
        .duration(
            "limits.connection.age", \.limits.connectionAge,
            in: .seconds(1)...(.seconds(30 * 86_400)),
            about: """
                How long a connection may exist before the client is asked to open another, so \
                that load spreads again.
                """),
        .duration(
            "limits.connection.grace", \.limits.connectionGrace,
            in: .seconds(1)...(.seconds(86_400)),
            about: """
                How long calls may go on once the client was asked. Those that are left then end with \
                UNAVAILABLE, and clients of Cordwood go on over another connection.
                """),
        .duration(
            "limits.handshake", \.limits.handshake, in: .milliseconds(10)...(.seconds(600)),
            about: "How long a new connection may take until it speaks HTTP/2."),
        .duration(
            "limits.keepalive.time", \.limits.keepaliveTime,
            in: .milliseconds(100)...(.seconds(86_400)),
            about: "Silence of a client after which it is asked whether it is still there."),
        .duration(
            "limits.keepalive.timeout", \.limits.keepaliveTimeout,
            in: .milliseconds(100)...(.seconds(3600)),
            about: "How long the client may take to answer that before it is taken as gone."),
        .duration(
            "limits.keepalive.client_min", \.limits.clientPingInterval,
            in: .zero...(.seconds(86_400)),
            about: """
                The shortest time between keepalive pings of a client without calls. One that \
                pings more often is disconnected.
                """),
    ]
}
