// SPDX-License-Identifier: Apache-2.0

internal import AccessCore
internal import ClusterCore
internal import Faults

/// The steps that bring a cluster to the state in a file: a pure function of the two.
///
/// After the steps, the same file gives no further step. Deletions follow the other changes, so that a
/// failure leaves the data in place. The access rules come last, since they can change what the caller may do.
struct ClusterPlan: Sendable {
    struct Step: Sendable {
        let change: ClusterChange
        /// The place in the file; empty for the removal of an item that the file does not have.
        let source: String
    }

    /// Whether items and settings that a section does not have are removed.
    let prunes: Bool
    private(set) var steps: [Step] = []
    /// The items that stay although their section does not have them, such as `topic orders`.
    var unlisted: [String] = []
    /// Remarks that need no step.
    var notes: [String] = []

    /// Compares a file with a cluster.
    ///
    /// - Throws: The first reason why the cluster cannot get the state, with its line.
    init(from cluster: ClusterSnapshot, to file: ClusterFile, prunes: Bool) throws(Fault) {
        self.prunes = prunes
        try planTopics(of: file, in: cluster)
        if let groups = file.groups { try plan(groups, in: cluster) }
        try planSchemas(of: file, in: cluster.registry)
        if let quotas = file.quotas { try plan(quotas, among: cluster.quotas) }
        try planTopicDeletions(of: file, in: cluster)
        if let access = file.access { try plan(access, in: cluster) }
    }

    var changes: [ClusterChange] { steps.map(\.change) }

    mutating func add(_ change: ClusterChange, from source: String = "") {
        steps.append(Step(change: change, source: source))
    }

    /// Compares the settings of an item, and notes those that stay.
    mutating func compare(
        _ kind: SettingKind, of item: String, _ own: [String: String],
        _ wanted: ClusterFile.Settings
    ) -> SettingsChange {
        let change = SettingsChange(kind, from: own, to: wanted, prunes: prunes)
        unlisted += change.unlisted.map { "\($0) of \(item)" }
        return change
    }

    // MARK: Groups

    private mutating func plan(_ groups: [ClusterFile.Group], in cluster: ClusterSnapshot)
        throws(Fault)
    {
        let listed = Set(groups.map { ExactName($0.name) })
        let others = cluster.sortedGroups.filter { !listed.contains(ExactName($0.name)) }
        for group in groups + others.map({ ClusterFile.Group(name: $0.name, settings: .init()) }) {
            let own = cluster.groups[ExactName(group.name)]?.settings ?? [:]
            let change = compare(.group, of: "group \(group.name)", own, group.settings)
            guard !change.isEmpty else { continue }
            do throws(Fault) {
                try check(change, of: group.name, in: cluster)
            } catch {
                throw error.located(at: group.settings.source)
            }
            add(.configureGroup(group.name, change), from: group.settings.source)
        }
    }

    /// Makes the server's checks of a group's settings, which have no preview.
    private func check(_ change: SettingsChange, of group: String, in cluster: ClusterSnapshot)
        throws(Fault)
    {
        try GroupConfigChange(group: group, set: change.after, reset: [])
            .check(against: GroupConfigs()) { key in
                // An unknown default must not fail the comparison of the interval with the timeout.
                key.shareDefault ?? cluster.groupDefaults[key.rawValue]
                    ?? (key == .sessionTimeout ? "\(Int64.max)" : "0")
            }
        guard let topic = change.set[GroupConfigKey.deadLetterTopic.rawValue], !topic.isEmpty else {
            return
        }
        var settings = cluster.topics[topic]?.settings
        for step in steps {
            switch step.change {
            case .createTopic(topic, _, let change), .configureTopic(topic, let change, _):
                settings = change.after
            default: break
            }
        }
        try DeadLetterTopic.check(
            topic, overrides: settings?.overrides, prefix: cluster.deadLetterPrefix)
    }

    // MARK: Quotas

    private mutating func plan(_ wanted: [ClusterFile.Quota], among present: [ClientQuota])
        throws(Fault)
    {
        struct Key: Hashable {
            var subject: QuotaSubject
            var kind: QuotaKind
        }
        let limits = Dictionary(present.map { (Key(subject: $0.subject, kind: $0.kind), $0.limit) })
        { $1 }
        var sources: [Key: String] = [:]
        var changed: [ClientQuota] = []
        for (written, source) in wanted {
            var key = Key(subject: written.subject, kind: written.kind)
            // The server stores a user without the prefix `User:`.
            if limits[key] == nil, let user = key.subject.user {
                key.subject.user = user.removingBytes(prefix: Principal.typePrefix) ?? user
            }
            if let first = sources.updateValue(source, forKey: key) {
                throw Fault(.invalidValue, "the quota \(written.name) is already set at \(first)")
                    .located(at: source)
            }
            guard limits[key] != written.limit else { continue }
            let subject = limits[key] == nil ? written.subject : key.subject
            changed.append(ClientQuota(subject, key.kind, limit: written.limit))
        }
        let others = present.filter { sources[Key(subject: $0.subject, kind: $0.kind)] == nil }
        guard sources.count + (prunes ? 0 : others.count) <= AccessState.quotasMax else {
            throw Fault(.invalidValue, "a cluster can have at most \(AccessState.quotasMax) quotas")
        }
        if prunes {
            changed += others.map { ClientQuota($0.subject, $0.kind, limit: 0) }
        } else {
            unlisted += others.map { "quota \($0.name)" }
        }
        if !changed.isEmpty { add(.setQuotas(changed, before: present)) }
    }
}

extension [String: String] {
    /// The settings sorted by name.
    var overrides: [TopicOverride] {
        sorted(by: <).map { TopicOverride(name: $0.key, value: $0.value) }
    }
}
