// SPDX-License-Identifier: Apache-2.0

internal import ClusterCore
internal import Faults

/// The groups, schemas, rules, users and quotas of a source, and what a promotion does to each.
///
/// Invariant: each entry is carried over, or has a consequence that names it. The dry run, the status
/// and the promotion only read this type; ``InventoryReader`` collects its facts.
package struct MirrorInventory: Sendable {
    /// The most consequences that a refusal spells out.
    private static let refusalsMax = 5
    /// The most warnings about groups, and about each other kind of entry.
    private static let warningsMax = 20

    /// The groups that concern the mirror's topics, sorted by id.
    package var groups: [InventoryGroup] = []
    /// The source's other belongings, which a mirror does not copy by itself.
    package var items: [InventoryItem] = []
    /// The ids of all groups of the source, including the groups of other topics.
    var listedIDs: [String] = []
    /// The reason why groups that the mirror imports may be missing from `groups`.
    var failure: Fault?

    package init() {}

    /// Marks the groups that have committed in either cluster since an earlier inventory.
    ///
    /// Consumers that assign themselves partitions are no members, and show only by their commits.
    mutating func noteCommits(since earlier: MirrorInventory) {
        let known = Dictionary(earlier.groups.map { (Array($0.id.utf8), $0) }) { first, _ in first }
        for index in groups.indices {
            let former = known[Array(groups[index].id.utf8)]
            groups[index].noteCommits(since: former)
            groups[index].noteLocalCommits(since: former)
        }
        failure = failure ?? earlier.failure
    }

    /// The reason to refuse a promotion, if a group would skip or repeat records.
    var refusal: Fault? {
        if let failure { return failure }
        let obstacles = groups.compactMap(\.obstacle)
        guard let first = obstacles.first else { return nil }
        var lines = obstacles.prefix(Self.refusalsMax).map(\.message)
        if obstacles.count > lines.count {
            lines.append(
                "cordwood mirror status --groups lists \(obstacles.count - lines.count) more")
        }
        return Fault(first.code, lines.joined(separator: "; "), hint: first.hint)
    }

    /// The consequences of everything that a promotion does not carry over as it is.
    package var warnings: [String] {
        // Every planned move leaves groups that have moved, which must not crowd out the others.
        let ordered = groups.filter { $0.state != .moved } + groups.filter { $0.state == .moved }
        var warnings = Self.limited(ordered.flatMap(\.consequences), of: "groups")
        for kind in InventoryItem.Kind.allCases {
            let consequences = items.filter { $0.kind == kind }.compactMap(\.consequence)
            warnings += Self.limited(consequences, of: "\(kind.rawValue)s")
        }
        return warnings
    }

    private static func limited(_ warnings: [String], of subject: String) -> [String] {
        guard warnings.count > warningsMax else { return warnings }
        let rest = "\(warnings.count - warningsMax) more about \(subject)"
        return warnings.prefix(warningsMax) + ["\(rest): see cordwood mirror status --groups"]
    }
}
