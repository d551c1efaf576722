// SPDX-License-Identifier: Apache-2.0

internal import BrokerRuntime
internal import ClusterCore
internal import Logging
internal import Telemetry

/// The table of all keys: a new setting is a field of ``Settings`` and a row here.
enum SettingsTable {
    /// A group of keys, with its heading on the reference page.
    struct Section: Sendable {
        var title: String
        var definitions: [SettingDefinition]
    }

    /// All keys, in the order of the reference page.
    static let sections: [Section] = [
        Section(title: "Node", definitions: node),
        Section(title: "Listening", definitions: listen),
        Section(title: "TLS", definitions: tls),
        Section(title: "Access rules", definitions: access),
        Section(title: "Other servers", definitions: gossip),
        Section(title: "Kafka clients", definitions: kafka),
        Section(title: "Topics", definitions: topics),
        Section(title: "Disk", definitions: disk),
        Section(title: "Compaction", definitions: compaction),
        Section(title: "Object storage", definitions: remote),
        Section(title: "Memory", definitions: memory),
        Section(title: "Limits", definitions: limits),
        Section(title: "Logs", definitions: logs),
        Section(title: "Metrics", definitions: metrics),
        Section(title: "Traces", definitions: telemetry),
        Section(title: "Stopping", definitions: shutdown),
    ]

    /// All keys but those of named Kafka listeners.
    static let definitions = sections.flatMap(\.definitions)

    /// The prefix of the keys that hold the defaults of topic settings.
    static let topicPrefix = "topics.default."

    /// The key of the default number of partitions, which is fixed when a topic is created and so
    /// is no setting of the topic.
    static let partitionsKey = "topics.default.partitions"

    private static let node: [SettingDefinition] = [
        .text(
            "node.id", \.nodeID, range: "1 to 64 characters of A-Z a-z 0-9 . _ -",
            about: """
                Name of the server in logs, responses and the member list. It must be unique in \
                the cluster: a second server with the same name is rejected.
                """,
            isValid: isName),
        .text(
            "node.rack", \.rack, range: "up to 64 characters of A-Z a-z 0-9 . _ -, or empty",
            about: """
                Rack or availability zone of the server. The replicas of a partition are spread \
                over as many racks as possible.
                """,
            isValid: { $0.isEmpty || isName($0) }),
        .path(
            "data_dir", \.dataDirectory, isOptional: false,
            about: """
                One directory for all of the server's data. It is created if missing, and only one \
                server can use it at a time. A dedicated disk is recommended.
                """),
        .text(
            "book.topic", \.bookTopic, range: "a topic name",
            about: """
                Topic whose first partition is served by log.v1.Log. It is created at startup if \
                missing.
                """,
            isValid: {
                (1...249).contains($0.utf8.count) && $0 != "." && $0 != ".."
                    && $0.utf8.allSatisfy(isNameByte)
            }
        ).shared,
    ]

