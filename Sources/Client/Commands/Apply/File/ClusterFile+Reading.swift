// SPDX-License-Identifier: Apache-2.0

internal import AccessCore
internal import ClusterCore
internal import Conventions
internal import Faults

extension ClusterFile {
    /// Returns the text of a schema's file, whose path is given as the cluster file has it.
    typealias SchemaLoader = (String) throws(Fault) -> String

    /// The largest file in bytes, which leaves room for a full schema registry.
    static let sizeMax = 64 << 20
    static let ignoredTopicsKey = "ignore_topics"
    /// The beginning of top-level keys that only hold anchors, as in Compose files.
    private static let anchorsPrefix = "x-"

    /// Reads a file, and checks everything that does not depend on the cluster.
    ///
    /// A section without a value counts as absent, so that a file that was cut off prunes nothing.
    init(_ root: SettingsTree, loading load: SchemaLoader) throws(Fault) {
        self.init()
        for (key, node) in try root.entries(like: "topics:")
        where !key.hasPrefix(Self.anchorsPrefix) {
            try node.requireKey(
                key, among: Section.allCases.map(\.rawValue) + [Self.ignoredTopicsKey])
            guard !node.isNull else { continue }
            switch Section(rawValue: key) {
            case .topicDefaults: topicDefaults = try Settings(node, of: .topicDefault)
            case .topics: topics = try node.entries(like: "orders: {partitions: 3}").map(Topic.init)
            case .groups:
                groups = try node.entries(like: "workers: {share.delivery.count.limit: 3}")
                    .map(Group.init)
            case .schemaDefaults: schemaDefaults = try Settings(node, of: .schema)
            case .schemas:
                subjects = try node.entries(like: "orders-value: {file: order.avsc}").map {
                    entry throws(Fault) in try Subject(entry, loading: load)
                }
            case .acl: access = try Access(node)
            case .quotas: quotas = try node.items.map(Self.quotas).flatMap { $0 }
            case nil: ignoredTopics = try node.items.map(Self.ignoredTopics)
            }
        }
        guard sections.isEmpty else { return }
        throw root.fault("the file describes nothing", hint: "cordwood export prints an example.")
    }

    /// Reads an item of `ignore_topics`, and refuses a pattern that could protect no topic.
    private static func ignoredTopics(
        _ node: SettingsTree
    ) throws(Fault) -> (pattern: AccessRule.Pattern, source: String) {
        let text = try node.text(of: ignoredTopicsKey)
        let pattern = AclText.pattern(text)
        // The fault below replaces that of the name.
        guard pattern.isAll || (try? TopicName.check(pattern.name)) != nil else {
            throw node.fault(
                "\(TopicName.quoted(text)) in \(ignoredTopicsKey) cannot match a topic",
                hint: "List names, and prefixes that end with *, as in [orders, 'wordcount-*'].")
        }
        return (pattern, node.source)
    }

    private static func quotas(_ node: SettingsTree) throws(Fault) -> [Quota] {
        let fields = try node.fields(["user", "client_id", "ip"] + QuotaKind.allCases.map(\.key))
        let subject = QuotaSubject(
            user: try fields["user"]?.text(of: "user"),
            clientID: try fields["client_id"]?.text(of: "client_id"),
            address: try fields["ip"]?.text(of: "ip"))
        var quotas: [Quota] = []
        for kind in QuotaKind.allCases {
            guard let field = fields[kind.key] else { continue }
            let limit =
                kind == .connections
                ? try field.parsed(kind.key, expecting: "a number") { UInt64($0) }
                : try field.parsed(kind.key, expecting: "a size such as 10MB") {
                    SettingText.bytes($0).map(UInt64.init)
                }
            let quota = ClientQuota(subject, kind, limit: limit)
            try Fault.locating(at: field.source, quota.check)
            quotas.append((quota, field.source))
        }
        guard !quotas.isEmpty else { throw node.fault("a quota needs write, read or connections") }
        return quotas
    }
}

extension QuotaKind {
    /// The key in a cluster file, which is also the option of `quota set`.
    var key: String {
        switch self {
        case .producedBytes: "write"
        case .consumedBytes: "read"
        case .connections: "connections"
        }
    }
}

extension ClusterFile.Settings {
    /// Reads the settings among the keys of a value.
    ///
    /// - Parameter others: Further valid keys, which the caller reads.
    init(_ node: SettingsTree, of kind: SettingKind, besides others: [String] = []) throws(Fault) {
        self.init(source: node.source)
        let entries = try node.entries(like: "NAME: VALUE").filter { !others.contains($0.key) }
        if let nested = entries.first(where: { ["settings", "config", "configs"].contains($0.key) })
        {
            throw nested.node.fault(
                "unknown key \(nested.key)", hint: "Remove it, and move its settings up one level.")
        }
        for (name, field) in try node.flattened(entries) {
            try field.requireKey(name, among: kind.names + others)
            let text = try field.texts(of: name).joined(separator: ",").withoutOuterWhitespace
            guard text.lowercased() != Self.resetWord else {
                resets.insert(name)
                continue
            }
            values[name] = try Fault.locating(at: field.source) { () throws(Fault) in
                try kind.plain(text, of: name)
            }
        }
    }
}

extension ClusterFile.Topic {
    fileprivate init(_ entry: SettingsTree.Entry) throws(Fault) {
        let (name, node) = entry
        try Fault.locating(at: node.source) { () throws(Fault) in try TopicName.check(name) }
        guard !TopicName.isInternal(name) else { throw node.fault("\(name) is an internal topic") }
        let key = TopicDefaults.partitionsName
        let settings = try ClusterFile.Settings(node, of: .topic, besides: [key])
        let range = 1...Int64(ClusterState.Topic.partitionCountMax)
        let field = try node.entries(like: "\(key): 3").first { $0.key == key }?.node
        let partitions = try field?.parsed(key, expecting: "1 to \(range.upperBound)") { text in
            Quantity.integer(text).flatMap { range.contains($0) ? Int($0) : nil }
        }
        self.init(name: name, partitions: partitions, settings: settings)
    }
}

extension ClusterFile.Group {
    fileprivate init(_ entry: SettingsTree.Entry) throws(Fault) {
        _ = try Fault.locating(at: entry.node.source) { () throws(Fault) in
            try GroupConfigChange(group: entry.key, set: [:], reset: [])
        }
        self.init(name: entry.key, settings: try ClusterFile.Settings(entry.node, of: .group))
    }
}
