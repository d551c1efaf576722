// SPDX-License-Identifier: Apache-2.0

internal import Faults

/// A model of Casbin that compares name, object and action with those of the policy.
struct CasbinModel {
    /// Whether the lines of the policy end with `allow` or `deny`.
    private(set) var hasEffects = false
    /// Whether a line with `deny` refuses a request that others allow.
    private(set) var denies = false

    private static let request = ["r=sub,obj,act"]
    private static let policies = ["p=sub,obj,act", "p=sub,obj,act,eft"]
    private static let effects = [
        "e=some(where(p.eft==allow))", "e=some(where(p.eft==allow))&&!some(where(p.eft==deny))",
    ]
    private static let comparisons: Set = ["r.sub==p.sub", "r.obj==p.obj", "r.act==p.act"]

    /// Reads the content of a model.
    init(_ text: String) throws(Fault) {
        var sections: [String: [String]] = [:]
        var name = ""
        for line in CasbinLine.lines(of: text) {
            let words = line.compacted
            if words.hasPrefix("["), words.hasSuffix("]") {
                name = String(words.dropFirst().dropLast())
            } else {
                sections[name, default: []].append(words)
            }
        }
        let policy = sections["policy_definition"]?.first ?? ""
        let effect = sections["policy_effect"]?.first ?? ""
        let matcher = sections["matchers"]?.first ?? ""
        guard Set(sections.keys).count == 4, sections.values.allSatisfy({ $0.count == 1 }),
            sections["request_definition"] == Self.request, Self.policies.contains(policy),
            Self.effects.contains(effect), Self.compares(matcher)
        else {
            throw Fault(
                .invalidValue,
                "unsupported Casbin model: it must compare sub, obj and act with ==, as in "
                    + "Distributed Services with Go",
                hint: "Use access rules for other policies: cordwood acl.")
        }
        hasEffects = policy == Self.policies[1]
        denies = effect == Self.effects[1]
    }

    /// Whether a matcher has the three comparisons, in any order.
    private static func compares(_ matcher: String) -> Bool {
        guard matcher.hasPrefix("m=") else { return false }
        let terms = matcher.dropFirst(2).split(separator: "&&", omittingEmptySubsequences: false)
            .map { term in
                let sides = term.split(separator: "==", omittingEmptySubsequences: false)
                return sides.sorted(by: >).joined(separator: "==")
            }
        return terms.count == comparisons.count && Set(terms) == comparisons
    }
}
