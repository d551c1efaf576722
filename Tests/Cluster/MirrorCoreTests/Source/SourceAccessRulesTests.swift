// SPDX-License-Identifier: Apache-2.0

import AccessCore
import ClusterCore
import KafkaProtocol
import Testing

@testable import MirrorCore

@Suite("The access rules of a source")
struct SourceAccessRulesTests {
    private static let intern = "CN=intern,O=Shop"

    private func convert(_ rules: [AccessRule], usesDistinguishedNames: Bool = false) throws
        -> SourceAccessRules
    {
        var response = DescribeAclsResponse()
        response.resources = rules.map { rule in
            var acl = DescribeAclsResponse.AclDescription()
            acl.principal = "User:" + rule.principal
            acl.host = rule.host
            acl.operation = Int8(rule.operation.rawValue)
            acl.permissionType = Int8(rule.effect.rawValue)
            var resource = DescribeAclsResponse.DescribeAclsResource()
            resource.resourceType = Int8(rule.kind.rawValue)
            resource.resourceName = rule.pattern.name
            resource.patternType = rule.pattern.isPrefix ? 4 : 3
            resource.acls = [acl]
            return resource
        }
        let review = RuleReview(
            usesDistinguishedNames: usesDistinguishedNames, administrators: .none, users: [],
            topics: [])
        return try SourceAccessRules(response, review: review)
    }

    @Test("a DENY rule that this cluster would reject takes the ALLOW rules that it restricts")
    func lostDenial() throws {
        let deny = AccessRule(.deny, Self.intern, .read, on: .topic, .prefixed("pay"))
        let restricted = [.all, .prefixed("p"), .prefixed("payroll"), .literal("pay")].map {
            AccessRule(.allow, "*", .all, on: .topic, $0)
        }
        let unrelated = [
            AccessRule(.allow, "*", .read, on: .topic, .literal("p")),
            AccessRule(.allow, "*", .write, on: .topic, .all),
            AccessRule(.allow, "*", .read, on: .group, .all),
            AccessRule(.allow, "*", .all, on: .cluster, .literal("kafka-cluster")),
            AccessRule(.deny, "bob", .read, on: .topic, .all),
        ]
        let all = [deny] + restricted + unrelated
        let found = try convert(all)
        #expect(found.rules == unrelated.sorted())
        #expect(found.lostDenialCount == 1 && found.refused.count == 5)
        #expect(try convert(all, usesDistinguishedNames: true).rules == all.sorted())
    }

    @Test(
        "rights that follow from other rules are restricted too, whatever has lost the DENY rule",
        arguments: [
            (
                AccessRule(.deny, "bob", .describe, on: .topic, .all, from: "db.example"),
                AccessRule(.allow, "bob", .write, on: .topic, .literal("pay"))
            ),
            (
                AccessRule(.deny, intern, .delete, on: .topic, .literal("pay")),
                AccessRule(.allow, "*", .all, on: .cluster, .literal("kafka-cluster"))
            ),
            (
                AccessRule(.deny, "bob", .all, on: .group, .literal("pay*")),
                AccessRule(.allow, "*", .read, on: .group, .prefixed("pay"))
            ),
        ])
    func implied(deny: AccessRule, allow: AccessRule) throws {
        let found = try convert([deny, allow])
        #expect(found.rules.isEmpty && found.lostDenialCount == 1)
    }

    @Test("a refused ALLOW rule takes no other rule with it")
    func lostAllowance() throws {
        let kept = AccessRule(.allow, "bob", .read, on: .topic, .all)
        let found = try convert([
            kept, AccessRule(.allow, "ann", .read, on: .topic, .all, from: "db.example"),
        ])
        #expect(found.rules == [kept] && found.lostDenialCount == 0 && found.refused.count == 1)
    }
}
