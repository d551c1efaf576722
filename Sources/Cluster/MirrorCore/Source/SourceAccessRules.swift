// SPDX-License-Identifier: Apache-2.0

package import AccessCore
internal import ClusterCore
internal import Faults
internal import KafkaProtocol

/// The ACLs of a source cluster, converted to this cluster's access rules.
///
/// The rules never allow more than the ACLs do: if a DENY rule does not carry over, neither does any
/// ALLOW rule that it may restrict.
package struct SourceAccessRules: Sendable {
    /// The requests that an ACL is about, whoever makes them.
    ///
    /// The principal and the host are left out, since a DENY rule usually fails because this cluster
    /// cannot tell which clients they name.
    private struct Scope {
        var operation: Operation
        var kind: ResourceKind
        var pattern: AccessRule.Pattern

        /// Whether an ALLOW rule permits one of the requests.
        func overlaps(_ rule: AccessRule) -> Bool {
            var permitted = OperationSet(of: rule)
            if rule.kind == .cluster, kind == .topic {
                permitted.formIntersection(.inheritedByTopics)
            } else {
                guard rule.kind == kind, pattern.overlaps(rule.pattern) else { return false }
            }
            return operation == .all
                ? !permitted.isEmpty : permitted.contains(OperationSet(operation))
        }
    }

    /// Kafka's `pattern_type` of a literal name and of a prefix.
    private static let patternTypes: (literal: Int8, prefixed: Int8) = (3, 4)
    private static let star = UInt8(ascii: "*")

    /// The rules that carry over, sorted.
    package private(set) var rules: [AccessRule] = []
    /// The rules that do not carry over, each with the reason.
    package private(set) var refused: [String] = []
    private var lostDenials: [Scope] = []

    /// The number of refused DENY rules that are about requests which this cluster has.
    package var lostDenialCount: Int { lostDenials.count }

    /// The request for all ACLs of a source.
    static var request: SourceRequest {
        let anyCode: Int8 = 1
        var describe = DescribeAclsRequest()
        describe.resourceTypeFilter = anyCode
        describe.patternTypeFilter = anyCode
        describe.operation = anyCode
        describe.permissionType = anyCode
        describe.resourceNameFilter = nil
        describe.principalFilter = nil
        describe.hostFilter = nil
        return SourceRequest(describe, .describeAcls, 1...3, to: nil)
    }

    /// Converts the ACLs, and refuses those that `review` would reject when they are added.
    init(_ response: DescribeAclsResponse, review: RuleReview?) throws(Fault) {
        guard response.errorCode == .none else {
            throw Fault(source: response.errorCode, about: "its cluster", needing: "Describe")
        }
        for resource in response.resources {
            for acl in resource.acls {
                do throws(Fault) {
                    rules.append(try Self.rule(for: acl, on: resource, review: review))
                } catch {
                    refuse(acl, on: resource, because: error.message)
                }
            }
        }
        rules.sort()
        withholdRestrictedRules()
    }

    private static func rule(
        for acl: DescribeAclsResponse.AclDescription,
        on resource: DescribeAclsResponse.DescribeAclsResource, review: RuleReview?
    ) throws(Fault) -> AccessRule {
        let rule = try AccessRule(
            resourceType: resource.resourceType, name: resource.resourceName,
            patternType: resource.patternType, principal: acl.principal, host: acl.host,
            operation: acl.operation, permissionType: acl.permissionType)
        try review?.check(rule)
        guard rule.pattern.isPrefix || rule.pattern.isAll || rule.pattern.name.utf8.last != star
        else { throw Fault(.invalidArgument, "`cordwood acl` would take the name for a prefix") }
        return rule
    }

    private mutating func refuse(
        _ acl: DescribeAclsResponse.AclDescription,
        on resource: DescribeAclsResponse.DescribeAclsResource, because reason: String
    ) {
        let isAllow = acl.permissionType == AccessRule.Effect.allow.rawValue
        refused.append(
            "\(isAllow ? "ALLOW" : "DENY") \(TopicName.quoted(acl.principal)) on "
                + "\(TopicName.quoted(resource.resourceName)): \(reason)")
        guard !isAllow, let operation = Operation(rawValue: UInt8(clamping: acl.operation)),
            let kind = ResourceKind(rawValue: UInt8(clamping: resource.resourceType))
        else { return }
        let pattern: AccessRule.Pattern =
            switch resource.patternType {
            case Self.patternTypes.literal where kind != .cluster: .literal(resource.resourceName)
            case Self.patternTypes.prefixed where kind != .cluster: .prefixed(resource.resourceName)
            default: .all
            }
        lostDenials.append(Scope(operation: operation, kind: kind, pattern: pattern))
    }

    private mutating func withholdRestrictedRules() {
        var kept: [AccessRule] = []
        for rule in rules {
            if rule.effect == .allow, lostDenials.contains(where: { $0.overlaps(rule) }) {
                refused.append("\(rule.text): a DENY rule that is left out may restrict it")
            } else {
                kept.append(rule)
            }
        }
        rules = kept
    }
}

extension AccessRule.Pattern {
    /// Whether a name fits both patterns.
    fileprivate func overlaps(_ other: Self) -> Bool { fits(other.name) || other.fits(name) }
}
