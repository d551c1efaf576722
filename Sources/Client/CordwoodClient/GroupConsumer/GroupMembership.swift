// SPDX-License-Identifier: Apache-2.0

internal import Records

/// The decisions of a group member (KIP-848): what to send, deliver, commit and release.
///
/// A pure state machine, driven by the coordinator's responses, the application and the time.
struct GroupMembership: Sendable {
    /// A heartbeat to send.
    struct Heartbeat: Sendable {
        let epoch: Int32
        let owned: Set<PartitionID>
        fileprivate let sentAt: ContinuousClock.Instant
        fileprivate let session: Int
    }

    /// The coordinator's response to a heartbeat.
    struct Response: Sendable {
        var epoch: Int32
        var interval: Duration
        var sessionTimeout: Duration
        /// The partitions, with the names of their topics.
        var assignment: [PartitionID: String]
    }

    /// Offsets to commit, with the epoch that fences them.
    struct Commit: Sendable {
        let epoch: Int32
        let offsets: [PartitionID: Offset]
        let session: Int
    }

    enum Phase: Sendable, Equatable {
        /// Joining or joined.
        case active
        /// The application has yet to learn that these partitions are lost.
        case lost([GroupPartition])
        /// The application handles the loss. Joining waits, so that its commits cannot pass for new ones.
        case lossAnnounced
        case leaving
        case left
    }

    var queue = FetchQueue()
    private(set) var ownership = PartitionOwnership()
    private(set) var phase = Phase.active
    /// Absent while the consumer is not a member.
    private(set) var lease: MemberLease?
    /// Counts the sessions that have ended.
    private(set) var session = 0
    private(set) var inFlight: Heartbeat?
    private(set) var interval = Duration.seconds(1)
    /// The time of the first failure since the coordinator last responded.
    private(set) var failingSince: ContinuousClock.Instant?
    private(set) var failure: CordwoodError?
    /// The uncommitted offsets after the batches that the application has finished.
    private(set) var processed: [GroupPartition: Offset] = [:]
    /// The end of the batch that the application is working on.
    private var delivered: (partition: GroupPartition, end: Offset)?
    private var floors = CommitFloors()
    private var epoch: Int32 = 0
    private var hasNews = true
    private let options: GroupConsumerOptions

    init(_ options: GroupConsumerOptions) { self.options = options }

    // MARK: The coordinator

    /// Whether the next heartbeat should not wait for the interval.
    var isHeartbeatUrgent: Bool { phase == .leaving || phase == .active && hasNews }

    /// Returns the heartbeat to send; `nil` while the member must be silent.
    mutating func startHeartbeat(at now: ContinuousClock.Instant) -> Heartbeat? {
        expire(at: now)
        guard phase == .active || phase == .leaving else { return nil }
        hasNews = false
        inFlight = Heartbeat(epoch: epoch, owned: ownership.owned, sentAt: now, session: session)
        return inFlight
    }

    mutating func receive(_ response: Response, at now: ContinuousClock.Instant) {
        expire(at: now)
        failingSince = nil
        guard let sent = inFlight.take(), sent.session == session else { return }
        guard phase != .leaving else {
            phase = .left
            return
        }
        epoch = response.epoch
        // A new epoch may come with a revocation of partitions that the member does not know, such
        // as those of its previous session. The rebalance timeout runs until the epoch is confirmed.
        let isConfirmed = response.epoch == sent.epoch
        hasNews = hasNews || !isConfirmed
        guard lease != nil || isConfirmed else { return }
        var lease =
            lease
            ?? MemberLease(
                from: sent.sentAt, sessionTimeout: response.sessionTimeout,
                rebalanceTimeout: options.rebalanceTimeout)
        lease.renew(
            from: sent.sentAt, sessionTimeout: response.sessionTimeout,
            isRevoking: !isConfirmed || sent.owned.contains { response.assignment[$0] == nil })
        self.lease = lease
        interval = min(response.interval, lease.waitMax)
        apply(ownership.assign(response.assignment))
        hasNews = hasNews || ownership.owned != sent.owned
    }

    /// Handles the end of a heartbeat stream.
    mutating func streamFailed(_ error: CordwoodError, at now: ContinuousClock.Instant) {
        let sent = inFlight.take()
        hasNews = true
        guard error.code == .memberFenced else {
            failingSince = failingSince ?? now
            return
        }
        guard sent?.session == session else { return }
        if phase == .leaving { phase = .left } else { lose() }
    }

    /// Gives up all partitions if the coordinator may have removed the member.
    mutating func expire(at now: ContinuousClock.Instant) {
        if let lease, now >= lease.end { lose() }
    }

    /// Gives up all partitions without a chance to commit.
    mutating func lose() {
        guard phase == .active else { return }
        let isHandlingRevocation = !ownership.releasing.isEmpty
        let known = endSession()
        if !known.isEmpty {
            phase = .lost(known)
        } else if isHandlingRevocation {
            phase = .lossAnnounced
        }
    }

