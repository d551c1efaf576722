// SPDX-License-Identifier: Apache-2.0

internal import AccessCore
internal import ClusterCore
internal import Faults

// Each topic goes from its old to its new effective settings in one step. A mixture of the two, such as
// a new policy under the old default retention, could delete records that both would keep.
extension ClusterPlan {
    /// The effect of new defaults on the topics that follow them.
    private struct NewDefaults {
        /// The defaults that change, with their new values.
        var values: [String: String] = [:]
        /// The old values that the server makes the topics' own, since the new ones could cost records.
        var kept: [TopicOverride] = []

        init() {}

        init(_ change: SettingsChange) throws(Fault) {
            let old = TopicDefaults(entries: change.before.overrides).settings
            let new = TopicDefaults(entries: change.after.overrides).settings
            kept = try SettingsVerdict(from: old, to: new, by: .defaults).kept
            for name in change.set.keys + change.reset { values[name] = new.value(of: name) }
        }
    }

    /// The default of `book.topic`, which each start of a server creates again.
    private static let bookTopic = "default"
    private static let durabilityName = "durability"

    /// Plans the defaults, and the topics that the file lists.
    mutating func planTopics(of file: ClusterFile, in cluster: ClusterSnapshot) throws(Fault) {
        let defaults = file.topicDefaults.map { compareDefaults($0, cluster.topicDefaults) }
        let newDefaults = try defaults.map(NewDefaults.init) ?? NewDefaults()
        var later: [Step] = []
        for wanted in file.topics ?? [] {
            let source = wanted.settings.source
            guard let topic = cluster.topics[wanted.name] else {
                let settings = SettingsChange(.topic, from: [:], to: wanted.settings, prunes: false)
                let change = ClusterChange.createTopic(
                    wanted.name, partitions: wanted.partitions, settings)
                later.append(Step(change: change, source: source))
                warnOfReplicas(settings, of: wanted.name)
                continue
            }
            if let mirror = topic.mirror {
                notes.append("\(topic.name) is left as it is while the mirror \(mirror) copies it")
                continue
            }
            do throws(Fault) {
                let changes = try plan(wanted, for: topic, under: newDefaults)
                later += changes.map { Step(change: $0, source: source) }
            } catch {
                throw error.located(at: source)
            }
        }
        if let defaults, !defaults.isEmpty {
            add(.configureTopicDefaults(defaults), from: file.topicDefaults?.source ?? "")
            notes += newDefaults.kept.map { "existing topics keep \($0.name)=\($0.value)" }
        }
        for step in later { add(step.change, from: step.source) }
    }

    /// Plans the deletion of the topics that the file does not list.
    mutating func planTopicDeletions(of file: ClusterFile, in cluster: ClusterSnapshot)
        throws(Fault)
    {
        guard let topics = file.topics else { return }
        let listed = Set(topics.map(\.name) + [Self.bookTopic])
        for (name, topic) in cluster.topics.sorted(by: { $0.key < $1.key })
        where !listed.contains(name) && topic.mirror == nil && !file.ignores(topic: name) {
            if prunes {
                try Self.checkIsUnwanted(name, in: file, cluster)
                add(.deleteTopic(name, id: topic.id))
            } else {
                unlisted.append("topic \(name)")
            }
        }
    }

    /// Throws if the file shows that its author expects an unlisted topic to stay.
    private static func checkIsUnwanted(
        _ topic: String, in file: ClusterFile, _ cluster: ClusterSnapshot
    ) throws(Fault) {
        for group in file.groups ?? []
        where group.settings.values[GroupConfigKey.deadLetterTopic.rawValue] == topic {
            throw Fault(
                .invalidValue,
                "--prune would delete \(topic), the dead-letter topic of \(group.name)",
                hint: "List it under topics, or remove the group's setting."
            ).located(at: group.settings.source)
        }
        // In --pattern, `app.*` is a regular expression; here it is the prefix `app.`.
        for (pattern, source) in file.ignoredTopics
        where pattern.isPrefix && pattern.name.hasSuffix(".") {
            let stem = pattern.name.dropLast()
            guard topic.hasPrefix(stem), !cluster.topics.keys.contains(where: pattern.fits) else {
                continue
            }
            throw Fault(
                .invalidValue,
                "\(pattern.name)* matches no topic, so --prune would delete \(topic)",
                hint: "The dot is part of the prefix: write '\(stem)*' to keep the topic."
            ).located(at: source)
        }
    }

