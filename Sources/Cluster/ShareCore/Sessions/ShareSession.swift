// SPDX-License-Identifier: Apache-2.0

internal import ClusterCore
internal import CommitLog
internal import Completions
internal import Faults
internal import GroupCore
internal import Records

/// One member's share session at this server, with its partitions and its locks.
///
/// ```
/// request ─▶ apply the acknowledgements ─▶ wait until they are durable ─▶ wait for records
///   ─▶ confirm leadership ─▶ read the logs ─▶ acquire the records ─▶ response
/// ```
///
/// A fetch acquires records only after its acknowledgements are durable. Otherwise the new records
/// would sit locked during the state write, although another member could be processing them.
final class ShareSession {
    /// A partition of the session, with its share partition leader.
    private struct SessionPartition {
        var partition: GroupPartition
        weak var leader: SharePartitionLeader?
        /// The sequence number of the state write that verifies the leader's state epoch.
        ///
        /// The session gets no records of the partition until that write is durable.
        var epochSequence: UInt64 = 0
        /// Whether the last fetch reported an error for the partition.
        ///
        /// The first error makes a fetch respond at once. After a repeated error the fetch waits as
        /// usual, so that clients do not retry in a busy loop.
        var hasReportedFault = false
    }

    /// A request that has no response yet.
    private final class PendingRequest {
        let request: ShareRequest
        let respond: (ShareResponse) -> Void
        var response = ShareResponse()
        /// The earliest time at which the request may acquire records; quota throttling delays it.
        let throttleEnd: Int64
        /// The end of the wait for records.
        var deadline: Int64
        /// The time at which the request began to wait for records.
        var waitStart: Int64?
        /// The number of partitions whose acknowledgements wait for a state write.
        var pendingWriteCount = 0

        init(_ request: ShareRequest, at now: Int64, _ respond: @escaping (ShareResponse) -> Void) {
            self.request = request
            self.respond = respond
            throttleEnd = now + (request.fetch?.throttleTime ?? 0)
            deadline = now + (request.fetch?.waitMax ?? 0)
        }
    }

    /// The estimated bytes of memory that each partition adds to a session.
    ///
    /// This includes the partition's entries in a request and a response.
    private static let partitionFootprint = 256
    /// A fetch stops waiting for its log reads this many milliseconds after its deadline.
    private static let readTimeout: Int64 = 5000

    let connection: UInt64
    /// This session's id in the scheduler, which also identifies it as the holder of locks.
    private(set) var id: UInt64 = 0

    private unowned let context: ShareContext
    private let group: String
    /// The estimated memory of this session without its partitions, in bytes.
    private let baseSize: Int
    /// The estimated memory of this session, which counts towards
    /// ``ShareContext/sessionAndLeaderFootprint``.
    private(set) var footprint = 0
    /// The share session epoch that the next request must have.
    private var nextEpoch = ShareRequest.openingEpoch
    /// The partitions of the session, in the order in which they were added.
    private var sessionPartitions: [SessionPartition] = []
    /// The same partitions, for look-ups.
    private var partitionSet: Set<GroupPartition> = []
    /// The partitions that the client has removed from the session while their records were still
    /// locked by the session.
    private var forgottenPartitions: [GroupPartition] = []
    /// The index of the partition that the next fetch tries first, so that partitions are served in
    /// turn.
    private var firstIndex = 0
    private var currentFetch: PendingRequest?
    private var isReading = false
    /// Whether the fetch has found records, but fewer bytes than its requested minimum.
    private var isBelowMinimumSize = false
    /// The share group's cached settings, and the ``ShareContext/configsVersion`` of that copy.
    private var settings: (version: Int, values: ShareSettings)

    init(for request: ShareRequest, _ context: ShareContext) {
        self.context = context
        group = request.group
        connection = request.connection
        baseSize = 1024 + 2 * (request.group.utf8.count + request.member.utf8.count)
        settings = (context.configsVersion, context.settings(of: request.group))
        id = context.agenda.add { [self] in continueFetch() }
    }

    /// Whether a fetch is waiting for records to become deliverable.
    var isWaiting: Bool { currentFetch?.pendingWriteCount == 0 && !isReading }

    // MARK: Requests

    /// Begins a request: updates the session's partitions, and applies the acknowledgements.
    func beginRequest(_ request: ShareRequest, then respond: @escaping (ShareResponse) -> Void)
        throws(ShareError)
    {
        let fetch = request.epoch == ShareRequest.closingEpoch ? nil : request.fetch
        guard request.epoch == nextEpoch || request.epoch == ShareRequest.closingEpoch else {
            throw .invalidSessionEpoch
        }
        nextEpoch = nextEpoch == .max ? 1 : nextEpoch + 1
        let named = request.partitions.sorted { $0.key < $1.key }
        if let fetch {
            try updatePartitions(adding: named.map(\.key), forgetting: fetch.forgottenPartitions)
        }
        refreshSettings()
        let pending = PendingRequest(request, at: context.now, respond)
        for (partition, acknowledgements) in named {
            var partitionResult = ShareResponse.PartitionResult()
            do throws(ShareError) {
                if !acknowledgements.isEmpty {
                    try acknowledge(acknowledgements, in: partition, pending)
                }
            } catch {
                partitionResult.acknowledgementError = error
            }
            pending.response.partitions[partition] = partitionResult
        }
        if let fetch, fetch.recordsMax > 0 { currentFetch = pending }
        completeIfDurable(pending)
    }

