// SPDX-License-Identifier: Apache-2.0

internal import Records

/// The members and epochs of a group with the consumer protocol (KIP-848).
///
/// A change of members, subscriptions or topics raises the group epoch; the ``TargetAssignment``
/// follows it, and each ``ConsumerMember`` follows that. The state here is ahead of the log, so the
/// ``MembershipJournal`` holds back answers until their state is durable.
///
/// The members of a share group hold no partition, so each uses its target at once.
struct ConsumerGroup: Sendable {
    static let protocolType = "consumer"
    /// The protocol type and the group type of share groups.
    static let shareType = "share"
    /// The epoch at which the group starts over; one input raises the epoch by less than the rest.
    static let epochMax = Int32.max - 16

    let id: String
    private(set) var epoch: Int32
    private(set) var target: TargetAssignment
    private(set) var members = ConsumerMemberTable()
    var journal = MembershipJournal()
    /// The latest ids given to classic members that have not joined yet, oldest first.
    var issuedIDs: [String] = []
    /// The wall clock's time at which the epoch began, in milliseconds.
    private(set) var stateTime: Int64
    /// The monotonic time at which the last member left.
    var emptySince: Int64
    private var nextAssignmentTime: Int64
    private var needsEpoch = false

    /// A group that is not stored yet.
    init(
        id: String, isShare: Bool = false, epoch: Int32, topics: [GroupTopic],
        members: [ConsumerMember],
        _ turn: inout Turn
    ) {
        self.id = id
        self.epoch = min(epoch, Self.epochMax)
        target = TargetAssignment(epoch: self.epoch, isShared: isShare, topics: GroupTopics(topics))
        stateTime = turn.time.wallTime.rawValue
        emptySince = turn.now
        nextAssignmentTime = turn.now
        // A snapshot that was interrupted after a failed append can mix two states of the group.
        for var member in members {
            if let twin = self.members.predecessor(of: member) { remove(twin.id, .replaced, &turn) }
            member.release { self.members.isHeld($0.partition) }
            update(member)
        }
        restartTimeouts(&turn)
        needsEpoch = true
    }

    /// A replayed group, whose members have their full timeouts again.
    init(
        id: String, _ stored: ConsumerGroupMetadata,
        _ storedMembers: SortedMap<String, ConsumerMemberMetadata>, _ turn: inout Turn
    ) {
        let replayed = zip(storedMembers.keys, storedMembers.values).map {
            ConsumerMember(id: $0, $1)
        }
        let highest = replayed.reduce(stored.epoch) { max($0, $1.stored.epoch) }
        self.init(
            id: id, isShare: stored.isShare, epoch: highest, topics: stored.topics,
            members: replayed, &turn)
        target.epoch = min(stored.assignmentEpoch, epoch)
        target.assignor = stored.assignor
        stateTime = stored.stateTime
        needsEpoch = members.all.map(\.stored) != storedMembers.values
        if !needsEpoch { journal = MembershipJournal() }
        if needsEpoch || isAssigning { turn.wake(at: turn.now) }
        if !members.isEmpty { turn.awaitsTopicConfirmation = true }
    }

    var isAssigning: Bool { target.epoch < epoch }
    var isShare: Bool { target.isShared }
    var protocolType: String { isShare ? Self.shareType : Self.protocolType }

    // MARK: Members

    /// Adds a member, or replaces the one with its id or instance id; returns it with its target.
    mutating func admit(_ member: ConsumerMember, _ turn: inout Turn) -> ConsumerMember {
        let former = members.predecessor(of: member)
        if former == nil { issuedIDs.removeAll { $0 == member.id } }
        if let former, !former.id.isSame(as: member.id) { remove(former.id, .replaced, &turn) }
        if former?.stored.subscription != member.stored.subscription { needsEpoch = true }
        update(member)
        advanceEpochs(&turn)
        var member = members[member.id] ?? member
        // The group epoch is above all epochs of an earlier member with the same id.
        if former == nil { member.enter(epoch) }
        return member
    }

    mutating func update(_ member: ConsumerMember) {
        if members.set(member.id, member) { journal.unsent.memberIDs.set(member.id, ()) }
    }

    mutating func remove(_ memberID: String, _ reason: MemberRemovalReason, _ turn: inout Turn) {
        members.set(memberID, nil)
        journal.unsent.memberIDs.set(memberID, ())
        if reason != .replaced { needsEpoch = true }
        turn.observe(.memberRemoved(group: id, memberID: memberID, reason: reason))
    }

    /// The partitions of a member's target that it can take now.
    func freePartitions(for member: ConsumerMember) -> [GroupPartition] {
        // A target for an earlier subscription may have topics that the member must not get.
        guard !isAssigning || member.topicIndexes != nil else { return [] }
        return member.stored.target.filter { !members.isHeld($0) }
    }

