// SPDX-License-Identifier: Apache-2.0

import AccessCore
import Bytes
import Testing

@Suite("The access rules")
struct AccessRulesTests {
    private func user(_ name: String) -> Principal { Principal(name: name, proof: .certificate) }

    private func enforced(_ rules: [AccessRule]) -> AccessRules {
        AccessRules(rules, mode: .enforce, version: 1)
    }

    private let orders = Resource(.topic, "orders")

    @Test("refuse what no rule allows")
    func noRule() {
        let rules = enforced([AccessRule(.allow, "bob", .read, on: .topic, .literal("orders"))])
        #expect(rules.allows(.read, on: orders, user("bob"), from: "10.0.0.1"))
        #expect(!rules.allows(.write, on: orders, user("bob"), from: "10.0.0.1"))
        #expect(!rules.allows(.read, on: Resource(.group, "orders"), user("bob"), from: "::1"))
        #expect(!rules.allows(.read, on: Resource(.topic, "orders2"), user("bob"), from: "::1"))
        #expect(!rules.allows(.read, on: orders, .anonymous, from: "10.0.0.1"))
        let decision = rules.decision(.write, on: orders, user("bob"), from: "10.0.0.1")
        #expect(decision == Decision(reason: .noRule))
    }

    @Test("that deny win over those that allow")
    func denial() {
        let denial = AccessRule(.deny, "*", .read, on: .topic, .prefixed("ord"))
        let rules = enforced([AccessRule(.allow, "bob", .all, on: .topic, .all), denial])
        #expect(!rules.allows(.read, on: orders, user("bob"), from: "::1"))
        #expect(rules.allows(.write, on: orders, user("bob"), from: "::1"))
        #expect(rules.allows(.describe, on: orders, user("bob"), from: "::1"), "stays visible")
        #expect(
            rules.decision(.read, on: orders, user("bob"), from: "::1")
                == Decision(reason: .rule(denial)))
    }

    @Test("for everybody are also for callers without a name")
    func everybody() {
        let rules = enforced([AccessRule(.allow, "*", .describe, on: .cluster, .cluster)])
        #expect(rules.allows(.describe, on: .cluster, .anonymous, from: "::1"))
        #expect(!rules.allows(.alter, on: .cluster, .anonymous, from: "::1"))
    }

    @Test("that allow one operation may include another")
    func includedOperations() {
        let included: [(Operation, Operation)] = [
            (.read, .describe), (.write, .describe), (.delete, .describe), (.alter, .describe),
            (.alterConfigs, .describeConfigs),
        ]
        for written in Operation.allCases where written != .all {
            let rules = enforced([AccessRule(.allow, "bob", written, on: .topic, .all)])
            for asked in Operation.allCases where asked != .all {
                let isIncluded = included.contains { $0 == (written, asked) }
                #expect(
                    rules.allows(asked, on: orders, user("bob"), from: "::1")
                        == (asked == written || isIncluded))
            }
        }
    }

    @Test("with * or a prefix do not reach the server's own topics")
    func ownTopics() {
        let audit = Resource(.topic, "__cordwood_audit")
        let broad = [
            AccessRule(.allow, "bob", .all, on: .topic, .all),
            AccessRule(.allow, "bob", .all, on: .topic, .prefixed("__cordwood")),
            AccessRule(.allow, "bob", .all, on: .topic, .prefixed("__cordwood_audit")),
        ]
        #expect(!enforced(broad).allows(.read, on: audit, user("bob"), from: "::1"))
        let exact = AccessRule(.allow, "bob", .read, on: .topic, .literal("__cordwood_audit"))
        #expect(enforced(broad + [exact]).allows(.read, on: audit, user("bob"), from: "::1"))
        #expect(!enforced(broad + [exact]).allows(.write, on: audit, user("bob"), from: "::1"))
    }

    @Test("of a network hold for its addresses")
    func hosts() {
        let rules = enforced([
            AccessRule(.allow, "bob", .read, on: .topic, .all, from: "10.0.0.0/8"),
            AccessRule(.deny, "bob", .read, on: .topic, .all, from: "10.9.0.1"),
        ])
        for (host, isAllowed) in [
            ("10.1.2.3", true), ("::ffff:10.1.2.3", true), ("11.1.2.3", false),
            ("10.9.0.1", false), ("::1", false), ("", false),
        ] {
            #expect(
                rules.allows(.read, on: orders, user("bob"), from: host) == isAllowed, "\(host)")
        }
    }

    @Test("are not asked for administrators and the local socket")
    func administrators() throws {
        let rules = AccessRules(
            [AccessRule(.deny, "*", .all, on: .cluster, .cluster)], mode: .enforce, version: 1,
            administrators: try #require(Administrators(text: "certificate:root")))
        #expect(rules.allows(.alter, on: .cluster, user("root"), from: "::1"))
        #expect(rules.allows(.alter, on: .cluster, .local, from: ""))
        #expect(rules.permitsAny(.write, of: .topic, .local, from: ""))
        // The same name with another proof can be another person.
        let other = Principal(name: "root", proof: .password)
        #expect(!rules.allows(.alter, on: .cluster, other, from: "::1"))
    }

    @Test("refuse nothing in the modes off and watch")
    func modes() {
        for mode in AccessRules.Mode.allCases {
            let rules = AccessRules([], mode: mode, version: 1)
            #expect(
                rules.allows(.read, on: orders, user("bob"), from: "::1") == (mode != .enforce))
            #expect(!rules.permits(.read, on: orders, user("bob"), from: "::1"))
        }
    }

    @Test("compare names byte by byte")
    func bytes() {
        let composed = "caf\u{e9}"
        let decomposed = "cafe\u{301}"
        let rules = enforced([
            AccessRule(.allow, composed, .read, on: .group, .literal(decomposed))
        ])
        let group = Resource(.group, decomposed)
        #expect(rules.allows(.read, on: group, user(composed), from: "::1"))
        #expect(!rules.allows(.read, on: group, user(decomposed), from: "::1"))
        #expect(!rules.allows(.read, on: Resource(.group, composed), user(composed), from: "::1"))
    }

    @Test("on the cluster allow creating and deleting topics, unless a rule on the topic denies it")
    func inherited() {
        let operating = AccessRule(.allow, "ops", .all, on: .cluster, .cluster)
        let keeping = AccessRule(.deny, "*", .delete, on: .topic, .literal("kept"))
        let rules = enforced([operating, keeping])
        let cases: [(Operation, String, Decision.Reason)] = [
            (.delete, "orders", .rule(operating)), (.create, "kept", .rule(operating)),
            (.delete, "kept", .rule(keeping)), (.describe, "orders", .noRule),
            (.delete, "__cordwood_audit", .noRule),
        ]
        for (operation, name, reason) in cases {
            let topic = Resource(.topic, name)
            let decision = rules.decision(operation, on: topic, user("ops"), from: "::1")
            #expect(decision.reason == reason)
            #expect(
                decision.isAllowed == rules.permits(operation, on: topic, user("ops"), from: "::1"))
        }
        #expect(!rules.permits(.delete, on: Resource(.group, "g"), user("ops"), from: "::1"))
    }

    @Test("permit ALL only if no operation is denied")
    func allOperations() {
        let denial = AccessRule(.deny, "bob", .read, on: .topic, .all)
        let rules = enforced([AccessRule(.allow, "*", .all, on: .topic, .all), denial])
        #expect(rules.decision(.all, on: orders, user("bob"), from: "::1").reason == .rule(denial))
        #expect(rules.decision(.all, on: orders, user("eve"), from: "::1").isAllowed)
    }

    @Test("do not take a canonically equivalent name for that of an administrator")
    func administratorBytes() throws {
        let administrators = try #require(Administrators(text: "certificate:Kim,password:\u{301}a"))
        #expect(administrators.contains(user("Kim")))
        #expect(!administrators.contains(user("\u{212a}im")))
        #expect(administrators.contains(Principal(name: "\u{301}a", proof: .password)))
    }

    @Test("let an idempotent producer begin that may write to any topic")
    func anyTopic() {
        let cases: [([AccessRule], Bool)] = [
            ([], false),
            ([AccessRule(.allow, "bob", .read, on: .topic, .all)], false),
            ([AccessRule(.allow, "bob", .write, on: .group, .all)], false),
            ([AccessRule(.allow, "*", .write, on: .topic, .literal("a"))], true),
            (
                [
                    AccessRule(.allow, "bob", .write, on: .topic, .literal("a")),
                    AccessRule(.deny, "*", .write, on: .topic, .literal("a")),
                ], false
            ),
            (
                [
                    AccessRule(.allow, "bob", .write, on: .topic, .prefixed("ab")),
                    AccessRule(.deny, "bob", .all, on: .topic, .prefixed("a")),
                ], false
            ),
            (
                [
                    AccessRule(.allow, "bob", .write, on: .topic, .prefixed("a")),
                    AccessRule(.deny, "bob", .write, on: .topic, .prefixed("ab")),
                    AccessRule(.deny, "bob", .write, on: .topic, .literal("a")),
                ], true
            ),
            (
                [
                    AccessRule(.allow, "bob", .all, on: .topic, .all),
                    AccessRule(.deny, "*", .write, on: .topic, .all),
                ], false
            ),
        ]
        for (rules, isPermitted) in cases {
            #expect(
                enforced(rules).permitsAny(.write, of: .topic, user("bob"), from: "::1")
                    == isPermitted, "\(rules)")
        }
    }

    @Test("answer like the rules read one by one", arguments: 1...30 as ClosedRange<UInt64>)
    func plainJudge(seed: UInt64) {
        var source = RuleSource(seed: seed)
        var allowed = 0
        for _ in 0..<60 {
            let written = source.rules(count: source.number(0...40))
            let rules = enforced(written)
            let judge = PlainJudge(rules: written)
            for _ in 0..<60 {
                let (operation, resource, principal, host) = source.question()
                let expected = judge.permits(operation, on: resource, principal, from: host)
                let asker = Principal(name: principal, proof: .password)
                if expected { allowed += 1 }
                #expect(
                    rules.permits(operation, on: resource, asker, from: host) == expected,
                    "\(operation) on \(resource) by \(principal) from \(host): \(written)")
                let decision = rules.decision(operation, on: resource, asker, from: host)
                #expect(decision.isAllowed == expected)
                #expect(
                    rules.permitsAny(operation, of: resource.kind, asker, from: host)
                        == judge.permitsAny(operation, of: resource.kind, principal, from: host),
                    "any \(resource.kind) for \(operation) by \(principal) from \(host): \(written)"
                )
            }
        }
        #expect(allowed > 100, "nearly everything would be refused")
    }
}

