// SPDX-License-Identifier: Apache-2.0

internal import AccessCore
internal import Bytes
internal import ClusterCore
internal import Faults
internal import KafkaProtocol

/// The schemas, or an access rule, a user or a quota of the source.
///
/// A mirror copies none of these, so an item is carried over once this cluster has its equivalent.
package struct InventoryItem: Sendable, Equatable {
    package enum Kind: String, Sendable, CaseIterable {
        case group, schema, rule, user, quota
    }

    /// The topic in which Confluent's registry, Karapace and Redpanda store their schemas.
    private static let schemasTopic = "_schemas"

    package var kind: Kind
    /// The item's description; empty for an entry about all items of its kind.
    package var name: String
    /// The sentence that names the item and the effect of its absence; `nil` if it is carried over.
    package var consequence: String?

    /// The entry for a kind of item that the source does not reveal.
    static func unknown(_ kind: Kind, because fault: Fault) -> InventoryItem {
        let text = "the source's \(kind.rawValue)s are unknown, and may be missing here"
        return InventoryItem(kind: kind, name: "", consequence: "\(text): \(fault.message)")
    }

    /// Compares the registry, which a mirror cannot reach, by the traces that it leaves.
    static func schemas(sourceTopics: [String], here registry: RegistryState) -> [InventoryItem] {
        let consequence: String?
        if registry.subject("").settings.mode == .import {
            consequence =
                "the import of schemas is not finished, so producers cannot register schemas here: "
                + "run cordwood schema import --finish"
        } else if !sourceTopics.contains(schemasTopic) {
            return []
        } else if registry.entries.isEmpty {
            consequence =
                "the source has a schema registry, and this cluster has no schemas, so consumers "
                + "cannot decode records with schema ids: run cordwood schema import"
        } else {
            consequence = nil
        }
        return [InventoryItem(kind: .schema, name: "schema registry", consequence: consequence)]
    }

    static func rules(_ found: SourceAccessRules, here access: AccessState)
        -> [InventoryItem]
    {
        let supported = found.rules.map { rule -> InventoryItem in
            let index = access.rules.partitionPoint { $0 < rule }
            let isPresent = index < access.rules.count && access.rules[index] == rule
            let effect =
                rule.effect == .deny
                ? "so nothing denies this access" : "so enforced rules may refuse this access"
            let text = "rule \(rule.text) is missing here, \(effect): see cordwood mirror rules"
            return InventoryItem(kind: .rule, name: rule.text, consequence: isPresent ? nil : text)
        }
        return enforcement(of: found, here: access) + supported
            + found.refused.map {
                InventoryItem(
                    kind: .rule, name: $0,
                    consequence: "a rule is not carried over: \($0)")
            }
    }

    /// The entry for a cluster in which the source's rules would have no effect.
    private static func enforcement(of found: SourceAccessRules, here access: AccessState)
        -> [InventoryItem]
    {
        guard access.mode != .enforce, !found.rules.isEmpty else { return [] }
        let text =
            "access rules are not enforced here, so every client has every right: "
            + "see cordwood acl mode"
        return [InventoryItem(kind: .rule, name: "", consequence: text)]
    }

    static func users(_ response: DescribeUserScramCredentialsResponse, here access: AccessState)
        throws(Fault) -> [InventoryItem]
    {
        try SourceGroupReader.check(response.errorCode, about: "its cluster")
        return response.results.map(\.user).sorted().map { name in
            let text =
                "user \(TopicName.quoted(name)) is missing here and cannot log in, because passwords "
                + "cannot be copied: see cordwood user add"
            return InventoryItem(
                kind: .user, name: name.shortened,
                consequence: access.user(name) == nil ? text : nil)
        }
    }

    static func quotas(_ response: DescribeClientQuotasResponse, here access: AccessState)
        throws(Fault) -> [InventoryItem]
    {
        guard response.errorCode == .none else {
            throw Fault(
                source: response.errorCode, about: "its cluster", needing: "DescribeConfigs")
        }
        var items: [InventoryItem] = []
        for entry in response.entries ?? [] {
            // Kafka's default entity has no name.
            let parts = entry.entity.map {
                ($0.entityType, $0.entityName ?? QuotaSubject.everybody)
            }
            let names = Dictionary(parts) { first, _ in first }
            let subject = QuotaSubject(
                user: names["user"], clientID: names["client-id"], address: names["ip"])
            let owner = parts.map { "\($0.shortened) \(TopicName.quoted($1))" }.sorted()
            for value in entry.values {
                let limit = UInt64(exactly: value.value.rounded())
                let name =
                    "\(value.key.shortened)=\(limit.map { "\($0)" } ?? "\(value.value)") of "
                    + owner.joined(separator: " and ")
                let kind = QuotaKind(kafkaName: value.key)
                let isPresent = access.quotas.contains {
                    $0.kind == kind && $0.limit == limit && $0.subject == subject
                }
                let cause = kind == nil ? "has no equivalent here" : "is not set here"
                let text = "quota \(name) \(cause), so this limit does not apply"
                items.append(
                    InventoryItem(kind: .quota, name: name, consequence: isPresent ? nil : text))
            }
        }
        return items.sorted { $0.name < $1.name }
    }
}
