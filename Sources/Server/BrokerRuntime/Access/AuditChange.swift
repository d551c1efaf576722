// SPDX-License-Identifier: Apache-2.0

public import AccessCore
internal import Bytes
internal import ClusterCore

/// The change that an administrative request makes: the field `change` of the audit.
///
/// gRPC, HTTP and Kafka requests describe the same change with the same words. A description never
/// contains a password, a secret key or a payload.
public struct AuditChange: Sendable {
    /// One description for each audit record.
    let items: [String]

    /// The most records of one request: enough for all rules of a cluster.
    static let itemsMax = AccessState.rulesMax

    /// A change with one description, such as `delete topic`.
    public init(_ text: String) { items = [text] }

    private init<Element>(_ elements: [Element], _ describe: (Element) -> String) {
        let rest = elements.count - Self.itemsMax
        items =
            elements.prefix(Self.itemsMax).map(describe) + (rest > 0 ? ["and \(rest) more"] : [])
    }

    /// The same change, marked if the request only validates it.
    public func dryRun(_ isDryRun: Bool) -> AuditChange {
        isDryRun ? AuditChange(items) { "dry run: \($0)" } : self
    }

    // MARK: Access

    /// Adds access rules.
    public static func addRules(_ rules: [AccessRule]) -> AuditChange {
        AuditChange(rules) { "add rule \($0.text)" }
    }

    /// Removes the access rules that filters select.
    public static func removeRules(matching filters: [RuleFilter]) -> AuditChange {
        AuditChange(filters) { filter in
            let fields: [(String, String?)] = [
                ("effect", filter.effect?.kafkaName), ("principal", filter.principal),
                ("operation", filter.operation?.kafkaName),
                ("resource_type", filter.kind?.kafkaName), ("name", filter.name),
                ("name_match", filter.nameMatch == .any ? nil : "\(filter.nameMatch)".uppercased()),
                ("host", filter.host),
            ]
            let text = assignments(fields)
            return text.isEmpty ? "remove all rules" : "remove rules with \(text)"
        }
    }

    /// The access rules that a request has removed.
    public static func removedRules(_ rules: [AccessRule]) -> AuditChange {
        AuditChange(rules) { "removed rule \($0.text)" }
    }

    /// Sets the password of a user.
    public static func setPassword(of user: String, _ mechanisms: [ScramMechanism]) -> AuditChange {
        AuditChange("set password of user \(user) for \(list(mechanisms.map(\.name)))")
    }

    /// Removes a user's password for a mechanism, or the user.
    public static func removePassword(of user: String, _ mechanism: ScramMechanism?) -> AuditChange
    {
        AuditChange(
            mechanism.map { "remove password of user \(user) for \($0.name)" }
                ?? "remove user \(user)")
    }

    /// Sets quotas, and removes those with the limit 0.
    public static func setQuotas(_ quotas: [ClientQuota]) -> AuditChange {
        AuditChange(quotas) { quota in
            let subject = assignments([
                ("user", quota.subject.user), ("client-id", quota.subject.clientID),
                ("ip", quota.subject.address),
            ])
            return quota.limit == 0
                ? "remove quota \(quota.kind.kafkaName) for \(subject)"
                : "set quota \(quota.kind.kafkaName)=\(quota.limit) for \(subject)"
        }
    }

    /// Refuses the public key with a fingerprint.
    public static func refuseKey(_ fingerprint: [UInt8], note: String) -> AuditChange {
        AuditChange("refuse key \(Hexadecimal.text(fingerprint)) (\(note))")
    }

    /// Accepts the public key with a fingerprint again.
    public static func acceptKey(_ fingerprint: [UInt8]) -> AuditChange {
        AuditChange("accept key \(Hexadecimal.text(fingerprint))")
    }

    // MARK: Topics

    /// Creates a topic; `nil` stands for a default.
    public static func createTopic(
        partitions: Int? = nil, replicas: Int? = nil, settings: [String: String] = [:]
    ) -> AuditChange {
        let counts = [("partitions", partitions), ("replicas", replicas)]
        let text = assignments(counts.map { ($0.0, $0.1.map { "\($0)" }) } + fields(of: settings))
        return AuditChange(text.isEmpty ? "create topic" : "create topic with \(text)")
    }

