// SPDX-License-Identifier: Apache-2.0

internal import SerfWire
internal import SwimCore

/// Refusal of nodes from other clusters, and of members beyond the limit.
extension SerfLayer {
    func refusal(of alive: Alive) -> String? {
        guard alive.node != name else { return nil }
        if members[alive.node] == nil, members.count >= settings.memberCountMax {
            return "the limit of \(members.count) members has been reached"
        }
        return foreignTag(of: alive.meta)
    }

    /// Refuses a whole push/pull if it contains live nodes of another cluster and none of this one.
    ///
    /// Otherwise only the foreign nodes are refused, one by one: a stock agent admits every node,
    /// and must not be cut off for those that it has admitted.
    func refusal(ofMerging nodes: [NodeState]) -> String? {
        guard !settings.commonTags.isEmpty else { return nil }
        // The first by name: a peer sends its members in another order each time.
        var foreign: (node: String, reason: String)?
        for node in nodes where node.name != name {
            guard node.state == .alive || node.state == .suspect else { continue }
            switch foreignTag(of: node.meta) {
            case let reason?:
                if foreign.map({ node.name < $0.node }) ?? true { foreign = (node.name, reason) }
            case nil where hasCommonTags(node.meta): return nil
            case nil: break
            }
        }
        return foreign.map { "\($0.node) \($0.reason)" }
    }

    /// Returns the mismatch between a node's tags and the common tags; `nil` if none.
    private func foreignTag(of meta: [UInt8]) -> String? {
        guard !settings.commonTags.isEmpty else { return nil }
        let tags = Self.tags(of: meta)
        for tag in settings.commonTags.keys.sorted() {
            let ours = settings.commonTags[tag]
            guard let theirs = tags[tag], theirs != ours else { continue }
            return "has the tag \(tag)=\(theirs), not \(ours ?? "")"
        }
        return nil
    }

    private func hasCommonTags(_ meta: [UInt8]) -> Bool {
        let tags = Self.tags(of: meta)
        return settings.commonTags.keys.sorted().allSatisfy { tags[$0] == settings.commonTags[$0] }
    }
}
