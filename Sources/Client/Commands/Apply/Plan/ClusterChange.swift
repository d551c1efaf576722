// SPDX-License-Identifier: Apache-2.0

internal import AccessCore
internal import Schemas

/// One step of a plan, which is one call, or a few that belong together.
enum ClusterChange: Sendable, Equatable {
    /// Changes the settings of a topic.
    ///
    /// `pinned` are new defaults that the topic gets as its own until they are the cluster's, so that
    /// it goes from its old to its new settings in one step.
    case configureTopic(String, SettingsChange, pinned: [String: String])
    case configureTopicDefaults(SettingsChange)
    /// Resets pinned settings, which changes no effective value.
    case unpinSettings(String, [String])
    case addPartitions(String, from: Int, to: Int)
    case createTopic(String, partitions: Int?, SettingsChange)
    case configureGroup(String, SettingsChange)
    /// Changes the settings of a subject, or for an empty name those of the registry.
    case configureSubject(String, SettingsChange)
    /// Registers a schema; `suspending` is undone afterwards.
    case registerSchema(String, version: Int32, RegistryCopy.Content, suspending: SettingsChange?)
    /// Soft-deletes a subject.
    case deleteSubject(String, versions: Int)
    case deleteTopic(String, id: String)
    /// Sets quotas, and removes those whose limit is 0.
    case setQuotas([ClientQuota], before: [ClientQuota])
    case addRules([AccessRule])
    case removeRule(AccessRule)
    case setAccessMode(AccessRules.Mode, before: AccessRules.Mode)

    /// The effect of a step on one item, for people and for JSON.
    struct Summary: Sendable, Equatable {
        enum Action: String, Sendable {
            case create, change, delete
        }

        var action: Action
        var kind: String
        var name = ""
        var details: [String] = []

        /// The item, such as `topic orders`.
        var item: String { name.isEmpty ? kind : "\(kind) \(name)" }

        init(_ action: Action, _ kind: String, _ name: String = "", _ details: [String] = []) {
            self.action = action
            self.kind = kind
            self.name = name
            self.details = details
        }
    }

    var summaries: [Summary] {
        switch self {
        case .configureTopic(let name, let change, _):
            [Summary(.change, "topic", name, change.lines)]
        case .configureTopicDefaults(let change):
            [Summary(.change, "topic defaults", "", change.lines)]
        case .unpinSettings: []
        case .addPartitions(let name, let old, let new):
            [Summary(.change, "topic", name, ["partitions: \(old) -> \(new)"])]
        case .createTopic(let name, let partitions, let change):
            [Summary(.create, "topic", name, Self.lines(partitions: partitions, change))]
        case .configureGroup(let name, let change): [Summary(.change, "group", name, change.lines)]
        case .configureSubject(let name, let change):
            [Summary(.change, name.isEmpty ? "schema defaults" : "subject", name, change.lines)]
        case .registerSchema(let name, let version, _, let suspending):
            [
                Summary(
                    .create, "schema", "\(name):\(version)", suspending == nil ? [] : ["unchecked"])
            ]
        case .deleteSubject(let name, let count):
            [Summary(.delete, "subject", name, ["hides \(HumanText.noun(count, "version"))"])]
        case .deleteTopic(let name, _): [Summary(.delete, "topic", name)]
        case .setQuotas(let quotas, let before): quotas.map { Self.summary(of: $0, among: before) }
        case .addRules(let rules): rules.map { Summary(.create, "rule", AclText.line($0)) }
        case .removeRule(let rule): [Summary(.delete, "rule", AclText.line(rule))]
        case .setAccessMode(let mode, let before):
            [Summary(.change, "acl", "", ["mode: \(before.word) -> \(mode.word)"])]
        }
    }

    private static func lines(partitions: Int?, _ change: SettingsChange) -> [String] {
        let count = "partitions: \(partitions.map { "\($0)" } ?? ClusterFile.Settings.resetWord)"
        return [count]
            + change.set.sorted(by: <).map {
                "\($0.key): \(change.kind.readable($0.value, of: $0.key))"
            }
    }

    private static func summary(of quota: ClientQuota, among before: [ClientQuota]) -> Summary {
        guard
            let old = before.first(where: { $0.subject == quota.subject && $0.kind == quota.kind })
        else { return Summary(.create, "quota", quota.name, [quota.limitText]) }
        return quota.limit == 0
            ? Summary(.delete, "quota", quota.name, [old.limitText])
            : Summary(.change, "quota", quota.name, ["\(old.limitText) -> \(quota.limitText)"])
    }
}

extension ClientQuota {
    /// The kind and the clients, such as `write of user bob`.
    var name: String {
        let names = [
            ("user", subject.user), ("client id", subject.clientID), ("ip", subject.address),
        ]
        let clients = names.compactMap { label, name in name.map { "\(label) \($0)" } }
        return "\(kind.key) of \(clients.joined(separator: ", "))"
    }
}