extension AccessRule.Pattern {
    /// The pattern of rules for the cluster.
    static let cluster = AccessRule.Pattern.literal(Resource.cluster.name)
}

/// Draws rules and questions whose names often begin alike.
struct RuleSource {
    private var generator: SplitMix64

    init(seed: UInt64) { generator = SplitMix64(seed: seed) }

    mutating func number(_ range: ClosedRange<Int>) -> Int {
        Int.random(in: range, using: &generator)
    }

    private mutating func draw<Element>(_ elements: [Element]) -> Element {
        elements[number(0...elements.count - 1)]
    }

    private mutating func name() -> String {
        if number(1...8) == 1 { return draw(["__cordwood_audit", "__cordwood", "__cord"]) }
        return (0..<number(1...4)).map { _ in draw(["a", "b"]) }.joined()
    }

    private mutating func kind() -> ResourceKind { draw([.topic, .topic, .topic, .group]) }

    private mutating func operation() -> Operation {
        draw([.read, .write, .describe, .alterConfigs, .describeConfigs])
    }

    mutating func rules(count: Int) -> [AccessRule] {
        (0..<count).map { _ in
            let pattern =
                number(1...6) == 1
                ? AccessRule.Pattern.all : AccessRule.Pattern(name(), isPrefix: number(0...1) == 0)
            return AccessRule(
                draw([.allow, .allow, .deny]), draw(["bob", "eve", "*"]),
                number(1...5) == 1 ? .all : operation(), on: kind(), pattern,
                from: draw(["*", "*", "*", "10.0.0.0/8", "10.1.0.0/16", "10.1.2.3", "::1"]))
        }
    }

    mutating func question() -> (Operation, Resource, String, String) {
        (
            operation(), Resource(kind(), name()), draw(["bob", "eve", "zoe", "ANONYMOUS"]),
            draw(["10.1.2.3", "10.1.2.4", "10.2.0.1", "1.2.3.4", "::1"])
        )
    }
}
