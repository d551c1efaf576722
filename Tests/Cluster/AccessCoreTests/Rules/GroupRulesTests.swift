// SPDX-License-Identifier: Apache-2.0

import AccessCore
import Faults
import Testing

@Suite("Rules for groups")
struct GroupRulesTests {
    private let topic = Resource(.topic, "t")

    private func rule(_ effect: AccessRule.Effect, user: String) -> AccessRule {
        AccessRule(effect, user, .write, on: .topic, .literal("t"))
    }

    private func rule(_ effect: AccessRule.Effect, group: String) -> AccessRule {
        var rule = rule(effect, user: "Group:" + group)
        rule.isForGroup = true
        return rule
    }

    private func permits(_ rules: [AccessRule], _ name: String, in groups: String...) -> Bool {
        var principal = Principal(name: name, proof: .token)
        principal.groups = groups
        let rules = AccessRules(rules, mode: .enforce, version: 1)
        let isPermitted = rules.permits(.write, on: topic, principal, from: "")
        #expect(rules.decision(.write, on: topic, principal, from: "").isAllowed == isPermitted)
        #expect(rules.permits(.idempotentWrite, on: .cluster, principal, from: "") == isPermitted)
        return isPermitted
    }

    @Test("any group allows, and a DENY for the user or any group wins")
    func precedence() {
        let rules = [
            rule(.allow, group: "ops"), rule(.deny, group: "interns"), rule(.allow, user: "ann"),
            rule(.deny, user: "eve"),
        ]
        #expect(permits(rules, "bob", in: "other", "ops"))
        #expect(!permits(rules, "bob", in: "other"))
        #expect(!permits(rules, "bob", in: "ops", "interns"))
        #expect(!permits(rules, "ann", in: "interns"))
        #expect(!permits(rules, "eve", in: "ops"))
    }

    @Test("a group is never a user's name")
    func types() {
        let (group, user) = (rule(.allow, group: "ops"), rule(.allow, user: "Group:ops"))
        #expect(!permits([group], "Group:ops") && !permits([group], "ops"))
        #expect(!permits([user, rule(.allow, user: "ops")], "bob", in: "ops", "Group:ops", "*"))
        #expect(permits([user, rule(.deny, group: "ops")], "Group:ops"))
        #expect(user < group && user.principalText == "User:Group:ops")
        #expect([user, group].map(RuleFilter(principal: "Group:ops").selects) == [true, false])
    }

    @Test("a rule names one group", arguments: ["", "*"])
    func names(group: String) {
        #expect(throws: Fault.self) { try rule(.deny, group: group).check() }
    }
}
