// SPDX-License-Identifier: Apache-2.0

import AccessCore
import Faults
import Testing

@Suite("The rules of Casbin's files")
struct CasbinPolicyTests {
    private static func model(
        policy: String = "sub, obj, act", effect: String = "some(where (p.eft == allow))",
        matcher: String = "r.sub == p.sub && r.obj == p.obj && r.act == p.act"
    ) -> String {
        """
        # Who may do what
        [request_definition]
        r = sub, obj, act

        [policy_definition]
        p = \(policy)
        [policy_effect]
        e = \(effect)
        [matchers]
        m = \(matcher)
        """
    }

    private static func rules(_ policy: String, _ model: String = model()) throws -> [AccessRule] {
        try CasbinPolicy.rules(model: model, policy: policy, topic: "book")
    }

    private static let write = AccessRule(.allow, "root", .write, on: .topic, .literal("book"))

    @Test("give the topic of log.v1 for *, and the topic with its name for anything else")
    func book() throws {
        let rules = try Self.rules("p, root, *, produce\r\n\n# comment\np,root, orders ,consume\n")
        #expect(
            rules == [
                Self.write, AccessRule(.allow, "root", .read, on: .topic, .literal("orders")),
                AccessRule(.allow, "root", .read, on: .group, .all),
            ])
        #expect(try Self.rules("").isEmpty)
    }

    @Test(
        "have the names of a CSV record",
        arguments: [
            #"p, "CN=a,O=b" , *, produce"#: "CN=a,O=b", #""p","a ""b""","*",produce"#: #"a "b""#,
            "\u{feff}p,\u{301}a, *, produce": "\u{301}a", "p,\u{a0}a\t, *, produce": "a",
            "# no rule\u{2028}p, eve, *, produce\np, a, *, produce": "a",
        ])
    func fields(policy: String, name: String) throws {
        #expect(try Self.rules(policy).map(\.principal) == [name])
    }

    @Test("deny if the model says so, and pass over lines with deny if it does not")
    func effects() throws {
        let policy = "p, root, *, produce, allow\np, root, orders, consume, deny"
        let ignoring = Self.model(policy: "sub, obj, act, eft")
        #expect(try Self.rules(policy, ignoring) == [Self.write])
        let denying = Self.model(
            policy: "sub, obj, act, eft",
            effect: "some(where (p.eft == allow)) && !some(where (p.eft == deny))",
            matcher: "r.act == p.act && p.obj == r.obj && r.sub == p.sub")
        #expect(
            try Self.rules(policy, denying)
                == [
                    Self.write, AccessRule(.deny, "root", .read, on: .topic, .literal("orders")),
                ])
    }

    @Test(
        "are refused with the line that access rules cannot express",
        arguments: [
            "p, root, *": "expected p, NAME, TOPIC, ACTION",
            "g, root, admins, x": "expected p, NAME, TOPIC, ACTION",
            "p, *, orders, consume": "would match every user",
            "p, root, orders, delete": "the action must be produce or consume",
            #"p, "root, *, produce"#: "no closing quote",
            #"p, "ro"ot, *, produce"#: "expected a comma",
            #"p, ro"ot, *, produce"#: "must be quoted",
            "p, root, *, produce,": "expected p, NAME, TOPIC, ACTION",
            "p, root, , produce": "a resource name",
        ])
    func refusals(line: String, reason: String) {
        let fault = #expect(throws: Fault.self) { try Self.rules("p, root, *, produce\n\(line)") }
        #expect(fault?.message.hasPrefix("line 2 of the policy: ") == true)
        #expect(fault?.message.contains(reason) == true, "\(fault?.message ?? "")")
    }

    @Test(
        "are refused for any other model",
        arguments: [
            "", "[matchers]", model(matcher: "r.sub == p.sub && r.obj == p.obj"),
            model(matcher: "r.sub == p.sub && keyMatch(r.obj, p.obj) && r.act == p.act"),
            model(matcher: "r.sub == p.sub && r.obj == p.obj && r.act == p.act || r.sub == root"),
            model(effect: "!some(where (p.eft == deny))"),
            model() + "\n[role_definition]\ng = _, _",
        ])
    func models(model: String) {
        #expect(throws: Fault.self) { try Self.rules("p, root, *, produce", model) }
    }
}
