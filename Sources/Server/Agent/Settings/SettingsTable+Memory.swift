// SPDX-License-Identifier: Apache-2.0

internal import BrokerRuntime

extension SettingsTable {
    /// The values of `memory.limit`.
    static let memoryLimits = (64 << 20)...(1 << 46)

    private static let budgetSizes = (1 << 20)...(1 << 46)

    /// The memory limit, and the budgets that belong to no other section.
    static let memory: [SettingDefinition] = [
        SettingDefinition(
            "memory.limit", \.memory.limit, range: "size, 64MiB to 64TiB, or auto",
            about: """
                Memory that the process may use, without the page cache. All budgets default to \
                parts of it. With auto it is the limit of the cgroup, or else a quarter of the \
                machine's memory.
                """,
            render: { $0 == 0 ? "auto" : SettingText.text(bytes: $0) },
            parse: { text in
                guard text.lowercased() != "auto" else { return 0 }
                return SettingText.bytes(text).flatMap { memoryLimits.contains($0) ? $0 : nil }
            }),
        .share(
            "memory.responses", \.memory.responseBytes, in: budgetSizes, oneIn: 6, atMost: 1 << 30,
            about: """
                Memory for records on their way to consumers, over all protocols. As it fills, \
                responses get smaller, and then wait.
                """),
        .share(
            "memory.forwarding", \.memory.forwardingBytes, in: budgetSizes, oneIn: 16,
            atMost: 256 << 20,
            about: """
                Memory for records that gRPC consumers get from another server through this one. \
                HTTP responses count here too.
                """),
        .share(
            "memory.grpc_requests", \.memory.grpcRequestBytes, in: budgetSizes, oneIn: 16,
            atMost: 256 << 20,
            about:
                "Memory for in-flight gRPC requests. Above it, large requests wait before they are read."
        ),
        .share(
            "memory.fetch_sessions", \.memory.fetchSessionBytes, in: budgetSizes, oneIn: 32,
            about: """
                Memory for the fetch sessions of Kafka consumers, at 512 bytes per partition. \
                Consumers that get no session name all their partitions in each request.
                """),
        .share(
            "memory.replication", \.memory.replicationBytes, in: (8 << 20)...(512 << 20), oneIn: 8,
            atMost: 512 << 20,
            about: "Memory for entries that are cached for followers or queued between servers."),
        .share(
            "memory.producers", \.memory.producerBytes, in: budgetSizes, oneIn: 16,
            about: """
                Memory for idempotent producers, at 400 bytes per producer and replica. Above three \
                quarters, those idle for limits.producer.idle are forgotten. At the limit, new \
                producers get no id.
                """),
        .share(
            "memory.groups", \.memory.groupBytes, in: budgetSizes, oneIn: 10,
            about: """
                Memory for consumer groups, at about 2 KiB per group and 300 bytes per committed \
                offset; in a cluster, each of the eight coordinators gets an eighth. New groups are \
                rejected above 90 %, new members and partitions at the limit, and larger subscriptions \
                and assignments above 110 %.
                """),
        .share(
            "memory.share_groups", \.memory.shareBytes, in: budgetSizes, oneIn: 128,
            about: """
                Memory for share groups at the leaders of partitions. Three quarters limit sessions and \
                partitions, at 2.5 KiB per group and partition and 256 bytes per consumer and \
                partition. The rest limits the records in flight, at 96 bytes each.
                """),
        .share(
            "memory.transactions", \.memory.transactionBytes, in: budgetSizes, oneIn: 32,
            about: """
                Memory for transactional ids, at 1 KiB each, divided like memory.groups. It lowers \
                kafka.transactions.ids if that does not fit, unless only that one is set.
                """),
        SettingDefinition(
            "memory.partitions", \.memory.partitionBytes, range: "size, 1MiB to 64TiB, or auto",
            about: """
                Memory above which new partitions are refused; existing ones always open. A server \
                counts 12 KiB for each of its replicas, and 1.5 KiB for each partition and 4 KiB for \
                each topic of the cluster. The memory is not set aside: as partitions take it, the \
                budgets of requests and responses shrink. With auto it is 2/3 of memory.limit.
                """, render: renderOptional, parse: parseOptional),
        SettingDefinition(
            "memory.mirrors", \.mirrorMemory, range: "size, 1MiB to 64TiB, or auto",
            about: """
                Memory for the responses of mirror.sources, divided evenly among them; a server \
                without sources takes none. A fetch asks for an eighth of a source's part, and at \
                most 8MiB; a larger batch is still copied. With auto it is 1/16 of memory.limit, \
                at most 256MiB.
                """, render: renderOptional, parse: parseOptional),
    ]

    private static func renderOptional(_ bytes: Int?) -> String {
        bytes.map(SettingText.text(bytes:)) ?? "auto"
    }

    /// Parses the size of a budget, which is `nil` for auto.
    private static func parseOptional(_ text: String) -> Int?? {
        guard text.lowercased() != "auto" else { return .some(nil) }
        guard let bytes = SettingText.bytes(text), budgetSizes.contains(bytes) else { return nil }
        return bytes
    }
}
