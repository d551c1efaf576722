// SPDX-License-Identifier: Apache-2.0

internal import AccessCore
internal import Faults
internal import KafkaProtocol

// Access rules as Kafka's messages have them: a principal is `User:NAME`, everything else a code.

extension AccessRule {
    /// The principal as Kafka writes it.
    var kafkaPrincipal: String { Principal.typePrefix + principal }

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
        guard let principal = creation.principal.removingBytes(prefix: Principal.typePrefix) else {
            throw Refusal(.invalidRequest, "a principal must have the form User:NAME")
        }
        self.init(
            effect, principal, operation, on: kind,
            Pattern(creation.resourceName, isPrefix: creation.resourcePatternType == 4),
            from: creation.host)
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
            principal: principal.map { $0.removingBytes(prefix: Principal.typePrefix) ?? "" },
            host: host, operation: try Self.value(operation, "operation"),
            effect: try Self.value(permissionType, "permission type"))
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
