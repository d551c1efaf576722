// SPDX-License-Identifier: Apache-2.0

public import Faults

/// Access rules from a pair of Casbin's files, as in the book *Distributed Services with Go*.
///
/// ```
/// model.conf   m = r.sub == p.sub && r.obj == p.obj && r.act == p.act
/// policy.csv   p, root, *, produce          write to the topic of log.v1
///              p, shop, orders, consume     read the topic orders, in any group
/// ```
///
/// The book's service asks for the object `*`, which is a plain word in Casbin: here it is the topic
/// of `log.v1`.
public enum CasbinPolicy {
    /// Returns the rules that a policy gives.
    ///
    /// - Parameters:
    ///   - model: The content of the model: the book's, also with `eft` for rules that deny.
    ///   - policy: The content of the policy.
    ///   - topic: The topic of `log.v1`.
    /// - Throws: ``Faults/ErrorCode/invalidValue`` for anything that these rules cannot express.
    public static func rules(
        model: String, policy: String, topic: String
    ) throws(Fault) -> [AccessRule] {
        try read(model: model, policy: policy, topic: topic).rules
    }

    /// Returns the rules that a policy gives, and the numbers of the `deny` lines that the model's
    /// `policy_effect` ignores.
    package static func read(
        model: String, policy: String, topic: String
    ) throws(Fault) -> (rules: [AccessRule], ignoredLines: [Int]) {
        let model = try CasbinModel(model)
        var rules: [AccessRule] = []
        var ignoredLines: [Int] = []
        for line in CasbinLine.lines(of: policy) {
            do throws(Fault) {
                let found = try self.rules(for: line.fields(), model, topic: topic)
                if found.isEmpty { ignoredLines.append(line.number) }
                rules += found
            } catch {
                throw Fault(.invalidValue, "line \(line.number) of the policy: \(error.message)")
            }
        }
        return (rules, ignoredLines)
    }

    private static func rules(
        for fields: [String], _ model: CasbinModel, topic: String
    ) throws(Fault) -> [AccessRule] {
        guard fields[0] == "p", fields.count == (model.hasEffects ? 5 : 4) else {
            let last = model.hasEffects ? ", EFFECT" : ""
            throw Fault(.invalidValue, "expected p, NAME, TOPIC, ACTION\(last)")
        }
        let (name, object, action) = (fields[1], fields[2], fields[3])
        guard (name.removingBytes(prefix: Principal.typePrefix) ?? name) != AccessRule.everybody
        else {
            throw Fault(.invalidValue, "the name * is not allowed: it would match every user")
        }
        let effect: AccessRule.Effect
        switch model.hasEffects ? fields[4] : "allow" {
        case "allow": effect = .allow
        case "deny": effect = .deny
        default:
            throw Fault(.invalidValue, "the effect must be allow or deny, not \(quoted(fields[4]))")
        }
        // The model does not look at them.
        if effect == .deny, !model.denies { return [] }
        let pattern = AccessRule.Pattern.literal(object == "*" ? topic : object)
        let rules: [AccessRule]
        switch action {
        case "produce": rules = [AccessRule(effect, name, .write, on: .topic, pattern)]
        case "consume":
            let read = AccessRule(effect, name, .read, on: .topic, pattern)
            // Kafka's consumers keep their offsets in a group.
            rules =
                effect == .deny
                ? [read] : [read, AccessRule(effect, name, .read, on: .group, .all)]
        default:
            throw Fault(
                .invalidValue, "the action must be produce or consume, not \(quoted(action))")
        }
        for rule in rules { try rule.check() }
        return rules
    }
}
