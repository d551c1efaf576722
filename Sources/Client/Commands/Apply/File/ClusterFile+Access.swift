// SPDX-License-Identifier: Apache-2.0

internal import AccessCore
internal import ClusterCore
internal import Conventions
internal import Faults

extension ClusterFile.Access {
    /// Reads the section `acl`.
    init(_ node: SettingsTree) throws(Fault) {
        self.init(source: node.source)
        for (key, field) in try node.entries(like: "mode: and rules:") {
            try field.requireKey(key, among: ["mode", "rules"])
            if key == "mode" {
                mode = try field.parsed(key, expecting: "off, watch or enforce") { text in
                    // Tools that follow YAML 1.1 rewrite `off` as `false`.
                    SettingText.flag(text) == false
                        ? .off : AccessRules.Mode(word: text.lowercased())
                }
            } else if !field.isNull {
                rules = try field.items.map(Self.rules).flatMap { $0 }
            }
        }
    }

    /// The rules of one item: each principal with each operation on each resource, as in `acl allow`.
    private static func rules(_ node: SettingsTree) throws(Fault) -> [ClusterFile.Rule] {
        let fields = try node.fields(
            ["allow", "deny", "operations", "from", "literal"] + ResourceKind.allCases.map(\.key))
        let effects = AccessRule.Effect.allCases.filter { fields[$0.key] != nil }
        guard effects.count == 1, let effect = effects.first,
            let principals = try fields[effect.key]?.texts(of: effect.key), !principals.isEmpty
        else { throw node.fault("a rule needs either allow: PRINCIPAL or deny: PRINCIPAL") }
        let operations = try operations(fields["operations"], of: node)
        let resources = try resources(fields, of: node)
        let host = try fields["from"]?.text(of: "from") ?? "*"
        guard principals.count * operations.count * resources.count <= AccessState.rulesMax else {
            throw node.fault("an item can stand for at most \(AccessState.rulesMax) rules")
        }
        var rules: [ClusterFile.Rule] = []
        for principal in principals {
            for (kind, pattern) in resources {
                for operation in operations {
                    let rule = AccessRule(
                        effect, principal, operation, on: kind, pattern, from: host)
                    try Fault.locating(at: node.source, rule.asStored.check)
                    rules.append((rule, node.source))
                }
            }
        }
        return rules
    }

    private static func operations(
        _ field: SettingsTree?, of node: SettingsTree
    ) throws(Fault) -> [AccessCore.Operation] {
        let words = try field?.texts(of: "operations").flatMap { $0.split(separator: ",") } ?? []
        guard let field, !words.isEmpty else {
            throw node.fault("a rule needs operations, such as operations: [read, write]")
        }
        return try words.map { word throws(Fault) in
            do throws(Fault) {
                return try AclText.operation(String(word).withoutOuterWhitespace)
            } catch {
                throw field.fault(error.message, hint: error.hint)
            }
        }
    }

    private static func resources(
        _ fields: [String: SettingsTree], of node: SettingsTree
    ) throws(Fault) -> [(ResourceKind, AccessRule.Pattern)] {
        let isLiteral = try fields["literal"]?.flag("literal") ?? false
        var resources: [(ResourceKind, AccessRule.Pattern)] = []
        for kind in ResourceKind.allCases {
            guard let field = fields[kind.key] else { continue }
            if kind != .cluster {
                resources += try field.texts(of: kind.key).map {
                    (kind, isLiteral ? .literal($0) : AclText.pattern($0))
                }
            } else if try field.flag(kind.key) {
                resources.append((kind, .literal(Resource.cluster.name)))
            }
        }
        guard !resources.isEmpty else {
            throw node.fault("a rule needs a topic, group, transactional_id or cluster: true")
        }
        return resources
    }
}

extension ResourceKind {
    /// The key in a cluster file.
    var key: String { kafkaName.lowercased() }
}

extension AccessRule.Effect {
    /// The key in a cluster file.
    var key: String { kafkaName.lowercased() }
}

extension AccessRule {
    /// The rule as a server stores it for a request: without `User:`, and marked if it is for a group.
    var asStored: AccessRule {
        var rule = withoutPrincipalType ?? self
        rule.isForGroup = Principal.namesGroup(principal)
        return rule
    }
}
