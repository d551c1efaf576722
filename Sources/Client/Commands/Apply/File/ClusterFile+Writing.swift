// SPDX-License-Identifier: Apache-2.0

internal import AccessCore
internal import ClusterCore
internal import Conventions
internal import Faults
internal import Schemas

extension ClusterFile {
    /// The file as YAML, with an empty line between its sections.
    func yaml() throws(Fault) -> String {
        let nodes: [(Section, SettingsTree?)] = [
            (.topicDefaults, topicDefaults.map { .map($0.entries(of: .topicDefault)) }),
            (.topics, topics.map { .map($0.map(\.entry)) }),
            (
                .groups,
                groups.map { .map($0.map { ($0.name, .map($0.settings.entries(of: .group))) }) }
            ),
            (.schemaDefaults, schemaDefaults.map { .map($0.entries(of: .schema)) }),
            (.schemas, subjects.map { .map($0.map(\.entry)) }),
            (.acl, access?.node),
            (.quotas, quotas.map { Self.node(of: $0.map(\.quota)) }),
        ]
        // One document keeps the emitter from writing an end marker between the sections.
        let text = try SettingsTree.map(nodes.map { ($0.rawValue, $1) }).yaml()
        return Section.allCases.reduce(text) { text, section in
            text.replacing("\n\(section.rawValue):", with: "\n\n\(section.rawValue):")
        }
    }

    /// One item for each subject, of quotas that are sorted by subject.
    private static func node(of quotas: [ClientQuota]) -> SettingsTree {
        .list(
            quotas.runs { $0.subject == $1.subject }.map { run in
                let subject = run[0].subject
                let names: [(String, SettingsTree?)] = [
                    ("user", .text(subject.user)), ("client_id", .text(subject.clientID)),
                    ("ip", .text(subject.address)),
                ]
                return .map(names + run.map { ($0.kind.key, .text($0.limitText)) })
            })
    }
}

extension ClientQuota {
    /// The limit with the unit that people would write.
    var limitText: String {
        kind == .connections ? "\(limit)" : SettingKind.readable(bytes: Int64(clamping: limit))
    }
}

extension ClusterFile.Settings {
    fileprivate func entries(of kind: SettingKind) -> [(String, SettingsTree?)] {
        values.sorted(by: <).map { ($0.key, .text(kind.readable($0.value, of: $0.key))) }
    }
}

extension ClusterFile.Topic {
    fileprivate var entry: (String, SettingsTree?) {
        let count = (TopicDefaults.partitionsName, SettingsTree.text(partitions.map { "\($0)" }))
        return (name, .map([count] + settings.entries(of: .topic)))
    }
}

extension ClusterFile.Subject {
    fileprivate var entry: (String, SettingsTree?) {
        (name, .map(settings.entries(of: .schema) + [("versions", .list(versions.map(\.node)))]))
    }
}

extension ClusterFile.Version {
    fileprivate var node: SettingsTree {
        .map([
            ("type", .text(type.name.lowercased())),
            ("unchecked", isUnchecked ? .text("true") : nil),
            ("references", references.isEmpty ? nil : .list(references.map(\.node))),
            ("metadata", .text(metadata)), ("text", .text(text)),
        ])
    }
}

extension ClusterFile.Reference {
    fileprivate var node: SettingsTree {
        var entries: [(String, SettingsTree?)] = [
            ("name", .text(name)), ("subject", .text(subject)),
        ]
        switch target {
        case .latest: break
        case .entry(let position): entries.append(("entry", .text("\(position)")))
        case .version(let number): entries.append(("version", .text("\(number)")))
        }
        return .map(entries)
    }
}

extension ClusterFile.Access {
    /// Rules that differ only in their operation share an item.
    fileprivate var node: SettingsTree {
        let sorted = (rules ?? []).map(\.rule).sorted {
            ($0.forAllOperations, $0.operation.rawValue) < (
                $1.forAllOperations, $1.operation.rawValue
            )
        }
        let items = sorted.runs { $0.forAllOperations == $1.forAllOperations }.map(Self.node)
        return .map([("mode", .text(mode?.word)), ("rules", rules == nil ? nil : .list(items))])
    }

    private static func node(of run: [AccessRule]) -> SettingsTree {
        let rule = run[0]
        let name = AclText.name(rule.pattern)
        let readsAsPrefix = AclText.pattern(name).isPrefix && !rule.pattern.isPrefix
        return .map([
            (rule.effect.key, .text(rule.principal)),
            ("operations", .list(run.compactMap { .text(AclText.word($0.operation)) })),
            (rule.kind.key, .text(rule.kind == .cluster ? "true" : name)),
            ("literal", readsAsPrefix ? .text("true") : nil),
            ("from", rule.host == "*" ? nil : .text(rule.host)),
        ])
    }
}

extension AccessRule {
    fileprivate var forAllOperations: AccessRule {
        var rule = self
        rule.operation = .all
        return rule
    }
}

extension SettingsTree {
    fileprivate static func text(_ text: String?) -> SettingsTree? {
        text.map { SettingsTree(.text($0)) }
    }

    fileprivate static func list(_ items: [SettingsTree]) -> SettingsTree {
        SettingsTree(.list(items))
    }

    /// The entries that have a value.
    fileprivate static func map(_ entries: [(String, SettingsTree?)]) -> SettingsTree {
        SettingsTree(.map(entries.compactMap { key, node in node.map { (key, $0) } }))
    }
}

extension Array {
    /// The elements in groups of neighbours that belong together; no group is empty.
    fileprivate func runs(_ belongTogether: (Element, Element) -> Bool) -> [[Element]] {
        var runs: [[Element]] = []
        for element in self {
            if let previous = runs.last?.last, belongTogether(previous, element) {
                runs[runs.count - 1].append(element)
            } else {
                runs.append([element])
            }
        }
        return runs
    }
}
