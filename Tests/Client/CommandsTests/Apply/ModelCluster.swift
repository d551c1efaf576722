// SPDX-License-Identifier: Apache-2.0

import AccessCore
import ClusterCore
import Conventions
import Faults
import Schemas
import Testing

@testable import Commands

extension ClusterFile {
    /// Reads a text as `cluster.yaml`.
    init(text: String, files: [String: String] = [:]) throws(Fault) {
        let root = try SettingsTree(bytes: Array(text.utf8), path: "cluster.yaml")
        try self.init(root) { path throws(Fault) in
            guard let text = files[path] else { throw Fault(.inputUnreadable, "no \(path)") }
            return text
        }
    }
}

/// A cluster in memory, which stores and reports values with the functions of the server.
struct ModelCluster {
    /// The state with the topics' settings as they are stored.
    var state = ClusterSnapshot(deadLetterPrefix: DeadLetterTopic.defaultPrefix)

    init(_ text: String? = nil) throws {
        if let text { try apply(text) }
    }

    /// The state as a client reads it.
    var snapshot: ClusterSnapshot {
        var snapshot = state
        for (name, topic) in state.topics {
            let effective = settings(of: name)
            for key in topic.settings.keys {
                snapshot.topics[name]?.settings[key] = effective.value(of: key)
            }
        }
        return snapshot
    }

    func export() throws -> String { try ClusterFile(exporting: snapshot).yaml() }

    /// The settings that act on a topic.
    func settings(of topic: String) -> TopicSettings {
        let own = state.topics[topic]?.settings ?? [:]
        return TopicDefaults(entries: state.topicDefaults.merging(own) { $1 }.overrides).settings
    }

    func plan(_ text: String, prunes: Bool = false) throws(Fault) -> ClusterPlan {
        try ClusterPlan(from: snapshot, to: ClusterFile(text: text), prunes: prunes)
    }

    /// The changes of a plan, such as `change topic orders [retention.ms: 7d -> 1d]`.
    func lines(_ text: String, prunes: Bool = false) throws -> [String] {
        try plan(text, prunes: prunes).changes.flatMap(\.summaries).map {
            "\($0.action) \($0.item)"
                + ($0.details.isEmpty ? "" : " [\($0.details.joined(separator: ", "))]")
        }
    }

    /// The message with which a file is refused.
    func refusal(_ text: String, prunes: Bool = false) -> String? {
        #expect(throws: Fault.self) { try plan(text, prunes: prunes) }?.message
    }

    /// Applies a file, and returns the cluster after each step.
    @discardableResult
    mutating func apply(_ text: String, prunes: Bool = false) throws -> [ModelCluster] {
        try plan(text, prunes: prunes).changes.map { change in
            try perform(change)
            return self
        }
    }

    private mutating func perform(_ change: ClusterChange) throws {
        switch change {
        case .configureTopic(let name, let change, let pinned):
            let request = change.request(for: name, pinning: pinned)
            try configure(name, set: request.set, reset: request.reset)
        case .configureTopicDefaults(let change): try configureDefaults(change)
        case .unpinSettings(let name, let names): try configure(name, set: [:], reset: names)
        case .addPartitions(let name, _, let total): state.topics[name]?.partitions = total
        case .createTopic(let name, let partitions, let change):
            #expect(state.topics[name] == nil)
            state.topics[name] = .init(name: name, partitions: partitions ?? 1)
            try configure(name, set: change.set, reset: [])
        case .configureGroup(let name, let change):
            _ = try GroupConfigChange(group: name, set: change.set, reset: change.reset)
            state.groups[ExactName(name)] = .init(name: name, settings: change.after)
        case .configureSubject("", let change): state.registry.defaults = change.after
        case .configureSubject(let name, let change): state.registry[name].settings = change.after
        case .registerSchema(let name, let version, var schema, let suspension):
            let settings = state.registry.rules(of: name).settings.merging(suspension?.set ?? [:]) {
                $1
            }
            #expect(schema.references.allSatisfy { state.registry[$0]?.isDeleted == false })
            schema.text = try state.registry.check(
                schema, after: state.registry[name].liveVersions, under: .init(settings: settings))
            state.registry[name].versions.append(.init(number: version, schema: schema))
        case .deleteSubject(let name, _):
            for index in state.registry[name].versions.indices {
                state.registry[name].versions[index].isDeleted = true
            }
        case .deleteTopic(let name, _): state.topics[name] = nil
        case .setQuotas(let quotas, _):
            for var quota in quotas {
                quota.subject.user = quota.subject.user.map {
                    $0.removingBytes(prefix: "User:") ?? $0
                }
                state.quotas.removeAll { $0.subject == quota.subject && $0.kind == quota.kind }
                if quota.limit > 0 { state.quotas.append(quota) }
            }
        case .addRules(let rules):
            for var rule in rules {
                rule.principal = rule.asStored.principalText
                if !state.rules.contains(rule) { state.rules.append(rule) }
            }
        case .removeRule(let rule): state.rules.removeAll(where: rule.exactFilter.selects)
        case .setAccessMode(let mode, _): state.accessMode = mode
        }
    }

    private mutating func configure(_ topic: String, set: [String: String], reset: [String]) throws
    {
        let own = try #require(state.topics[topic]).settings.overrides
        let changed = try own.changed(set: set.overrides, reset: reset)
        state.topics[topic]?.settings = Dictionary(
            uniqueKeysWithValues: changed.map { ($0.name, $0.value) })
    }

    private mutating func configureDefaults(_ change: SettingsChange) throws {
        let before = self
        let builtIn = TopicDefaults().entries
        state.topicDefaults = change.after.filter {
            !builtIn.contains(TopicOverride(name: $0.key, value: $0.value))
        }
        for name in state.topics.keys {
            let verdict = try SettingsVerdict(
                from: before.settings(of: name), to: settings(of: name), by: .defaults)
            for kept in verdict.kept { state.topics[name]?.settings[kept.name] = kept.value }
        }
    }
}
