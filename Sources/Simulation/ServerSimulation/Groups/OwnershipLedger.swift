// SPDX-License-Identifier: Apache-2.0

internal import GroupCore

/// The partitions that the members of a group believe they own; checks ownership and fencing.
///
/// A member that a coordinator has removed may not know it yet. It no longer counts as an owner, but
/// its commits have to fail once its partitions have moved.
final class OwnershipLedger {
    /// A member's right to a partition, with an epoch in which it was assigned.
    struct Claim {
        var member: String
        var epoch: Int32
        var partition: GroupPartition
    }

    /// Whether committed facts may be lost; the group then only has to converge.
    var mayHaveLost = false

    private let timeline: Timeline
    private var claims: [Claim] = []
    private var latest: [GroupPartition: Claim] = [:]
    private var removed: Set<String> = []

    init(_ timeline: Timeline) { self.timeline = timeline }

    func noteRemoval(of member: String, because reason: MemberRemovalReason) {
        if reason == .sessionTimeout { timeline.mark(.sessionExpired) }
        if reason == .rebalanceTimeout { timeline.mark(.rebalanceTimedOut) }
        removed.insert(member)
    }

    /// Notes that a member starts or continues to use a partition, which no other may own.
    func acquire(_ claim: Claim) {
        release(claim.partition, of: claim.member)
        let other = claims.first { $0.partition == claim.partition && !removed.contains($0.member) }
        if let other, !removed.contains(claim.member), !mayHaveLost {
            timeline.fail("a partition has two owners: \(other) and \(claim)")
        }
        claims.append(claim)
        if claim.epoch > latest[claim.partition]?.epoch ?? 0 { latest[claim.partition] = claim }
    }

    func release(_ partition: GroupPartition, of member: String) {
        claims.removeAll { $0.partition == partition && $0.member == member }
    }

    /// Notes that a commit reaches a server; returns the check of its result.
    func beginCommit(_ claim: Claim) -> (_ error: GroupError?) -> Void {
        let successor = latest[claim.partition]
        return { [self] error in
            if error == nil { timeline.mark(.memberCommitted) }
            guard let successor, successor.member != claim.member, successor.epoch > claim.epoch,
                !mayHaveLost
            else { return }
            if error == .staleMemberEpoch { timeline.mark(.commitFenced) }
            if error == nil { timeline.fail("a commit is not fenced: \(claim) after \(successor)") }
        }
    }
}
