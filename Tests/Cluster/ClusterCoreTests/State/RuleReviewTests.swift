// SPDX-License-Identifier: Apache-2.0

import AccessCore
import ClusterCore
import Faults
import Testing

@Suite("The review of access rules")
struct RuleReviewTests {
    private func review(usesDN: Bool = false) -> RuleReview {
        RuleReview(
            usesDistinguishedNames: usesDN, administrators: .none, users: ["bob", "user:odd"],
            topics: ["orders"])
    }

    private func denial(_ principal: String, _ pattern: AccessRule.Pattern = .all) -> AccessRule {
        AccessRule(.deny, principal, .write, on: .topic, pattern)
    }

    @Test("finds nothing in rules that can match")
    func sound() {
        let principals = [
            "*", "bob", "User:bob", "user:odd", "ANONYMOUS", "Doe, Jane", "*.example.com",
            "spiffe://example.com/a,o=b",
        ]
        let patterns: [AccessRule.Pattern] = [
            .prefixed("."), .prefixed("_"), .literal("__cordwood_audit"), .literal("new"),
        ]
        let rules = principals.map { denial($0) } + patterns.map { denial("bob", $0) }
        #expect(review().warnings(for: rules) == [])
    }

    @Test(
        "accepts a distinguished name only with tls.principal dn, and in RFC 2253 form",
        arguments: [
            "CN=intern": true, "CN=An Intern,O=Example": true, #"CN=Doe\, Jane,O=Example"#: true,
            "2.5.4.5=#130131,CN=a+OU=b": true, "emailAddress=a@b,CN=a": false,
            "CN=intern, O=Example": false, "cn=intern": false,
            "CN=intern ,O=Example": false, "CN =intern": false, "/CN=intern/O=Example": false,
            "CN=José,O=Müller GmbH": true, #"CN=Jos\C3\A9"#: false, #"CN=oz,O=A\=B"#: true,
            "CN=oz,O=A=B": false, "CN=q#1": false, "CN=max;O=Example": false, #"CN="ned""#: false,
            "1.2.840.113549.1.9.1=k@example.org,CN=kim": false, #"CN=\ \ a b\ \ "#: true,
            ##"CN=\#a\=b\+\<c\>\;\"d\"\\,O=Example\, Inc."##: true, #"CN=a\00b"#: true,
            "CN= intern": false, "CN=Doe, Jane": false,
        ])
    func distinguishedNames(name: String, isCanonical: Bool) {
        #expect(throws: Fault.self) { try review().check(denial(name)) }
        #expect(review(usesDN: true).warnings(for: [denial(name)]).isEmpty == isCanonical)
    }

    @Test("warns of a common name with tls.principal dn")
    func commonName() throws {
        let review = review(usesDN: true)
        try review.check(denial("intern"))
        #expect(review.warnings(for: [denial("intern"), denial("bob")]).count == 1)
    }

    @Test("warns of a group's DENY rule that a token without the claim evades")
    func optionalGroups() throws {
        var review = review()
        (review.groupPrefixes, review.optionalGroupPrefixes) = (["a/", "b/"], ["a/"])
        var rules = [
            denial("a/x"), denial("b/x"), AccessRule(.allow, "a/x", .read, on: .topic, .all),
        ]
        for index in rules.indices {
            rules[index].principal = Principal.groupPrefix + rules[index].principal
            rules[index].isForGroup = true
        }
        try review.check(rules[0])
        #expect(rules.map { review.warnings(for: [$0]).count } == [1, 0, 0])
    }

    @Test("warns of a password user that has the prefix of an issuer", arguments: ["bo", "b/", ""])
    func sharedName(prefix: String) {
        var review = review()
        review.tokenPrefixes = [prefix]
        let rules = [
            denial("bob"), AccessRule(.allow, "bob", .read, on: .topic, .all), denial("bo"),
        ]
        #expect(review.warnings(for: rules).count == (prefix == "bo" ? 2 : 0))
    }

    @Test("only warns of ALLOW rules, after DENY rules and at most 100 times")
    func allowing() throws {
        let rule = AccessRule(.allow, "CN=a", .read, on: .topic, .all)
        try review().check(rule)
        let warnings = review().warnings(for: Array(repeating: rule, count: 200) + [denial("Bob")])
        #expect(warnings.count == 100)
        #expect(warnings.first?.hasPrefix("DENY Bob") == true)
    }
}
