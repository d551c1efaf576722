// SPDX-License-Identifier: Apache-2.0

internal import ArchiveCore
internal import ClusterCore
internal import CommitLog
internal import Completions
internal import ControlCore
internal import Coordinators
internal import Faults
internal import GroupCore
internal import PartitionRuntime
internal import Records
internal import ShareCore
internal import Synchronization
internal import Threading

/// The owner and host of a server's ``ShareCore/ShareNode``, on the thread of the ``ShareService``.
///
/// It never waits for the disk or for another server: results come back in later turns.
final class BrokerShareHost: ShareHost, NodeHost {
    private(set) lazy var node = ShareNode(self, footprintMax: router.memory.settings.shareBytes)
    private(set) var time = GroupTime(milliseconds: 0, wallTime: .none)

    private let service: ShareService
    private let router: ShareRouter
    private let callLimiter = CallLimiter()
    private let changes = ChangeQueue()
    private var watched: [GroupPartition: (slot: Int, partition: Partition)] = [:]
    /// The partitions by their slots in ``changes``.
    private var slots: [GroupPartition] = []
    private var freeSlots: [Int] = []

    private var thread: NodeThread<BrokerShareHost> { service.thread }

    init(_ service: ShareService) {
        self.service = service
        router = service.router
    }

    /// Passes a reminder of a coordinator here to the leader of its partition.
    func remind(of key: ShareKey) {
        // The coordinator repeats it, whatever the fault is.
        guard let server = try? router.queries.leader(of: router.partition(key.partition))
        else { return }
        let call = task { [router] () throws(Fault) in
            try await router.queries.peers.call(server, ResumeShareCall(key: key))
        }
        callLimiter.sendReminder(to: server, call)
    }

    // MARK: Turns

    var nextDeadline: Int64? { node.nextDeadline }

    func beginTurn() {
        let clock = router.queries.replicas.disk.clock
        time = GroupTime(milliseconds: clock.monotonic(), wallTime: clock.now)
        for slot in changes.take() { node.handleLogChange(of: slots[slot]) }
    }

    func endTurn() {
        node.endTurn()
        let stats = ShareService.Stats(
            footprint: node.footprint, admittedFootprint: node.sessionAndLeaderFootprint,
            failures: node.deadLetterFailures)
        service.stats.withLock { $0 = stats }
        changes.wait { [thread] in thread.wake() }
    }

    func stop() {
        node.stop()
        callLimiter.stop()
        changes.close()
    }

    // MARK: The host

    var groupConfigs: GroupConfigs { router.queries.view.read { $0.state.groupConfigs } }

    func logState(of key: GroupPartition) throws(Fault) -> LeaderLogState {
        let partition =
            if let known = watched[key] { known.partition } else { try router.partition(key) }
        let state = partition.readState
        guard state.isLeading, !state.isWithdrawn, let bounds = state.bounds else {
            throw Fault(.notLeader, "\(partition.name) has a different leader, or currently none")
        }
        return LeaderLogState(
            topic: partition.topic, term: state.term, bounds: bounds,
            lastStableOffset: state.lastStableOffset, isMirror: partition.isMirror)
    }

    func setWatched(_ key: GroupPartition, _ isWatched: Bool) {
        if let (slot, partition) = watched.removeValue(forKey: key) {
            partition.unsubscribe(changes, slot: slot)
            freeSlots.append(slot)
        }
        // The node's next look at the log tells it of a deleted topic.
        guard isWatched, let partition = try? router.partition(key) else { return }
        let slot = freeSlots.popLast() ?? slots.count
        if slot == slots.count { slots.append(key) } else { slots[slot] = key }
        watched[key] = (slot, partition)
        partition.subscribe(changes, slot: slot, after: 0)
    }

    func catchUpWithMetadata(then completion: @escaping Completion<Void>) {
        start(in: .lookups, then: completion) {
            [control = router.directory.control] () throws(Fault) in
            try await control.request { $0.proposals.catchUp(then: $1) }
        }
    }

    func confirmLeadership(of key: GroupPartition, then completion: @escaping Completion<Void>) {
        guard let partition = watched[key]?.partition else {
            return thread.returning(completion)(.failure(.stopping))
        }
        partition.confirmLeadership(thread.returning(completion))
    }

    func readLogs(
        _ reads: [ShareLogRead],
        then completion: @escaping ([Result<FetchedBatches, Fault>]) -> Void
    ) {
        if let results = router.read(
            reads, in: Reservation(in: router.memory.responses), mayBlock: false)
        {
            return thread.returning(completion)(results)
        }
        // Reads bypass the call limiter: they wait for memory and for the reader threads.
        let read = task { [router] () throws(Fault) in try await router.read(reads) }
        read { all in completion(reads.indices.map { index in all.flatMap { $0[index] } }) }
    }

    func findOffset(
        in key: GroupPartition,
        _ query: @escaping @Sendable (UnifiedLog, Int) throws(UnifiedLogError) -> Offset,
        then completion: @escaping Completion<Offset>
    ) {
        start(in: .lookups, then: completion) { [router] () throws(Fault) in
            try await router.ledPartition(key).inspect(query)
        }
    }

    func callCoordinator(
        _ call: ShareStateCall, then completion: @escaping Completion<ShareStateRequest.Answer>
    ) {
        guard let server = router.directory.coordinator(of: call.key.group),
            server != router.queries.view.own
        else {
            return router.directory.groups.changeShares(
                call.request, then: thread.returning { completion(.success($0)) })
        }
        start(in: .server(server), then: completion) { [router] () throws(Fault) in
            try await router.queries.peers.call(server, call)
        }
    }

    func writeDeadLetters(_ letters: DeadLetters, then completion: @escaping Completion<Int64>) {
        start(in: .deadLetters(topic: letters.deadLetterTopic), then: completion) {
            [router] () throws(Fault) in
            try await router.write(letters)
        }
    }

    // MARK: Other threads

    /// Runs work in a task once its destination is below its limit of calls.
    private func start<Value: Sendable>(
        in destination: CallLimiter.Destination, then completion: @escaping Completion<Value>,
        _ work: @escaping @Sendable () async throws(Fault) -> Value
    ) {
        callLimiter.run(for: destination, then: completion, task(work))
    }

    /// A call that runs work in a task, and completes on this thread.
    private func task<Value: Sendable>(
        _ work: @escaping @Sendable () async throws(Fault) -> Value
    ) -> CallLimiter.Call<Value> {
        { [thread] completion in
            let finish = thread.returning(completion)
            // Unstructured: this thread never waits.
            Task {
                do throws(Fault) { finish(.success(try await work())) } catch {
                    finish(.failure(error))
                }
            }
        }
    }
}
