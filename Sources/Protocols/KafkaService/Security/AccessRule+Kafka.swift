// SPDX-License-Identifier: Apache-2.0

internal import AccessCore
internal import Faults
internal import KafkaProtocol

// Access rules as Kafka's messages have them: a principal is `User:NAME` or `Group:NAME`, everything else
// a code.

extension AccessRule {
    /// The principal as Kafka writes it.
    var kafkaPrincipal: String { isForGroup ? principal : Principal.typePrefix + principal }

    /// The principal of a rule for Kafka's text; `nil` for an unknown type.
    fileprivate static func principal(inKafkaText text: String) -> String? {
        Principal.namesGroup(text) ? text : text.removingBytes(prefix: Principal.typePrefix)
    }

    /// Reads a rule to be created.
    init(_ creation: CreateAclsRequest.AclCreation) throws(Refusal) {
        guard let kind = ResourceKind(rawValue: UInt8(clamping: creation.resourceType)) else {
            throw Refusal(
                .invalidRequest,
                "ACLs are not supported for resource type \(creation.resourceType)")
        }
        // 3 is literal, 4 prefixed; ANY and MATCH are for filters.
        guard (3...4).contains(creation.resourcePatternType) else {
            throw Refusal(
                .invalidRequest,
                "the pattern type must be LITERAL or PREFIXED, not \(creation.resourcePatternType)")
        }
        guard let operation = Operation(rawValue: UInt8(clamping: creation.operation)) else {
            throw Refusal(.invalidRequest, "unsupported operation \(creation.operation)")
        }
        guard let effect = Effect(rawValue: UInt8(clamping: creation.permissionType)) else {
            throw Refusal(
                .invalidRequest,
                "the permission type must be ALLOW or DENY, not \(creation.permissionType)")
        }
        guard let principal = Self.principal(inKafkaText: creation.principal) else {
            throw Refusal(.invalidRequest, "a principal must have the form User:NAME or Group:NAME")
        }
        self.init(
            effect, principal, operation, on: kind,
            Pattern(creation.resourceName, isPrefix: creation.resourcePatternType == 4),
            from: creation.host)
        isForGroup = Principal.namesGroup(creation.principal)
        do throws(Fault) {
            try check()
        } catch {
            throw Refusal(error)
        }
    }
}

extension RuleFilter {
    /// Reads the codes and texts of a filter; 1 is any.
    init(
        resourceType: Int8, name: String?, patternType: Int8, principal: String?, host: String?,
        operation: Int8, permissionType: Int8
    ) throws(Refusal) {
        guard let nameMatch = NameMatch(rawValue: UInt8(clamping: patternType)) else {
            throw Refusal(.invalidRequest, "unknown pattern type \(patternType)")
        }
        self.init(
            kind: try Self.value(resourceType, "resource type"), name: name,
            nameMatch: nameMatch,
            // No rule has an empty principal, nor one of another type.
            principal: principal.map { AccessRule.principal(inKafkaText: $0) ?? "" },
            host: host, operation: try Self.value(operation, "operation"),
            effect: try Self.value(permissionType, "permission type"))
        isForGroup = Principal.namesGroup(principal ?? "")
    }

    private static func value<Code: RawRepresentable<UInt8>>(
        _ code: Int8, _ what: String
    ) throws(Refusal) -> Code? {
        guard code != 1 else { return nil }
        guard let value = Code(rawValue: UInt8(clamping: code)) else {
            throw Refusal(.invalidRequest, "unsupported \(what) \(code)")
        }
        return value
    }
}