    /// Checks a member's commit for a partition.
    ///
    /// A transaction must not commit for one that another member holds: librdkafka may report a
    /// partition as released, and then apply an older assignment that has it.
    func refusal(of entry: OffsetCommit.Entry, in request: OffsetCommit) -> GroupError? {
        guard let member = members[request.memberID] else { return nil }
        let partition = GroupPartition(topicID: entry.topicID, partition: entry.partition)
        let isForeign =
            request.claim != nil && member.type == .consumer && members.isHeld(partition)
            && member.holding(partition) == nil
        return isForeign ? .illegalGeneration : member.refusal(of: entry, in: request)
    }

    /// Stores a member's releases, and takes its next step towards its target.
    mutating func reconcile(_ member: inout ConsumerMember) {
        guard !member.isReconciled(to: target.epoch) else { return }
        update(member)
        member.advance(to: target.epoch, taking: freePartitions(for: member))
    }

    // MARK: Epochs

    mutating func compareTopics(_ turn: Turn) {
        if !isAssigning, target.hasOutdatedTopics(for: members, turn) { needsEpoch = true }
    }

    /// Raises the group epoch after a change, and computes the targets if that is due.
    private mutating func advanceEpochs(_ turn: inout Turn) {
        if needsEpoch {
            needsEpoch = false
            epoch += 1
            stateTime = turn.time.wallTime.rawValue
            journal.unsent.includesGroup = true
        }
        guard isAssigning else { return }
        guard nextAssignmentTime <= turn.now || members.isEmpty else {
            return turn.wake(at: nextAssignmentTime)
        }
        for member in target.compute(for: members, turn) { update(member) }
        // Leave an epoch between the two targets for the members that must revoke.
        if members.all.contains(where: \.exceedsTarget) { epoch = max(epoch, target.epoch + 2) }
        target.epoch = epoch
        journal.unsent.includesGroup = true
        if members.isEmpty {
            emptySince = turn.now
            nextAssignmentTime = turn.now
            turn.observe(.becameEmpty(group: id, generation: epoch))
        } else {
            nextAssignmentTime = turn.now + turn.settings.assignmentInterval
            turn.observe(
                .generationBegan(
                    group: id, generation: epoch, memberCount: members.all.count,
                    protocolName: target.assignorName))
        }
    }

    // MARK: The log

    var metadata: ConsumerGroupMetadata {
        ConsumerGroupMetadata(
            epoch: epoch, assignmentEpoch: target.epoch, stateTime: stateTime,
            assignor: target.assignor, topics: target.topics.all, isShare: isShare)
    }

    /// Completes the changes of an input, and returns the records to append.
    mutating func finishInput(_ turn: inout Turn) -> [GroupRecord] {
        if epoch >= Self.epochMax, !members.isEmpty {
            for member in members.all { remove(member.id, .epochOverflow, &turn) }
            epoch = 0
            target.epoch = 0
        }
        advanceEpochs(&turn)
        guard let changes = journal.flush(&turn) else { return [] }
        return (changes.includesGroup ? [.consumerGroup(id: id, metadata)] : [])
            + changes.memberIDs.keys.map { .consumerMember(group: id, id: $0, members[$0]?.stored) }
    }

    mutating func endAppend(isDurable: Bool, _ turn: inout Turn) {
        // Heartbeats were refused since the failure.
        if isDurable, journal.hasFailed { restartTimeouts(&turn) }
        journal.endAppend(isDurable: isDurable, &turn)
    }

    // MARK: Time

    /// The group's earliest deadline, or `nil`.
    var deadline: Int64? {
        let first = journal.hasFailed ? journal.retryTime : members.all.lazy.map(\.deadline).min()
        return isAssigning ? min(first ?? .max, nextAssignmentTime) : first
    }

    /// Removes the members whose deadlines have passed, and schedules the next deadline.
    mutating func expire(_ turn: inout Turn) {
        if let retryTime = journal.retryTime, retryTime > turn.now { turn.wake(at: retryTime) }
        guard !journal.hasFailed else { return }
        for member in members.all {
            if member.deadline > turn.now {
                turn.wake(at: member.deadline)
            } else {
                let isSilent = member.sessionDeadline <= turn.now
                remove(member.id, isSilent ? .sessionTimeout : .rebalanceTimeout, &turn)
            }
        }
    }

    private mutating func restartTimeouts(_ turn: inout Turn) {
        for var member in members.all {
            // The next heartbeat restarts the rebalance timeout.
            member.touch(mustAct: false, &turn)
            update(member)
        }
    }
}