    private static let listen: [SettingDefinition] = [
        SettingDefinition(
            "listen.grpc.address", \.listen.grpcAddress,
            range: "host:port, [IPv6]:port or :port, port 0 to 65535",
            about: """
                Listen address for gRPC. Port 0 selects a free port. Non-loopback addresses \
                require TLS or insecure_allow_plaintext.
                """,
            render: \.description, parse: ListenAddress.init(listening:)),
        .text(
            "listen.grpc.advertise", \.listen.grpcAdvertise, range: "host:port, or empty",
            about: """
                gRPC address advertised to clients by GetServers. Set it if clients cannot connect \
                to the listen address. If empty, the listen address is used.
                """,
            isValid: { $0.isEmpty || ListenAddress($0) != nil }),
        .listener(
            "listen.kafka.address", \.listen.kafkaAddress,
            about: """
                Listen address for Kafka clients. Port 0 selects a free port; none disables the \
                listener. Non-loopback addresses require TLS or insecure_allow_plaintext.
                """),
        .text(
            "listen.kafka.advertise", \.listen.kafkaAdvertise, range: "host:port, or empty",
            about: """
                Address advertised to Kafka clients. If empty, each client receives the local \
                address of its connection. Set it when addresses are translated, as with a \
                published container port.
                """,
            isValid: { $0.isEmpty || ListenAddress($0) != nil }),
        .listener(
            "listen.admin.address", \.listen.adminAddress,
            about: """
                HTTP listen address for the console, metrics and health probes. Port 0 selects a \
                free port; none disables the listener. Non-loopback addresses require TLS or \
                insecure_allow_plaintext. If the address cannot be bound, the server logs an error \
                and runs without it.
                """),
        .text(
            "listen.admin.advertise", \.listen.adminAdvertise, range: "a host name, or empty",
            about: """
                Additional host name by which browsers reach listen.admin.address, such as a \
                proxy's. IP addresses, localhost and the names in the certificate are always \
                accepted.
                """,
            isValid: { $0.utf8.allSatisfy(isNameByte) }),
        .text(
            "listen.admin.origin", \.listen.adminOrigin,
            range: "an origin without a path, such as https://ops.example.com, or empty",
            about: """
                Scheme, host and port under which browsers reach the console through a reverse \
                proxy. The server accepts changes from pages of this origin, and its host name in \
                the Host header. Omit the port if it is the scheme's default.
                """,
            isValid: { $0.isEmpty || isOrigin($0) }),
        .listener(
            "listen.schemas.address", \.listen.schemasAddress,
            about: """
                HTTP listen address for the API of the schema registry, which has the TLS and the \
                authentication of the admin port. Port 0 selects a free port; none disables the \
                listener. If the address cannot be bound, the server logs an error and runs without it.
                """),
        .text(
            "listen.schemas.advertise", \.listen.schemasAdvertise, range: "a host name, or empty",
            about: """
                Additional host name by which anonymous clients reach listen.schemas.address. IP \
                addresses, names without a dot, those in the certificate, and those that end in \
                .internal, .svc or .svc.cluster.local are always accepted.
                """,
            isValid: { $0.utf8.allSatisfy(isNameByte) }),
        .listener(
            "listen.peers.address", \.listen.peersAddress,
            about: """
                Listen address for replication between servers. Port 0 selects a free port; none \
                runs a standalone server. Non-loopback addresses require gossip keys or \
                insecure_allow_plaintext.
                """),
        .text(
            "listen.peers.advertise", \.listen.peersAdvertise, range: "host:port, or empty",
            about:
                "Peer address advertised to other servers. If empty, the listen address is used.",
            isValid: { $0.isEmpty || ListenAddress($0) != nil }),
        .threads(
            "listen.threads", \.listen.threads, atMost: 64,
            about: """
                Number of network threads; auto is half the cores, from 2 to 16. More threads use \
                more memory, and help only if clients saturate the existing ones.
                """),
        .toggle(
            "insecure_allow_plaintext", \.listen.insecureAllowPlaintext,
            about: """
                Allow connections without TLS, and unencrypted gossip, on non-loopback addresses. \
                Anyone who can reach the ports can then read, write and delete all data. Also \
                allows sending a password or token to the source of a mirror without TLS.
                """),
    ]

    private static let clusterDefault = """
        A cluster stores this default at bootstrap; after that, only `cordwood topic defaults` \
        changes it.
        """

    private static let topics: [SettingDefinition] =
        [
            .count(
                partitionsKey, \.partitionCountDefault, in: 1...1024,
                about:
                    "Default number of partitions for new topics. \(clusterDefault)")
        ]
        + TopicSettingDefinition.all.filter { $0.role == .configurable }.map {
            SettingDefinition(defaultOf: $0, key: topicPrefix + $0.name, note: clusterDefault)
        }

    private static let disk: [SettingDefinition] = [
        .size(
            "disk.low", \.disk.lowBytes, in: 0...(1 << 60),
            about: "Free disk space below which a warning is logged."),
        .size(
            "disk.critical", \.disk.criticalBytes, in: 0...(1 << 60),
            about: """
                Free disk space below which new records are rejected; reads, groups and deletions \
                continue. Writes resume automatically when space is available.
                """),
        .size(
            "disk.reserve", \.disk.reserveBytes, in: 0...(1 << 40),
            about: """
                Disk space that is preallocated, and released when the disk is full so that logs \
                can still be closed and retention can run. Groups must leave half of it free. As \
                much again, at most 4MiB, is kept for starts on a disk without a free byte.
                """),
        .size(
            "disk.scrub", \.disk.scrubBytes, in: 0...(1 << 40),
            about: """
                Bytes per second that the background scrubber reads to detect corrupt segments. \
                With 0, corruption is detected only on reads.
                """),
        .toggle(
            "disk.verify_reads", \.disk.verifiesReads,
            about: "Whether to verify the checksum of each batch that is read."),
        SettingDefinition(
            "wal.size", \.disk.walBytes, range: "size, 4MiB to 1GiB, or 0",
            about: """
                The maximum size of the write-ahead log, in which small appends to many partitions \
                share one sync; 0 syncs each partition individually.
                """,
            render: SettingText.text(bytes:),
            parse: { SettingText.bytes($0).flatMap { BrokerSettings.isWALSize($0) ? $0 : nil } }),
    ]