    /// Sets and resets settings of a topic.
    public static func configureTopic(
        set: [String: String], reset: [String], replacesAll: Bool = false
    ) -> AuditChange {
        var parts: [String] = []
        if !set.isEmpty { parts.append("set \(assignments(fields(of: set)))") }
        if !reset.isEmpty { parts.append("reset \(list(reset))") }
        if replacesAll { parts.append("reset all other settings") }
        return AuditChange(parts.isEmpty ? "no settings" : parts.joined(separator: "; "))
    }

    /// Sets and resets the cluster's topic defaults.
    public static func configureTopicDefaults(set: [String: String], reset: [String]) -> AuditChange
    {
        AuditChange(configureTopic(set: set, reset: reset).items) { "topic defaults: \($0)" }
    }

    /// Sets and resets settings of a server, or those of all servers if the name is empty.
    public static func configureServer(
        _ name: String, set: [String: String], reset: [String], replacesAll: Bool
    ) -> AuditChange {
        AuditChange(configureTopic(set: set, reset: reset, replacesAll: replacesAll).items) {
            "\(name.isEmpty ? "all servers" : "server \(name)"): \($0)"
        }
    }

    /// Deletes a topic.
    public static let deleteTopic = AuditChange("delete topic")

    /// Deletes the records of a partition before an offset; -1 is the high watermark.
    public static func deleteRecords(partition: Int32, before offset: Int64) -> AuditChange {
        AuditChange(
            offset == -1
                ? "delete all records of partition \(partition)"
                : "delete records of partition \(partition) before offset \(offset)")
    }

    /// Aborts the open transaction of a transactional id.
    public static let abortTransaction = AuditChange("abort the open transaction")

    /// Aborts the transaction that a producer has open in a partition.
    public static func abortTransaction(ofProducer id: Int64, in partition: String) -> AuditChange {
        AuditChange("abort the transaction of producer \(id) in \(partition)")
    }

    /// Moves partitions to other servers; `nil` cancels a move.
    public static func movePartitions(
        _ moves: [(topic: String, partition: Int32, servers: [String]?)]
    ) -> AuditChange {
        AuditChange(moves) { move in
            let name = "\(move.topic)-\(move.partition)"
            return move.servers.map { "move partition \(name) to servers \(list($0))" }
                ?? "cancel move of partition \(name)"
        }
    }

    /// Elects leaders of partitions; `nil` for all.
    public static func electLeaders(_ topics: [(name: String, partitions: [Int32])]?) -> AuditChange
    {
        AuditChange("elect leaders of \(topics.map(partitionList) ?? "all partitions")")
    }

    // MARK: Consumer groups

    /// Deletes a consumer group.
    public static let deleteGroup = AuditChange("delete group")

    /// Deletes committed offsets; a topic without partitions stands for all its partitions.
    public static func deleteOffsets(_ topics: [(name: String, partitions: [Int32])]) -> AuditChange
    {
        AuditChange("delete offsets of \(partitionList(topics))")
    }

    /// Deletes the states of a share group in topics.
    package static func deleteShareOffsets(of topics: [String]) -> AuditChange {
        AuditChange("delete offsets: " + list(topics))
    }

    /// Resets committed offsets.
    public static func resetOffsets(
        _ offsets: [(topic: String, partition: Int, offset: Int64)]
    ) -> AuditChange {
        AuditChange(
            "reset offsets: " + list(offsets.map { "\($0.topic)-\($0.partition)=\($0.offset)" }))
    }

    // MARK: Text

    private static func list(_ texts: [String]) -> String { texts.joined(separator: ", ") }

    private static func assignments(_ fields: [(String, String?)]) -> String {
        list(fields.compactMap { name, value in value.map { "\(name)=\($0)" } })
    }

    private static func partitionList(_ topics: [(name: String, partitions: [Int32])]) -> String {
        list(topics.map { $0.partitions.isEmpty ? $0.name : "\($0.name) \($0.partitions)" })
    }

    /// The settings by name.
    ///
    /// The value of an unknown one is hidden, since it could be a secret.
    private static func fields(of settings: [String: String]) -> [(String, String?)] {
        var known = TopicDefaults.names + TopicSettings.facts.map(\.name) + ["replicas"]
        known += Throttle.Kind.allCases.map(\.name)
        known += GroupConfigKey.allCases.map(\.rawValue)
        return settings.sorted { $0.key < $1.key }.map {
            ($0.key, known.contains($0.key) ? $0.value : "***")
        }
    }
}
