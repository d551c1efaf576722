// SPDX-License-Identifier: Apache-2.0

internal import Bytes

/// A member of a ``ConsumerGroup``, and its steps towards its target assignment.
///
/// ```
///           target lacks held partitions            reports them released
/// epoch e ───────────────────────────────▶ revoking ─────────────────────▶ assignment epoch a,
///    │                                    (epoch a−1)                      takes free partitions
///    └──────────────────────── nothing to revoke ────────────────────────▶ of its target
/// ```
///
/// In KIP-848 a revoking member keeps its epoch. Here it gets one of its own: otherwise a delayed
/// heartbeat from before the member took a partition would count as that partition's release.
struct ConsumerMember: Sendable {
    var id: String
    var stored = ConsumerMemberMetadata()
    var sessionDeadline: Int64 = 0
    /// The time at which the member is removed unless it has revoked or, if classic, joined again.
    var rebalanceDeadline: Int64?
    /// The version of the metadata with which this coordinator had the pattern resolved.
    var resolvedVersion: UInt64?
    /// The subscription as indexes of the group's topics; `nil` if it is newer than the target.
    var topicIndexes: [Int]?
    /// The held partitions that any heartbeat to this coordinator has listed.
    private var acknowledged: Set<GroupPartition> = []
    /// Whether the member never took the partitions that it is to revoke, and so has no release to report.
    private var missedAssignment = false
    /// Whether an earlier coordinator has assigned partitions, and may have seen them acknowledged.
    private let isInherited: Bool
    /// The bytes that are kept for the subscribed names.
    private var namesSize = 0

    init(id: String, _ stored: ConsumerMemberMetadata = ConsumerMemberMetadata()) {
        self.id = id
        isInherited = !stored.held.isEmpty
        subscribe(stored.subscription)
        self.stored = stored
    }

    var type: GroupType { stored.classicProtocol == nil ? .consumer : .classic }
    var deadline: Int64 { min(sessionDeadline, rebalanceDeadline ?? .max) }
    var isRevoking: Bool { stored.held.contains(where: \.isRevoking) }
    var assigned: [GroupPartition] { stored.held.filter { !$0.isRevoking }.map(\.partition) }
    var exceedsTarget: Bool { stored.held.contains { !targets($0.partition) } }

    /// Whether the member is known to have received its assignment.
    var hasAcknowledged: Bool { !isRevoking && acknowledged.count == stored.held.count }

    /// Whether only a list of its partitions can tell that the member never took those to revoke.
    var mustListPartitions: Bool { missedAssignment && isInherited }

    /// The bytes that are kept for the texts that the client chooses.
    var size: Int { stored.texts.reduce(id.utf8.count + namesSize) { $0 + ($1?.utf8.count ?? 0) } }

    func isReconciled(to assignmentEpoch: Int32) -> Bool {
        stored.hasLeft
            || (stored.epoch == assignmentEpoch && !isRevoking
                && stored.held.count == stored.target.count)
    }

    func holding(_ partition: GroupPartition) -> ConsumerMemberMetadata.Holding? {
        let next = stored.held[stored.held.partitionPoint { $0.partition < partition }...].first
        return next?.partition == partition ? next : nil
    }

    private func targets(_ partition: GroupPartition) -> Bool {
        stored.target[stored.target.partitionPoint { $0 < partition }...].first == partition
    }

    mutating func subscribe(_ subscription: ConsumerMemberMetadata.Subscription) {
        guard subscription != stored.subscription else { return }
        stored.subscription = subscription
        topicIndexes = nil
        namesSize = subscription.names.reduce(0) { $0 + MemoryLayout<String>.size + $1.utf8.count }
    }

    /// Restarts the session timeout, and starts or stops the rebalance timeout.
    mutating func touch(mustAct: Bool, _ turn: inout Turn) {
        sessionDeadline = turn.now + Int64(stored.sessionTimeout)
        rebalanceDeadline =
            mustAct ? rebalanceDeadline ?? turn.now + Int64(stored.rebalanceTimeout) : nil
        turn.wake(at: deadline)
    }

    // MARK: Reconciliation

    /// Notes the partitions that a heartbeat lists; it may be a delayed one.
    mutating func acknowledge(_ owned: [GroupPartition]) {
        acknowledged.formUnion(owned.filter { holding($0) != nil })
        missedAssignment = isRevoking && !isRevoking(anyOf: acknowledged)
    }

    /// Ends a revocation if a request with the current epoch lists none of its partitions.
    mutating func endRevocation(owned: [GroupPartition]?) {
        guard isRevoking, owned.map({ !isRevoking(anyOf: $0) }) ?? missedAssignment else { return }
        release(where: \.isRevoking)
    }

    private func isRevoking(anyOf partitions: some Sequence<GroupPartition>) -> Bool {
        partitions.contains { holding($0)?.isRevoking == true }
    }

    /// Releases the partitions outside of the target that the client is known not to use.
    mutating func releaseSurplus(keeping owned: Set<GroupPartition> = []) {
        release { [self] in
            ($0.isRevoking || !targets($0.partition)) && !owned.contains($0.partition)
        }
    }

    mutating func release(where isReleased: (ConsumerMemberMetadata.Holding) -> Bool) {
        acknowledged.subtract(stored.held.filter(isReleased).map(\.partition))
        stored.held.removeAll(where: isReleased)
        guard !isRevoking else { return }
        missedAssignment = false
        rebalanceDeadline = nil
    }

    /// Begins a revocation, or else enters the assignment epoch and takes the free partitions.
    mutating func advance(to assignmentEpoch: Int32, taking free: [GroupPartition]) {
        guard !isRevoking else { return }
        guard !exceedsTarget else {
            for index in stored.held.indices where !targets(stored.held[index].partition) {
                stored.held[index].isRevoking = true
            }
            return enter(assignmentEpoch - 1)
        }
        enter(assignmentEpoch)
        guard !free.isEmpty else { return }
        stored.held += free.map { [stored] in .init(partition: $0, sinceEpoch: stored.epoch) }
        stored.held.sort { $0.partition < $1.partition }
    }

    mutating func enter(_ epoch: Int32) {
        if epoch > stored.epoch {
            stored.previousEpoch = stored.epoch
            stored.epoch = epoch
        }
    }

    /// The member that takes over from this one, whose client uses no partition any more.
    func successor(id: String) -> ConsumerMember {
        var successor = self
        successor.id = id
        successor.stored.hasLeft = false
        successor.resolvedVersion = nil
        successor.acknowledged = []
        successor.releaseSurplus()
        return successor
    }

    // MARK: Epochs of requests

    /// Whether a heartbeat has the current epoch, or the previous one because an answer was lost.
    func accepts(epoch: Int32, owned: [GroupPartition]?) -> Bool {
        guard !stored.hasLeft else { return false }
        return epoch == stored.epoch
            || (epoch == stored.previousEpoch && (owned ?? []).allSatisfy { holding($0) != nil })
    }

    /// Checks the epoch of a commit; an older one is valid for partitions held since then.
    func refusal(of entry: OffsetCommit.Entry, in request: OffsetCommit) -> GroupError? {
        let partition = GroupPartition(topicID: entry.topicID, partition: entry.partition)
        let oldest = holding(partition)?.sinceEpoch ?? stored.epoch
        if !stored.hasLeft, oldest <= request.generation, request.generation <= stored.epoch {
            return nil
        }
        return request.claim == nil && type == .consumer ? .staleMemberEpoch : .illegalGeneration
    }
}