    private static let compaction: [SettingDefinition] = [
        .share(
            "compaction.memory", \.compaction.memoryBytes, in: (64 << 10)...(64 << 30), oneIn: 10,
            atMost: 128 << 20,
            about: """
                Memory for a compaction pass. A quarter, at most 24 MiB, is reserved for buffers, \
                which need about 16 MiB. The rest holds the key table, at 23 bytes per key. If the \
                new keys do not fit, compaction takes several passes.
                """),
        .size(
            "compaction.rate", \.compaction.bytesPerSecond, in: 0...(1 << 40),
            about: "Maximum bytes per second that compaction reads and writes; 0 for no limit."),
        .duration(
            "compaction.interval", \.compaction.interval, in: .milliseconds(100)...(.seconds(3600)),
            about: "How often the server looks for partitions to compact."),
    ]

    private static let logs: [SettingDefinition] = [
        SettingDefinition(
            "log.level", \.log.level,
            range: "one of \(Logger.Level.allCases.map(\.rawValue).joined(separator: ", "))",
            about: "Minimum log level. warn, err and fatal are also accepted.",
            render: \.rawValue, parse: Logger.Level.init(settingText:)
        ).reloaded,
        .choice(
            "log.format", \.log.format,
            about: "Log format; auto is text on a terminal and JSON otherwise."),
        .toggle(
            "log.requests", \.log.hasRequests,
            about: "Whether to log every client request, with its duration, client and error."
        ).reloaded,
        .threads(
            "log.shards", \.disk.shardCount, atMost: 8,
            about: """
                Number of threads that append to and replicate partitions; auto is half the cores, \
                from 1 to 8. It may differ between servers and across restarts.
                """),
    ]

    private static let metrics: [SettingDefinition] = [
        .toggle(
            "metrics.public", \.areMetricsPublic,
            about: """
                Whether anyone who can reach listen.admin.address may read /metrics, with topic \
                and group names omitted. Otherwise /metrics requires the DESCRIBE permission on \
                the cluster.
                """)
    ]

    private static let shutdown: [SettingDefinition] = [
        .duration(
            "shutdown.grace", \.shutdownGrace, in: .seconds(1)...(.seconds(3600)),
            about: """
                Timeout for a graceful shutdown. Streams are closed immediately. Other calls are \
                cancelled after 80% of the timeout; the rest is reserved for closing the logs.
                """
        ).reloaded,
        .duration(
            "shutdown.wait", \.shutdownWait, in: .zero...(.seconds(86_400)),
            about: """
                How long a server keeps serving after SIGTERM while stopping would leave a \
                partition or the metadata without an in-sync majority. shutdown.grace begins \
                afterwards. A second signal ends the wait. With 0, shutdown begins immediately.
                """),
    ]

    /// Turns the separators of a list into commas, where its entries may contain spaces.
    ///
    /// A line break separates entries, and so does a space before one of the prefixes.
    static func commaSeparated(_ text: String, before prefixes: [String]) -> String {
        var list = ""
        for index in text.indices {
            let isEntry = prefixes.contains { text[index...].hasPrefix($0) }
            if text[index].isNewline || isEntry && list.last?.isWhitespace == true {
                while list.last?.isWhitespace == true { list.removeLast() }
                list.append(",")
            }
            if !text[index].isNewline { list.append(text[index]) }
        }
        return list
    }

    /// Whether a text can be the name of a node or a cluster.
    @Sendable static func isName(_ text: String) -> Bool {
        (1...64).contains(text.utf8.count) && text.utf8.allSatisfy(isNameByte)
    }

    private static func isOrigin(_ text: String) -> Bool {
        guard let scheme = ["http://", "https://"].first(where: text.hasPrefix) else {
            return false
        }
        let host = text.utf8.dropFirst(scheme.utf8.count)
        return !host.isEmpty && host.allSatisfy { isNameByte($0) || ":[]".utf8.contains($0) }
    }

    @Sendable private static func isNameByte(_ byte: UInt8) -> Bool {
        switch byte {
        case UInt8(ascii: "A")...UInt8(ascii: "Z"), UInt8(ascii: "a")...UInt8(ascii: "z"),
            UInt8(ascii: "0")...UInt8(ascii: "9"), UInt8(ascii: "."), UInt8(ascii: "_"),
            UInt8(ascii: "-"):
            true
        default: false
        }
    }
}