    /// The cluster does not tell a default with its built-in value from one that was never set.
    private mutating func compareDefaults(_ wanted: ClusterFile.Settings, _ own: [String: String])
        -> SettingsChange
    {
        var wanted = wanted
        for builtIn in TopicDefaults().entries where wanted.values[builtIn.name] == builtIn.value {
            wanted.values[builtIn.name] = nil
            wanted.resets.insert(builtIn.name)
        }
        return compare(.topicDefault, of: "topic_defaults", own, wanted)
    }

    /// Adds the change of an existing topic's settings, and returns the steps that follow the defaults.
    private mutating func plan(
        _ wanted: ClusterFile.Topic, for topic: ClusterSnapshot.Topic, under defaults: NewDefaults
    ) throws(Fault) -> [ClusterChange] {
        var change = compare(.topic, of: "topic \(topic.name)", topic.settings, wanted.settings)
        Self.correctDurability(in: &change, wanted: wanted.settings)
        var pinned = defaults.values.filter { change.after[$0.key] == nil }
        for kept in defaults.kept where topic.settings[kept.name] == nil && pinned[kept.name] != nil
        {
            if wanted.settings.mentions(kept.name) {
                // The file asks for the new default, so the topic changes and is previewed.
                change.reset = (change.reset + [kept.name]).sorted()
                continue
            }
            pinned[kept.name] = nil
            guard prunes else { continue }
            throw Fault(
                .invalidValue,
                "\(topic.name) would keep \(kept.name)=\(kept.value) under the new defaults, which "
                    + "the file does not say",
                hint: "Give the topic '\(kept.name): \(kept.value)' to keep it, or "
                    + "'\(kept.name): default' to follow the new default.")
        }
        var later: [ClusterChange] = []
        if !change.isEmpty {
            add(.configureTopic(topic.name, change, pinned: pinned), from: wanted.settings.source)
            if !pinned.isEmpty { later.append(.unpinSettings(topic.name, pinned.keys.sorted())) }
            warnOfReplicas(change, of: topic.name)
        }
        guard let count = wanted.partitions, count != topic.partitions else { return later }
        guard count > topic.partitions else {
            throw Fault(
                .invalidPartitionCount,
                "\(topic.name) has \(topic.partitions) partitions, which cannot be reduced to \(count)",
                hint: "Write partitions: \(topic.partitions), or omit the key.")
        }
        notes.append("later records of a key in \(topic.name) may go to another partition")
        return later + [.addPartitions(topic.name, from: topic.partitions, to: count)]
    }

    /// The server reports the durability that `flush.messages` and `flush.ms` enforce, not the stored one.
    private static func correctDurability(
        in change: inout SettingsChange, wanted: ClusterFile.Settings
    ) {
        guard let value = wanted.values[durabilityName] else { return }
        guard !(change.set.keys + change.reset).contains(where: { $0.hasPrefix("flush.") }) else {
            change.set[durabilityName] = value
            return
        }
        let reported = TopicDefaults(entries: change.after.overrides).settings.value(
            of: durabilityName)
        if reported == change.before[durabilityName] { change.set[durabilityName] = nil }
    }

    private mutating func warnOfReplicas(_ change: SettingsChange, of topic: String) {
        if let warning = ReplicaWarning.text(for: change.set, of: topic) { notes.append(warning) }
    }
}