    /// Ends the delivery of events; only the first error counts.
    mutating func fail(_ error: CordwoodError) { failure = failure ?? error }

    mutating func leave() {
        _ = endSession()
        phase = .leaving
        epoch = options.instanceID == nil ? -1 : -2
        fail(CordwoodError(.closed, "the consumer has left its group"))
    }

    private mutating func apply(_ change: PartitionOwnership.Change) {
        queue.apply(change)
        floors.keep(only: ownership.grants)
    }

    private mutating func endSession() -> [GroupPartition] {
        queue.apply(.init(stopped: Set(ownership.grants.keys)))
        session += 1
        lease = nil
        delivered = nil
        epoch = 0
        hasNews = true
        processed = [:]
        return ownership.removeAll()
    }

    // MARK: The application

    /// Whether ``nextEvent(at:)`` has something to return.
    var hasEvent: Bool {
        if case .lost = phase { return true }
        return failure != nil || ownership.hasNotice || !queue.isEmpty
    }

    /// Takes the previous event as handled, and returns the next one, if any.
    mutating func nextEvent(
        at now: ContinuousClock.Instant
    ) -> Result<GroupConsumer.Event, CordwoodError>? {
        finishBatch()
        if phase == .lossAnnounced { phase = .active }
        if !ownership.releasing.isEmpty {
            for partition in ownership.releasing { processed[partition] = nil }
            apply(ownership.release())
            hasNews = true
        }
        expire(at: now)
        if case .lost(let partitions) = phase {
            phase = .lossAnnounced
            return .success(.lost(partitions))
        }
        if let failure { return .failure(failure) }
        if let notice = ownership.takeNotice() { return .success(notice) }
        while let entry = queue.popFirst() {
            if let batch = entry.batch {
                delivered = (entry.partition, entry.end)
                return .success(.records(batch))
            }
            processed[entry.partition] = entry.end
        }
        return nil
    }

    /// Notes that a position outside of its log moves to another offset.
    mutating func reset(_ partition: GroupPartition, from old: Offset, to new: FetchQueue.Cursor) {
        guard ownership.grants[partition] == new.grant, let next = new.next else { return }
        guard next < old else { return floors.noteLogStart(next, under: new.grant) }
        // The log has become shorter, so the earlier offsets mean nothing.
        floors.remove(new.grant)
        queue.discardEntries(of: [partition])
        processed[partition] = nil
        if delivered?.partition == partition { delivered = nil }
    }

    /// Counts the last delivered batch as processed.
    mutating func finishBatch() {
        if let batch = delivered.take() { processed[batch.partition] = batch.end }
    }

    /// Returns the commit of the processed batches.
    func commitProcessed() -> Result<Commit, CordwoodError> { commit(notBehindCommits(processed)) }

    /// Raises offsets that the application has not named to those that the member has committed.
    func notBehindCommits(_ offsets: [GroupPartition: Offset]) -> [GroupPartition: Offset] {
        var raised = offsets
        for (partition, offset) in offsets {
            guard let grant = ownership.grants[partition] else { continue }
            raised[partition] = max(offset, floors[grant].committed ?? offset)
        }
        return raised
    }

    /// Returns the commit of offsets, or why the member must not commit them.
    ///
    /// - Parameter grants: The member's partitions when the commit was requested, if that was earlier.
    ///   Another member may have had one of them since.
    func commit(
        _ offsets: [GroupPartition: Offset],
        under grants: [GroupPartition: PartitionOwnership.Grant]? = nil
    ) -> Result<Commit, CordwoodError> {
        if case .lost = phase { return .failure(Self.sessionEnded) }
        if phase == .lossAnnounced { return .failure(Self.sessionEnded) }
        if phase == .leaving || phase == .left, let failure { return .failure(failure) }
        var identified: [PartitionID: Offset] = [:]
        for (partition, offset) in offsets {
            guard let grant = ownership.grants[partition],
                grants == nil || grants?[partition] == grant
            else {
                let name = "partition \(partition.partition) of \(partition.topic)"
                return .failure(CordwoodError(.memberFenced, "the member does not own \(name)"))
            }
            identified[grant.id] = max(offset, floors[grant].logStart ?? offset)
        }
        return .success(Commit(epoch: epoch, offsets: identified, session: session))
    }

    /// Forgets the processed offsets that a durable commit covers.
    mutating func didCommit(_ commit: Commit, exceptTopicIDs unknown: Set<String>) {
        guard commit.session == session else { return }
        let grants = ownership.grants
        for grant in grants.values where !unknown.contains(grant.id.topicID) {
            if let offset = commit.offsets[grant.id] { floors.noteCommit(offset, under: grant) }
        }
        processed = processed.filter { partition, offset in
            guard let id = grants[partition]?.id, let committed = commit.offsets[id] else {
                return true
            }
            return committed < offset || unknown.contains(id.topicID)
        }
    }

    static let sessionEnded = CordwoodError(.memberFenced, "the member's session has ended")
}
