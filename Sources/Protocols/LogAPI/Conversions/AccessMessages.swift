// SPDX-License-Identifier: Apache-2.0

public import AccessCore
public import Faults

#if canImport(FoundationEssentials)
    internal import FoundationEssentials
#else
    internal import Foundation
#endif

extension Cordwood_V1_AccessRule {
    /// The message for a rule.
    public init(_ rule: AccessRule) {
        self.init()
        effect = rule.effect.kafkaName
        principal = rule.principal
        operation = rule.operation.kafkaName
        resourceType = rule.kind.kafkaName
        name = rule.pattern.name
        prefix = rule.pattern.isPrefix
        host = rule.host
    }

    /// The rule of the message.
    ///
    /// - Throws: ``Faults/ErrorCode/invalidArgument`` for an unknown word. Names are not checked.
    public func rule() throws(Fault) -> AccessRule {
        AccessRule(
            try word(effect, "effect", AccessRule.Effect.init(kafkaName:)), principal,
            try word(operation, "operation", Operation.init(kafkaName:)),
            on: try word(resourceType, "resource type", ResourceKind.init(kafkaName:)),
            AccessRule.Pattern(name, isPrefix: prefix), from: host.isEmpty ? "*" : host)
    }
}

extension Cordwood_V1_AccessRuleFilter {
    /// The message for a filter.
    public init(_ filter: RuleFilter) {
        self.init()
        effect = filter.effect?.kafkaName ?? ""
        principal = filter.principal ?? ""
        operation = filter.operation?.kafkaName ?? ""
        resourceType = filter.kind?.kafkaName ?? ""
        name = filter.name ?? ""
        nameMatch = "\(filter.nameMatch)".uppercased()
        host = filter.host ?? ""
    }

    /// The filter of the message; throws ``Faults/ErrorCode/invalidArgument`` for an unknown word.
    public func filter() throws(Fault) -> RuleFilter {
        func optional(_ text: String) -> String? { text.isEmpty ? nil : text }
        return RuleFilter(
            kind: resourceType.isEmpty
                ? nil
                : try word(resourceType, "resource type", ResourceKind.init(kafkaName:)),
            name: optional(name),
            nameMatch: nameMatch.isEmpty
                ? .any
                : try word(nameMatch, "name match type", RuleFilter.NameMatch.init(kafkaName:)),
            principal: optional(principal), host: optional(host),
            operation: operation.isEmpty
                ? nil : try word(operation, "operation", Operation.init(kafkaName:)),
            effect: effect.isEmpty
                ? nil : try word(effect, "effect", AccessRule.Effect.init(kafkaName:)))
    }
}

extension Cordwood_V1_ScramCredential {
    /// The message for a credential.
    public init(_ credential: ScramCredential) {
        self.init()
        mechanism = credential.mechanism.name
        iterations = Int32(clamping: credential.iterations)
        salt = Data(credential.salt)
        storedKey = Data(credential.storedKey)
        serverKey = Data(credential.serverKey)
    }

    /// The credential of the message, whose sizes are not checked.
    ///
    /// - Throws: ``Faults/ErrorCode/invalidArgument`` for an unknown mechanism.
    public func credential() throws(Fault) -> ScramCredential {
        ScramCredential(
            mechanism: try word(mechanism, "mechanism") { name in
                ScramMechanism.allCases.first { $0.name == name }
            }, iterations: Int(iterations), salt: Array(salt), storedKey: Array(storedKey),
            serverKey: Array(serverKey))
    }
}

extension Cordwood_V1_Quota {
    /// The message for a quota.
    public init(_ quota: ClientQuota) {
        self.init()
        if let name = quota.subject.user { user = name }
        if let name = quota.subject.clientID { clientID = name }
        if let text = quota.subject.address { address = text }
        kind = quota.kind.kafkaName
        limit = quota.limit
    }

    /// The quota of the message, which is not checked.
    ///
    /// - Throws: ``Faults/ErrorCode/invalidArgument`` for an unknown kind.
    public func quota() throws(Fault) -> ClientQuota {
        let subject = QuotaSubject(
            user: hasUser ? user : nil, clientID: hasClientID ? clientID : nil,
            address: hasAddress ? address : nil)
        return ClientQuota(
            subject, try word(kind, "quota", QuotaKind.init(kafkaName:)), limit: limit)
    }
}

/// Reads a word of a message.
package func word<Value>(
    _ text: String, _ what: String, _ read: (String) -> Value?
) throws(Fault) -> Value {
    guard let value = read(text) else {
        throw Fault(.invalidArgument, "unknown \(what) '\(text.prefix(80))'")
    }
    return value
}

extension Cordwood_V1_RefusedKey {
    /// The key with a fingerprint.
    public init(fingerprint: [UInt8], note: String) {
        self.init()
        self.fingerprint = Data(fingerprint)
        self.note = note
    }
}

extension Cordwood_V1_AcceptKeyRequest {
    /// Accepts the key with a fingerprint.
    public init(fingerprint: [UInt8]) {
        self.init()
        self.fingerprint = Data(fingerprint)
    }
}
