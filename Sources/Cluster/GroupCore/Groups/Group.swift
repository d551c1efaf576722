// SPDX-License-Identifier: Apache-2.0

/// A consumer group: its membership, its committed offsets, their expiry and its deletion.
///
/// Owned by ``GroupCore``, which processes one input at a time.
struct Group: Sendable {
    /// The longest id or name in a request, in bytes; each is stored in every record of the group.
    static let textSizeMax = 1024

    let id: String
    var membership: Membership
    /// Whether the group is being deleted; if that fails, it is empty again.
    var isDead = false
    var offsets = OffsetTable()
    /// The durable offsets of open transactions.
    var pendingOffsets = PendingOffsets()
    var shares: ShareTable
    var durable = DurableMembership()
    /// The number of pending appends, and the offsets in them.
    var appendsUnderWay = 0
    var offsetsUnderWay = 0
    var offsetBytesUnderWay = 0
    /// Whether a mirror has amended positions, so that commits take origins from pending appends too.
    var isAmended = false
    /// The time of the group's next timer; its other ``Deadline``s are obsolete.
    var wakeTime: Int64?

    init(id: String, at time: GroupTime) {
        self.id = id
        shares = ShareTable(of: id)
        membership = .classic(ClassicGroup(id: id, at: time))
    }

    /// Whether an id or name is within ``textSizeMax``.
    static func allows(_ text: String) -> Bool { text.utf8.count <= textSizeMax }

    /// An estimate of the group's memory in bytes, with its share of a snapshot.
    var footprint: Int {
        2048 + offsets.bytes + (offsets.count + pendingOffsets.count) * (192 + 2 * id.utf8.count)
            + membership.footprint + shares.footprint
    }

    /// Whether the group takes requests that change it.
    var isAvailable: Bool { !isDead && membership.consumer?.journal.hasFailed != true }

    /// Whether no member, transaction or append needs the group.
    var isUnused: Bool {
        appendsUnderWay == 0 && pendingOffsets.isEmpty && membership.isVacant
            && membership.classic?.pending.isEmpty != false
    }

    /// When a group without members and offsets is removed.
    enum Removal: Equatable {
        /// The log has no record of the group, so the group is not retained.
        case atOnce
        /// The group is retained until this time of the monotonic clock.
        case at(Int64)
    }

    /// Returns when the group is removed; `nil` while it has members or offsets.
    func removal(_ settings: GroupSettings) -> Removal? {
        guard offsets.isEmpty, shares.isEmpty, isUnused, let since = membership.emptySince else {
            return nil
        }
        return durable.isEmpty ? .atOnce : .at(since + settings.emptyGroupRetention)
    }

    /// Handles all deadlines that have passed, and schedules the next one.
    mutating func expire(_ turn: inout Turn) {
        withClassic(&turn) { $0.expire(&$1) }
        withConsumer(&turn) { $0.expire(&$1) }
        shares.remindLeaders(&turn)
        guard let removal = removal(turn.settings) else { return }
        if case .at(let time) = removal, time > turn.now { return }
        delete(.removal(group: id), &turn)
    }

    // MARK: Members

    /// Changes the membership if it is classic.
    mutating func withClassic(_ turn: inout Turn, _ body: (inout ClassicGroup, inout Turn) -> Void)
    {
        guard var classic = membership.classic else { return }
        // Drop the second reference, so that the change does not copy the members.
        membership = .classic(ClassicGroup(id: id, at: turn.time))
        let appendCount = turn.appends.count
        body(&classic, &turn)
        appendsUnderWay += turn.appends.count - appendCount
        membership = .classic(classic)
    }

    /// Changes the membership if it has the consumer protocol, and stores the change.
    mutating func withConsumer(
        _ turn: inout Turn, _ body: (inout ConsumerGroup, inout Turn) -> Void
    ) {
        guard var consumer = membership.consumer else { return }
        membership = .classic(ClassicGroup(id: id, at: turn.time))
        body(&consumer, &turn)
        var records = consumer.finishInput(&turn)
        if case .consumerGroup(_, let metadata)? = records.first, metadata.isShare {
            records += statesOfAddedPartitions(in: metadata.topics, &turn)
        }
        if !records.isEmpty { append(records, .membership(group: id), &turn) }
        membership = .consumer(consumer)
    }

