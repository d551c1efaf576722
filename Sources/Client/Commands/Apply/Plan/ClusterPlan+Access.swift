// SPDX-License-Identifier: Apache-2.0

internal import AccessCore
internal import Bytes
internal import ClusterCore
internal import Faults

extension ClusterPlan {
    /// Plans the access rules and their mode.
    ///
    /// The order is: add DENY rules, add ALLOW rules, remove ALLOW rules, remove DENY rules. In every state
    /// between, a request is allowed only if the old or the new rules allow it, and is allowed if both do.
    /// So no client that keeps its right is interrupted, the caller included. Enforcement begins after
    /// these steps, and ends before them.
    mutating func plan(_ access: ClusterFile.Access, in cluster: ClusterSnapshot) throws(Fault) {
        let present = cluster.rules.sorted()
        let (added, others) = access.rules.map { Self.compare($0.map(\.rule), present) } ?? ([], [])
        let removed = prunes ? others : []
        if !prunes { unlisted += others.map { "rule \(AclText.line($0))" } }
        let mode = access.mode ?? cluster.accessMode
        guard mode != cluster.accessMode || !added.isEmpty || !removed.isEmpty else { return }
        guard present.count + added.count <= AccessState.rulesMax else {
            throw Fault(
                .invalidValue,
                "the old and the new rules together exceed the limit of \(AccessState.rulesMax)"
            ).located(at: access.source)
        }
        if mode == .enforce {
            let rules =
                present.filter { !removed.containsSorted($0) }.map(\.asListed)
                + added.map(\.asStored)
            try Fault.locating(at: access.source) { () throws(Fault) in
                try Self.checkKeepsControl(cluster.caller, under: rules)
            }
        } else if !added.isEmpty {
            notes.append("access rules are not enforced: the ACL mode is \(mode.word)")
        }
        let setMode = ClusterChange.setAccessMode(mode, before: cluster.accessMode)
        if mode != cluster.accessMode, mode != .enforce { add(setMode, from: access.source) }
        for effect in [AccessRule.Effect.deny, .allow] {
            let rules = added.filter { $0.effect == effect }
            if !rules.isEmpty { add(.addRules(rules), from: access.source) }
        }
        for effect in [AccessRule.Effect.allow, .deny] {
            for rule in removed where rule.effect == effect { add(.removeRule(rule)) }
        }
        if mode != cluster.accessMode, mode == .enforce { add(setMode, from: access.source) }
    }

    /// The wanted rules that are missing, and the present ones that are not wanted; all lists are sorted.
    private static func compare(_ wanted: [AccessRule], _ present: [AccessRule])
        -> (missing: [AccessRule], others: [AccessRule])
    {
        var found: [AccessRule] = []
        var missing: [AccessRule] = []
        for rule in wanted.sorted() {
            // The server lists a user without the prefix `User:`.
            var plain = rule
            plain.principal = rule.asStored.principalText
            if let listed = [rule, plain].first(where: present.containsSorted) {
                found.append(listed)
            } else if missing.last != rule {
                missing.append(rule)
            }
        }
        found.sort()
        return (missing, present.filter { !found.containsSorted($0) })
    }

    /// Throws unless the caller can still read and change the rules once they are enforced.
    private static func checkKeepsControl(
        _ caller: ClusterSnapshot.Caller, under rules: [AccessRule]
    )
        throws(Fault)
    {
        let permitted = AccessRules(rules, mode: .enforce, version: 0)
        let keepsControl = [AccessCore.Operation.alter, .describe].allSatisfy {
            permitted.permits($0, on: .cluster, caller.principal, from: caller.host)
        }
        guard !caller.isAdministrator, !keepsControl else { return }
        throw Fault(
            .invalidValue,
            "these rules would lock you out: \(caller.principal.name) could no longer alter the cluster",
            hint:
                "Allow \(caller.principal.name) the operation alter with cluster: true, and deny it "
                + "nowhere; or connect as one of auth.admins.")
    }
}

extension AccessRule {
    /// The stored rule that a server has listed like this; an earlier release may have stored `User:alice`.
    fileprivate var asListed: AccessRule {
        asStored.principalText.isIdentical(to: principal) ? asStored : self
    }
}

extension [AccessRule] {
    /// Whether this sorted list has a rule.
    fileprivate func containsSorted(_ rule: AccessRule) -> Bool {
        let index = partitionPoint { $0 < rule }
        return index < count && self[index] == rule
    }
}