    private func refreshSettings() {
        guard settings.version != context.configsVersion else { return }
        settings = (context.configsVersion, context.settings(of: group))
    }

    private func updatePartitions(
        adding named: [GroupPartition], forgetting removed: Set<GroupPartition>
    )
        throws(ShareError)
    {
        endFetch()
        if !removed.isEmpty { forgetPartitions(removed) }
        let added = named.filter { !partitionSet.contains($0) && !removed.contains($0) }
        let size =
            baseSize + Self.partitionFootprint
            * (sessionPartitions.count + forgottenPartitions.count + added.count)
        guard context.hasMemory(for: size - footprint) else { throw .sessionLimitReached }
        context.sessionAndLeaderFootprint += size - footprint
        footprint = size
        sessionPartitions += added.map { SessionPartition(partition: $0) }
        partitionSet.formUnion(added)
    }

    /// Removes partitions from the session; the session keeps its locks in those partitions.
    private func forgetPartitions(_ removed: Set<GroupPartition>) {
        for entry in sessionPartitions where removed.contains(entry.partition) {
            entry.leader?.sessions.removeAll { $0 === self }
        }
        sessionPartitions.removeAll { removed.contains($0.partition) }
        partitionSet.subtract(removed)
        forgottenPartitions = removed.union(forgottenPartitions).filter {
            leader(of: $0)?.hasLocks(of: id) == true
        }
        .sorted()
    }

    private func leader(of partition: GroupPartition) -> SharePartitionLeader? {
        context.leader(of: ShareKey(group: group, partition))
    }

    private func acknowledge(
        _ all: [Acknowledgement], in partition: GroupPartition, _ pending: PendingRequest
    )
        throws(ShareError)
    {
        do throws(Fault) {
            try pending.request.authorize(partition)
            _ = try context.host.logState(of: partition)
        } catch {
            throw .fault(error)
        }
        let ranges = try Acknowledgement.validatedRanges(
            of: all, mayRenew: pending.request.mayRenew)
        guard let leader = leader(of: partition) else { throw .locksLost }
        try leader.acknowledge(ranges, by: id) { [self] fault in
            pending.response.partitions[partition]?.acknowledgementError = fault.map(
                ShareError.fault)
            pending.pendingWriteCount -= 1
            completeIfDurable(pending)
        }
        pending.pendingWriteCount += 1
    }

    /// Continues a request once none of its acknowledgements waits for a state write.
    ///
    /// The current fetch goes on to look for records; any other request gets its response.
    private func completeIfDurable(_ pending: PendingRequest) {
        guard pending.pendingWriteCount == 0 else { return }
        guard pending !== currentFetch else { return context.agenda.wake(id) }
        pending.response.lockDuration = settings.values.lockDuration
        pending.respond(pending.response)
    }

    /// Ends the current fetch, which responds as soon as its acknowledgements are durable or have
    /// failed.
    func endFetch() {
        guard let pending = currentFetch.take() else { return }
        pending.response.waitTime = pending.waitStart.map { context.now - $0 } ?? 0
        completeIfDurable(pending)
    }

    /// Closes the session, and releases the records that it has acquired.
    func close() {
        endFetch()
        forgetPartitions(partitionSet)
        for partition in forgottenPartitions { leader(of: partition)?.releaseRecords(of: id) }
        context.agenda.remove(id)
        context.sessionAndLeaderFootprint -= footprint
    }

    /// Makes the session's acquired records available again without increasing their delivery
    /// count.
    func unlockRecords() {
        for partition in sessionPartitions.map(\.partition) + forgottenPartitions {
            leader(of: partition)?.unlockRecords(of: id)
        }
    }

    // MARK: Fetching

    /// Tells a waiting fetch that a partition has deliverable records.
    ///
    /// Normally the fetch reserves the records at once, so that the caller does not offer them to
    /// the next session.
    func notifyOfRecords() {
        // If the fetch is waiting for its minimum number of bytes, schedule it instead of running
        // it now. Several notifications then cause only one scan of its partitions.
        if isBelowMinimumSize { context.agenda.wake(id) } else { continueFetch() }
    }

