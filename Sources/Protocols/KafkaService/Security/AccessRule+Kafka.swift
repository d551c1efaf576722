// SPDX-License-Identifier: Apache-2.0

internal import AccessCore
internal import Faults
internal import KafkaProtocol

// Access rules and filters in Kafka's messages.

extension AccessRule {
    /// The principal as Kafka writes it.
    var kafkaPrincipal: String { isForGroup ? principal : Principal.typePrefix + principal }

    /// Reads a rule to be created.
    init(_ creation: CreateAclsRequest.AclCreation) throws(Refusal) {
        do throws(Fault) {
            try self.init(
                resourceType: creation.resourceType, name: creation.resourceName,
                patternType: creation.resourcePatternType, principal: creation.principal,
                host: creation.host, operation: creation.operation,
                permissionType: creation.permissionType)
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
