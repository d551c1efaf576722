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
                The node's name in logs, in answers and among the members of its cluster. Give each \
                node of yours its own: of two with one name, the later one is not let in.
                """,
            isValid: isName),
        .text(
            "node.rack", \.rack, range: "up to 64 characters of A-Z a-z 0-9 . _ -, or nothing",
            about: """
                The rack or zone that the node stands in. Replicas of a partition are spread over \
                as many as there are.
                """,
            isValid: { $0.isEmpty || isName($0) }),
        .path(
            "data_dir", \.dataDirectory, isOptional: false,
            about: """
                The directory that holds everything the node keeps. It is made if it is missing, \
                and used by one server at a time. Put it on a disk of its own if you can.
                """),
        .text(
            "book.topic", \.bookTopic, range: "a topic name",
            about: """
                The topic whose first partition log.v1.Log serves. It is created at the start \
                if it is missing.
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
                Where gRPC listens. Port 0 takes one that is free. Addresses other than loopback \
                need TLS, or insecure_allow_plaintext.
                """,
            render: \.description, parse: ListenAddress.init(listening:)),
        .text(
            "listen.grpc.advertise", \.listen.grpcAdvertise, range: "host:port, or nothing",
            about: """
                What GetServers tells clients to connect to. Needed where they reach the node \
                under another address than it listens on. Nothing for the address listened on.
                """,
            isValid: { $0.isEmpty || ListenAddress($0) != nil }),
        .listener(
            "listen.kafka.address", \.listen.kafkaAddress,
            about: """
                Where Kafka clients connect. Port 0 takes one that is free; none turns it off. \
                Addresses other than loopback need TLS, or insecure_allow_plaintext.
                """),
        .text(
            "listen.kafka.advertise", \.listen.kafkaAdvertise, range: "host:port, or nothing",
            about: """
                What Kafka clients are told to connect to. Nothing tells each the address that \
                it has reached, which is right unless something between translates addresses, \
                such as a published port of a container.
                """,
            isValid: { $0.isEmpty || ListenAddress($0) != nil }),
        .listener(
            "listen.admin.address", \.listen.adminAddress,
            about: """
                Where the console, the metrics and the probes are, over HTTP. Port 0 takes one that is \
                free; none turns it off. Addresses other than loopback need TLS, or \
                insecure_allow_plaintext. A server that cannot have the address logs an error, and \
                works without it.
                """),
        .text(
            "listen.admin.advertise", \.listen.adminAdvertise, range: "a host name, or nothing",
            about: """
                A name under which browsers reach listen.admin.address, such as that of a proxy. \
                Addresses, localhost and the names in the certificate always work.
                """,
            isValid: { $0.utf8.allSatisfy(isNameByte) }),
        .listener(
            "listen.peers.address", \.listen.peersAddress,
            about: """
                Where the other servers of the cluster connect, for replication. Port 0 takes one \
                that is free. With none the server works alone. Addresses other than loopback need \
                the keys of gossip, or insecure_allow_plaintext.
                """),
        .text(
            "listen.peers.advertise", \.listen.peersAdvertise, range: "host:port, or nothing",
            about: """
                Where the other servers are told to connect. Nothing for the address listened on.
                """,
            isValid: { $0.isEmpty || ListenAddress($0) != nil }),
        .threads(
            "listen.threads", \.listen.threads, atMost: 64,
            about: """
                Threads that own connections; auto is half the cores, from 2 to 16. More help only \
                where many clients keep these busy; each costs memory.
                """),
        .toggle(
            "insecure_allow_plaintext", \.listen.insecureAllowPlaintext,
            about: """
                Serve without TLS on addresses that other machines can reach, and gossip there \
                without keys. Whoever reaches the ports can then read, write and delete everything.
                """),
    ]

    private static let clusterDefault = """
        A cluster records this default when it is founded; after that only `cordwood topic defaults` \
        changes it.
        """

    private static let topics: [SettingDefinition] =
        [
            .count(
                partitionsKey, \.partitionCountDefault, in: 1...1024,
                about:
                    "Partitions of a topic whose creator does not say how many. \(clusterDefault)")
        ]
        + TopicSettingDefinition.all.filter { $0.role == .configurable }.map {
            SettingDefinition(defaultOf: $0, key: topicPrefix + $0.name, note: clusterDefault)
        }

    private static let disk: [SettingDefinition] = [
        .size(
            "disk.low", \.disk.lowBytes, in: 0...(1 << 60),
            about: "Free space under which a warning is logged."),
        .size(
            "disk.critical", \.disk.criticalBytes, in: 0...(1 << 60),
            about: """
                Free space under which records are refused; reads go on. Writes resume by \
                themselves when there is room.
                """),
        .size(
            "disk.reserve", \.disk.reserveBytes, in: 0...(1 << 40),
            about: """
                Space that is taken beforehand and given up when the disk is full, so that logs \
                can still be closed and retention can work.
                """),
        .size(
            "disk.scrub", \.disk.scrubBytes, in: 0...(1 << 40),
            about: """
                How much of the segments is read each second in search of damage; 0 to \
                leave that to the readers.
                """),
        .toggle(
            "disk.verify_reads", \.disk.verifiesReads,
            about: "Whether each batch that is read is checked against its checksum."),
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
        .size(
            "compaction.memory", \.compaction.memoryBytes, in: (64 << 10)...(64 << 30),
            about: """
                The memory of a pass. A quarter, at most 24 MiB, is left for its buffers, which need \
                about 16 MiB. The rest is for the table of keys, which takes 23 bytes a key. More \
                new keys than fit take several passes.
                """),
        .size(
            "compaction.rate", \.compaction.bytesPerSecond, in: 0...(1 << 40),
            about: "How much compaction reads and writes each second; 0 for no limit."),
        .duration(
            "compaction.interval", \.compaction.interval, in: .milliseconds(100)...(.seconds(3600)),
            about: "How often the server looks for partitions to compact."),
    ]

    private static let logs: [SettingDefinition] = [
        SettingDefinition(
            "log.level", \.log.level,
            range: "one of \(Logger.Level.allCases.map(\.rawValue).joined(separator: ", "))",
            about: "The least level that is logged. warn, err and fatal are accepted too.",
            render: \.rawValue, parse: Logger.Level.init(settingText:)
        ).reloaded,
        .choice(
            "log.format", \.log.format,
            about: "The form of log lines: auto is text on a terminal and JSON elsewhere."),
        .toggle(
            "log.requests", \.log.hasRequests,
            about: """
                Whether each request of a client has a line in the log, with its time, its client and \
                its error.
                """
        ).reloaded,
        .threads(
            "log.shards", \.disk.shardCount, atMost: 8,
            about: """
                Threads that append to and replicate partitions; auto is half the cores, from 1 to 8. \
                It may differ between servers and between starts.
                """),
    ]

    private static let metrics: [SettingDefinition] = [
        .toggle(
            "metrics.public", \.areMetricsPublic,
            about: """
                Whether everybody who reaches listen.admin.address may read /metrics. The names of \
                topics and groups are then left out. Otherwise that takes the right DESCRIBE on the \
                cluster.
                """)
    ]

    private static let shutdown: [SettingDefinition] = [
        .duration(
            "shutdown.grace", \.shutdownGrace, in: .seconds(1)...(.seconds(3600)),
            about: """
                How long a stop may take. Streams are ended at once and calls may finish; what \
                is left after four fifths of the time is cut, and the rest is for closing the logs.
                """
        ).reloaded,
        .duration(
            "shutdown.wait", \.shutdownWait, in: .zero...(.seconds(86_400)),
            about: """
                How long a server keeps serving after SIGTERM while its stop would leave a partition or \
                the metadata without an in-sync majority. shutdown.grace begins afterwards. A second \
                signal ends the wait. With 0 the server stops at once.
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