    /// Advances the current fetch: reads the deliverable records, responds, or keeps waiting.
    func continueFetch() {
        guard let pending = currentFetch, let fetch = pending.request.fetch,
            pending.pendingWriteCount == 0
        else {
            return
        }
        let now = context.now
        guard now < pending.deadline + Self.readTimeout else { return endFetch() }
        context.agenda.wake(
            id, at: now < pending.deadline ? pending.deadline : pending.deadline + Self.readTimeout)
        guard !isReading else { return }
        guard now >= pending.throttleEnd else {
            context.agenda.wake(id, at: pending.throttleEnd)
            return waitForRecords(pending, at: now)
        }
        refreshSettings()
        var plan = ReadPlan(fetch, settings.values.isolation)
        var firstServed: Int?
        for step in sessionPartitions.indices where !plan.isFull {
            let index = (firstIndex + step) % sessionPartitions.count
            if let (leader, deliverable) = deliverableRange(at: index, pending),
                plan.add(deliverable, of: leader)
            {
                firstServed = firstServed ?? index
            }
        }
        isBelowMinimumSize = firstServed != nil && !plan.hasEnoughRecords
        guard let firstServed, plan.hasEnoughRecords || now >= pending.deadline else {
            return waitForRecords(pending, at: now)
        }
        firstIndex = firstServed + 1
        isReading = true
        for leader in plan.leaders { leader.beginRead(by: self) }
        plan.run(on: context.host) { [self, plan] in acquireAndRespond($0, of: plan, pending, fetch)
        }
    }

    /// Lets a fetch without records wait until its deadline.
    private func waitForRecords(_ pending: PendingRequest, at now: Int64) {
        pending.waitStart = pending.waitStart ?? now
        if now >= pending.deadline { endFetch() }
    }

    /// Returns a partition's deliverable records and its share partition leader.
    ///
    /// If the partition has an error, the error is added to the response and the result is `nil`.
    private func deliverableRange(at index: Int, _ pending: PendingRequest) -> (
        SharePartitionLeader, SharePartition.DeliverableRange
    )? {
        let partition = sessionPartitions[index].partition
        do throws(Fault) {
            let leader = try registeredLeader(at: index, pending)
            if let fault = leader.fault { throw fault }
            guard leader.isDurable(sessionPartitions[index].epochSequence),
                let deliverable = leader.nextDeliverableRange
            else {
                return nil
            }
            try pending.request.authorize(partition)
            sessionPartitions[index].hasReportedFault = false
            return (leader, deliverable)
        } catch {
            pending.response.partitions[partition, default: ShareResponse.PartitionResult()]
                .fetchFault = error
            if !sessionPartitions[index].hasReportedFault {
                pending.deadline = min(pending.deadline, context.now)
            }
            sessionPartitions[index].hasReportedFault = true
            return nil
        }
    }

    /// Returns the ``SharePartitionLeader`` for a partition, and registers this session with it if
    /// necessary.
    private func registeredLeader(at index: Int, _ pending: PendingRequest) throws(Fault)
        -> SharePartitionLeader
    {
        if let leader = sessionPartitions[index].leader, !leader.hasEnded { return leader }
        try pending.request.authorize(sessionPartitions[index].partition)
        let leader = try context.openLeader(
            of: ShareKey(group: group, sessionPartitions[index].partition))
        leader.sessions.append(self)
        sessionPartitions[index].leader = leader
        // Verify the state epoch: an idle leader makes no state writes, so it would not notice that
        // the share group was reset.
        sessionPartitions[index].epochSequence = leader.verifyEpoch()
        return leader
    }

    /// Acquires the records that the log reads have returned, and responds if there are any.
    private func acquireAndRespond(
        _ results: [Result<FetchedBatches, Fault>], of plan: ReadPlan, _ pending: PendingRequest,
        _ fetch: ShareRequest.FetchParameters
    ) {
        precondition(isReading, "a read has ended that the session did not begin")
        precondition(
            results.count == plan.reads.count,
            "\(plan.reads.count) reads have \(results.count) results")
        isReading = false
        var acquisition = Acquisition(
            sessionID: id, lockDeadline: context.now + settings.values.lockDuration,
            recordsMax: pending === currentFetch ? fetch.recordsMax : 0,
            isRecordLimitStrict: fetch.isRecordLimitStrict,
            bytesLeft: fetch.bytesMax)
        for (leader, (read, result)) in zip(plan.leaders, zip(plan.reads, results)) {
            guard let batches = leader.endRead(read, result, into: &acquisition) else { continue }
            var partitionResult =
                pending.response.partitions[read.partition] ?? ShareResponse.PartitionResult()
            partitionResult.batches = batches
            partitionResult.acquired = acquisition.acquired
            partitionResult.fetchFault = nil
            pending.response.partitions[read.partition] = partitionResult
            acquisition.acquired = []
        }
        if acquisition.recordCount > 0 { endFetch() } else { context.agenda.wake(id) }
    }

    // MARK: Invariants

    func checkInvariants() {
        precondition(
            sessionPartitions.map(\.partition).sorted() == partitionSet.sorted(),
            "the list and the set of a session's partitions differ")
        for case let leader? in sessionPartitions.map(\.leader) where !leader.hasEnded {
            precondition(
                leader.sessions.count { $0 === self } == 1,
                "the leader of \(leader.key) must list each of its sessions once")
        }
    }
}