    /// Handles a classic join, which makes a group without members classic.
    mutating func join(_ id: RequestID, _ request: JoinGroup, _ turn: inout Turn) {
        if membership.isVacant, let consumer = membership.consumer, request.memberID.isEmpty {
            var classic = ClassicGroup(id: self.id, at: turn.time)
            classic.generation = consumer.epoch
            classic.protocolType = ConsumerGroup.protocolType
            membership = .classic(classic)
        }
        withClassic(&turn) { $0.join(id, request, &$1) }
        withConsumer(&turn) { group, turn in
            let answer = group.join(request, &turn)
            group.journal.hold(id, .joinGroup(request), .joinGroup(answer))
        }
    }

    /// Handles a heartbeat of the consumer protocol; an accepted join converts a classic group.
    mutating func heartbeat(_ id: RequestID, _ request: ConsumerHeartbeat, _ turn: inout Turn) {
        if request.isShare != isShare, let refusal = changeType(for: request, &turn) {
            return turn.answer(id, .consumerHeartbeat(refusal))
        }
        if let classic = membership.classic, let refusal = convert(classic, for: request, &turn) {
            return turn.answer(id, .consumerHeartbeat(refusal))
        }
        withConsumer(&turn) { group, turn in
            let answer = group.heartbeat(request, &turn)
            group.journal.hold(id, .consumerHeartbeat(request), .consumerHeartbeat(answer))
        }
    }

    /// Handles a heartbeat of another type of group; an accepted join makes an unused one a share group.
    private mutating func changeType(
        for request: ConsumerHeartbeat, _ turn: inout Turn
    ) -> ConsumerHeartbeat.Answer? {
        guard request.isShare, let group = newShareGroup(&turn) else {
            let type = isShare ? "share" : "consumer"
            return .init(
                error: .groupIDNotFound,
                message: "\(id) is a \(type) group: use another group id, or delete the group")
        }
        do {
            _ = try group.updatedMember(for: request, &turn)
            membership = .consumer(group)
            return nil
        } catch {
            return error.answer
        }
    }

    private mutating func convert(
        _ classic: ClassicGroup, for request: ConsumerHeartbeat, _ turn: inout Turn
    ) -> ConsumerHeartbeat.Answer? {
        guard request.isJoin else { return ConsumerHeartbeat.Answer(error: .unknownMemberID) }
        do {
            let converted = try GroupConversion(classic, stored: durable.classic).result(&turn)
            _ = try converted.updatedMember(for: request, &turn)
            for member in classic.members.values {
                ClassicGroup.answerWaiting(of: member, .rebalanceInProgress, &turn)
            }
            membership = .consumer(converted)
            return nil
        } catch {
            return error.answer
        }
    }

    // MARK: Inspection

    var listing: ListGroups.Group {
        var listing = membership.listing
        if isDead { listing.state = .dead }
        return listing
    }

    /// The topics that consumers in the group are subscribed to.
    var subscribedTopics: Set<String> {
        guard membership.protocolType == ConsumerGroup.protocolType || isShare else { return [] }
        // The matches of a pattern show only in the assignment.
        let assigned = membership.consumer?.overview.members.flatMap { $0.target.map(\.topic) }
        return (membership.subscribedTopics ?? []).union(assigned ?? [])
    }

    func overview(_ topics: GroupTopics) -> GroupOverview {
        var overview = membership.overview
        overview.subscribedTopics = subscribedTopics
        if isDead { overview.state = .dead }
        overview.commits = commits(topics)
        return overview
    }

    /// The committed offsets, or the start offsets of a share group, by topic and partition.
    func commits(_ topics: GroupTopics) -> [GroupOverview.Commit] {
        var commits = shareCommits(topics)
        offsets.walk { commits.append(GroupOverview.Commit(partition: $0, committed: $1)) }
        return commits
    }

    // MARK: Records

    /// Sends records to the log.
    mutating func append(
        _ records: [GroupRecord], _ purpose: PendingAppend.Purpose, _ turn: inout Turn
    ) {
        appendsUnderWay += 1
        if case .commit = purpose {
            offsetsUnderWay += records.count
            offsetBytesUnderWay += Self.offsetBytes(of: records)
        }
        turn.append(records, purpose)
    }

    /// The approximate size of the offsets in some records, in bytes.
    static func offsetBytes(of records: [GroupRecord]) -> Int {
        records.reduce(0) { size, record in
            guard case .offset(let group, let partition, let committed?) = record else {
                return size
            }
            return size + group.utf8.count + OffsetTable.size(partition.topic, committed.metadata)
        }
    }
}
