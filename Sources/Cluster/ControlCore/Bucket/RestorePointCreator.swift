// SPDX-License-Identifier: Apache-2.0

internal import ArchiveCore
internal import Buckets
internal import Bytes
internal import ClusterCore
internal import Completions
internal import Faults
internal import HostCore
internal import Records
internal import Replication

/// Creates restore points periodically while this server is the controller.
///
/// For each restore point, the controller asks each log's leader for the log's archive state, which
/// tells what is in the bucket. It asks in three passes:
///
/// ```
/// check the bucket ─▶ pass 1: consumer group logs, for committed offsets
///                  ─▶ pass 2: consumer group logs again, for transactions
///                  ─▶ pass 3: partitions of user topics
///                  ─▶ add the cluster state ─▶ commit the number ─▶ upload ─▶ commit as retained
/// ```
///
/// The order matters, because each step sees everything that was committed before the step began.
/// Suppose that pass 1 sees an offset that was committed in a transaction. Pass 2 then sees the
/// transaction's outcome, and pass 3 sees the records that were written before the offset commit.
/// So a restore that brings back the offset also brings back that outcome and those records.
final class RestorePointCreator {
    private enum Phase {
        case idle
        /// The controller is collecting the states of the logs, or storing the restore point.
        case running
        /// A restore point was stored, and the sweep that follows is choosing which objects to
        /// delete.
        case awaitingSweep
    }

    /// The growing delay between two polls of the leaders, in milliseconds.
    private static let pollBackoff = Backoff<Int64>(first: 20, limit: 1000)
    /// Milliseconds for which one poll waits for the leaders' responses.
    private static let responseTimeout: Int64 = 1000
    /// Milliseconds for which the controller waits for the leaders of logs that are not tiered.
    private static let untieredLogTimeout: Int64 = 1000
    /// The longest delay before a failed restore point is retried, in milliseconds.
    private static let retryDelay: Int64 = 10_000

    /// The number of restore points that a server makes after startup without deleting any
    /// unreferenced objects.
    ///
    /// This cluster may be a clone of a cluster that still runs and uses the same bucket folder.
    /// During the delay, the original writes a restore point. The clone notices that restore point,
    /// and so does not delete the original's objects.
    private static let pointsBeforeSweep = 3

    private static let groupsMoving = Fault(.unreachable, "the consumer groups are being moved")

    private let context: ControlContext
    private let proposals: Proposals
    private let metadata: MetadataLog
    private let monitor: BucketMonitor
    /// Deletes unreferenced objects from the bucket, between restore points.
    private let sweeper: BucketSweeper
    /// When the next restore point is due; `nil` until this server, as the controller, has
    /// scheduled its first restore point.
    private var nextPointTime: Int64?
    private var phase = Phase.idle
    /// The number of restore points that this server has made since startup.
    private var pointCount = 0
    /// The newest retained restore point.
    ///
    /// If a log's leader does not respond in time, the next restore point copies that log's state
    /// from here.
    private var lastPoint: RestorePoint?

    init(
        _ context: ControlContext, _ proposals: Proposals, _ metadata: MetadataLog,
        _ monitor: BucketMonitor
    ) {
        self.context = context
        self.proposals = proposals
        self.metadata = metadata
        self.monitor = monitor
        sweeper = BucketSweeper(context, proposals, monitor)
    }

    /// Registers the handler that tells the controller what this server's replicas have uploaded.
    func register(in handlers: inout PeerHandlers) {
        handlers.add(RestorePointRowsCall.self) { [context] call, _, completion in
            context.askReplicas(.archive(call.logs.map(\.group), round: call.round)) {
                completion($0.map { RestorePointRowsCall.Response(rows: $0.restorePointRows) })
            }
        }
    }

    /// Updates the sweeper after a change of the cluster state.
    func handleStateChange() { sweeper.trackLostObjects() }

    /// Begins making a restore point if this server is the controller and a restore point is due.
    func tick() {
        handleStateChange()
        guard let settings = context.settings.bucket, metadata.isActiveController,
            let term = metadata.leadership?.term
        else {
            nextPointTime = nil
            lastPoint = nil
            return
        }
        let remote = context.state.remote
        let now = context.now.milliseconds
        let start =
            monitor.takeRestorePointRequest()
            ? now : nextPointTime ?? now + delayOfFirstPoint(settings)
        nextPointTime = start
        guard phase == .idle, now >= start, monitor.isVerified, !remote.isDisputed,
            remote.restoration == nil
        else { return }
        phase = .running
        nextPointTime = now + settings.interval
        createRestorePoint(in: term, settings) { [self] result in
            finishAttempt(with: result, settings)
        }
    }

    /// Asserts that no restore point is being made while the sweeper chooses objects to delete.
    ///
    /// Also asserts the sweeper's own invariants.
    func checkInvariants() {
        precondition(
            (phase == .awaitingSweep) == (sweeper.phase == .deciding),
            "the round is \(phase) while the sweep is \(sweeper.phase)")
        sweeper.checkInvariants()
    }

    /// The milliseconds until a new controller makes its first restore point.
    ///
    /// That restore point is due one interval after the newest existing restore point.
    private func delayOfFirstPoint(_ settings: RestorePointSettings) -> Int64 {
        guard let newest = context.state.remote.points.last else { return 0 }
        let age = context.now.wall.milliseconds(since: Timestamp(rawValue: newest.time))
        return settings.interval - min(max(0, age), settings.interval)
    }

    /// Ends an attempt to make a restore point.
    ///
    /// A failure schedules a retry. A success starts the deletion of unreferenced objects, if that
    /// is due.
    private func finishAttempt(
        with result: Result<PointName, Fault>, _ settings: RestorePointSettings
    ) {
        monitor.recordOutcome(result, of: .point)
        phase = .idle
        guard case .success(let name) = result else {
            nextPointTime = nextPointTime.map {
                min($0, context.now.milliseconds + Self.retryDelay)
            }
            return
        }
        pointCount += 1
        let isSweepDue =
            name.number % settings.pointsPerSweep == 0 || sweeper.isBlockedByOtherClusters
        // A failed sweep is retried, so that its warning ends soon after its cause.
        guard isSweepDue || monitor.hasFailed(.sweep), pointCount > Self.pointsBeforeSweep else {
            return
        }
        phase = .awaitingSweep
        sweeper.beginSweep(isScheduled: isSweepDue) { self.phase = .idle }
    }

    /// Makes one restore point: collects the states of all logs, and stores them in the bucket.
    private func createRestorePoint(
        in term: Term, _ settings: RestorePointSettings,
        then completion: @escaping Completion<PointName>
    ) {
        var draft = Draft(
            cluster: context.clusterID, random: context.random.next(), time: context.now.wall)
        let attempt = Attempt(
            term: term, time: draft.time, began: context.now.milliseconds,
            timeout: max(settings.interval, settings.timeoutMin))
        let attemptCount = context.state.remote.attemptCount
        Steps(monitor.checkFolder)
            .then { [self] _, next in loadLastPoint(then: next) }
            .then { [self] _, next throws(Fault) in
                let pass = beginPass(of: attempt, deadlineInQuarters: 1)
                pollLeaders(
                    pass, for: try groupLogs(), fallback: lastPoint?.groupLogs ?? [], then: next)
            }
            .map { rows in draft.groupLogs = rows }
            .then { [self] _, next throws(Fault) in
                let pass = beginPass(of: attempt, deadlineInQuarters: 2)
                pollLeaders(
                    pass, for: try groupLogs(), fallback: lastPoint?.laterGroupLogs ?? [],
                    then: next)
            }
            .map { rows in draft.laterGroupLogs = rows }
            .then { [self] _, next in
                let pass = beginPass(of: attempt, deadlineInQuarters: 4)
                pollLeaders(
                    pass, for: userPartitions(), fallback: lastPoint?.partitions ?? [], then: next)
            }
            .map { rows in draft.partitions = rows }
            .then { [proposals] _, next in proposals.catchUp(then: next) }
            .then { [self] _, next throws(Fault) in
                guard context.state.remote.attemptCount == attemptCount else {
                    throw Fault(.overloaded, "a restore has replaced logs that the round has asked")
                }
                store(draft, in: term, keeping: settings.retainedCount, then: next)
            }
            .run(then: completion)
    }

    /// Reads the newest retained restore point into `lastPoint`, unless it is already loaded.
    private func loadLastPoint(then completion: @escaping Completion<Void>) {
        let cluster = context.clusterID
        let name = context.state.remote.points.last?.name
        guard name != lastPoint?.name else { return completion(.success(())) }
        lastPoint = nil
        guard let name else { return completion(.success(())) }
        context.withBucket { bucket throws(BucketError) -> RestorePoint? in
            do throws(BucketError) {
                return try RestorePoint(name, of: cluster, in: bucket)
            } catch  where error.isLoss {
                // Go on without the previous restore point, so that its loss does not block new
                // restore points. The sweeper reports the loss.
                return nil
            }
        }
        .map { [self] point in lastPoint = point }
        .run(then: completion)
    }

    // MARK: Collecting the states of the logs

    /// The contents of a restore point that has no number and no cluster state yet.
    private struct Draft {
        let cluster: StoreID
        /// The random part of the restore point's name.
        let random: UInt64
        let time: Timestamp
        var groupLogs: [RestorePointRow] = []
        var laterGroupLogs: [RestorePointRow] = []
        var partitions: [RestorePointRow] = []

        func restorePoint(number: UInt64) -> RestorePoint {
            var point = RestorePoint(
                of: cluster, name: PointName(number: number, random: random), time: time)
            point.groupLogs = groupLogs
            point.laterGroupLogs = laterGroupLogs
            point.partitions = partitions
            return point
        }
    }

    /// One attempt to create a restore point, with its term and its time limit.
    private struct Attempt {
        /// The controller's term; the attempt fails if the term changes.
        let term: Term
        /// The time of the restore point.
        let time: Timestamp
        /// When work on the restore point began, in milliseconds of the monotonic clock.
        let began: Int64
        /// The total milliseconds for which the controller waits for the leaders' uploads.
        let timeout: Int64
    }

    /// One of the three passes in which the controller collects log states for a restore point.
    ///
    /// Each pass polls the leaders of a list of logs.
    private struct Pass {
        /// A random number by which the leaders recognize repeated requests of this pass.
        let id: UInt64
        /// The attempt to which this pass belongs.
        let attempt: Attempt
        /// When this pass began, in milliseconds of the monotonic clock.
        let began: Int64
        /// When this pass stops waiting for leaders, in milliseconds of the monotonic clock.
        let deadline: Int64
        /// The log states that the leaders have reported so far.
        var rows: [LogID: RestorePointRow] = [:]
        var backoff = RestorePointCreator.pollBackoff
        /// Whether the leaders have been asked at least once in this pass.
        var hasPolled = false
    }

    /// A log to include in the restore point.
    ///
    /// If `isTiered` is true, the controller waits until the log's records are in the bucket.
    private typealias IncludedLog = (log: LogID, isTiered: Bool)

    /// Begins one pass of collecting log states for a restore point.
    ///
    /// The pass must end when the fraction `quarters`/4 of the restore point's timeout has elapsed.
    private func beginPass(of attempt: Attempt, deadlineInQuarters quarters: Int64) -> Pass {
        Pass(
            id: context.random.next(), attempt: attempt, began: context.now.milliseconds,
            deadline: attempt.began + attempt.timeout * quarters / 4)
    }

    /// Returns the logs that store consumer groups, to include in the restore point.
    ///
    /// Throws while a standalone server's groups are being moved to the groups topic.
    private func groupLogs() throws(Fault) -> [IncludedLog] {
        let hasFolder = try ConsumerGroupsFolder(in: context.directory).exists()
        guard context.settings.layout.hasPeers else {
            return hasFolder ? [(LogID(.consumerGroups), true)] : []
        }
        guard !hasFolder else { throw Self.groupsMoving }
        let count = context.state.topic(id: GroupsTopic.id)?.partitionCount ?? 0
        return (0..<UInt32(count)).map { (LogID(topic: GroupsTopic.id, partition: $0), true) }
    }

    /// Returns the partitions of all user topics, to include in the restore point.
    private func userPartitions() -> [IncludedLog] {
        let defaults = context.topicDefaults
        return context.state.topics.filter { !TopicName.isInternal($0.name) }.flatMap { topic in
            let isTiered = defaults.settings(of: topic).values.isUploading
            return (0..<UInt32(topic.partitionCount)).map {
                (LogID(topic: topic.id, partition: $0), isTiered)
            }
        }
    }

    /// Polls the leaders until they have reported the archive state of every log, or the deadline
    /// has passed.
    private func pollLeaders(
        _ pass: Pass, for logs: [IncludedLog], fallback earlier: [RestorePointRow],
        then completion: @escaping Completion<[RestorePointRow]>
    ) {
        guard metadata.leadership?.term == pass.attempt.term else {
            return completion(.failure(Proposals.noController))
        }
        let now = context.now.milliseconds
        let missing = logs.filter { pass.rows[$0.log] == nil }
        let deadline =
            missing.contains(where: \.isTiered)
            ? pass.deadline : pass.began + Self.untieredLogTimeout
        guard !missing.isEmpty, now < deadline || !pass.hasPolled else {
            // A log whose leader has not responded gets its state from the previous restore point.
            // Fail if the groups topic needs this fallback, but that point dates from standalone
            // mode: a standalone server keeps its consumer groups in a separate log.
            let hasMoved = earlier.contains { $0.log.group == .consumerGroups }
            guard !hasMoved || !missing.contains(where: { $0.log.topic == GroupsTopic.id }) else {
                return completion(.failure(Self.groupsMoving))
            }
            return completion(.success(rows(of: logs, pass, fallback: earlier)))
        }
        requestRows(of: missing, for: pass, totalCount: logs.count) { [self] updated in
            let remaining = logs.filter { updated.rows[$0.log] != nil || !isDeleted($0.log) }
            pollLeaders(updated, for: remaining, fallback: earlier, then: completion)
        }
    }

    /// Asks the leaders once for the log states that are still missing.
    ///
    /// This method then waits for the backoff delay, unless all `totalCount` states have arrived.
    private func requestRows(
        of missing: [IncludedLog], for pass: Pass, totalCount: Int,
        then resume: @escaping (Pass) -> Void
    ) {
        var pass = pass
        pass.hasPolled = true
        let logsByLeader = Dictionary(grouping: missing.map(\.log)) {
            leader(of: $0) ?? context.localServer
        }
        var pendingCallCount = logsByLeader.count
        let tieredLogs = Set(missing.filter(\.isTiered).map(\.log))
        for (server, logs) in logsByLeader.sorted(by: { $0.key < $1.key }) {
            context.call(server, RestorePointRowsCall(round: pass.id, logs: logs)) { result in
                pendingCallCount -= 1
                // Logs without a usable response are asked for again in the next poll. A tiered
                // log's state is unusable if it says "not tiered": its leader has not applied the
                // latest topic settings yet.
                for row in result.value?.rows ?? []
                where row.isTiered || !tieredLogs.contains(row.log) {
                    pass.rows[row.log] = row
                }
            }
        }
        context.wait(atMost: Self.responseTimeout) {
            pendingCallCount == 0
        } then: { [context] _ in
            context.wait(atMost: pass.backoff.next()) {
                pass.rows.count == totalCount
            } then: { _ in
                resume(pass)
            }
        }
    }

    /// Whether the log's topic has been deleted.
    private func isDeleted(_ log: LogID) -> Bool {
        log.group != .consumerGroups && context.state.topic(id: log.topic) == nil
    }

    private func leader(of log: LogID) -> UInt32? { context.view.leader(of: log.group)?.server }

    /// Returns the state to store in the restore point for each log.
    ///
    /// If a log's leader has not responded, the state and its time are copied from the previous
    /// restore point.
    private func rows(of logs: [IncludedLog], _ pass: Pass, fallback earlier: [RestorePointRow])
        -> [RestorePointRow]
    {
        let earlier = Dictionary(earlier.map { ($0.log, $0) }) { first, _ in first }
        return logs.map { log, isTiered in
            let known = context.view.leader(of: log.group)?.term ?? .zero
            var row =
                pass.rows[log] ?? earlier[log] ?? RestorePointRow(log: log, state: nil, term: known)
            row.term = max(row.term, known)
            if !isTiered || pass.rows[log] != nil {
                row.coverage = isTiered ? .complete(upTo: pass.attempt.time) : .notTiered
            } else if !row.isTiered {
                // A log that is absent from the previous restore point had no records at the time
                // of that restore point.
                let time = earlier[log] == nil ? lastPoint?.time : nil
                row.coverage = time.map { .complete(upTo: $0) } ?? .awaitingFirstUpload
            }
            return row
        }
    }

    // MARK: Storing

    /// Numbers a restore point, uploads it, and records it in the metadata log as retained.
    private func store(
        _ draft: Draft, in term: Term, keeping count: Int,
        then completion: @escaping Completion<PointName>
    ) {
        Steps { [self] next in reserveNumber(draft, in: term, then: next) }
            .then { [self] point, next in upload(point, then: next) }
            .then { [self] point, next in
                commitAsRetained(point, in: term, countMax: count, then: next)
            }
            .run(then: completion)
    }

    /// Reserves the next restore point number in the metadata log.
    ///
    /// `completion` receives the finished restore point: the draft, plus that number and the
    /// current cluster state.
    private func reserveNumber(
        _ draft: Draft, in term: Term,
        then completion: @escaping Completion<RestorePoint>
    ) {
        var numbered: RestorePoint?
        commit(in: term) { [context] state in
            var point = draft.restorePoint(number: state.remote.lastNumber + 1)
            let topics = Set(state.topics.map(\.id))
            point.partitions.removeAll { !topics.contains($0.log.topic) }
            point.state = state.recording(context.topicDefaults)
            numbered = point
            return .announce(number: point.name.number)
        } then: { result in
            completion(
                result.map {
                    guard let numbered else { preconditionFailure("a success without a decision") }
                    return numbered
                })
        }
    }

    private func upload(_ point: RestorePoint, then completion: @escaping Completion<RestorePoint>)
    {
        context.withBucket { bucket throws(BucketError) in try point.write(to: bucket) }
            .map { _ in point }
            .run(then: completion)
    }

    /// Records an uploaded restore point in the metadata log, which retains the newest `countMax`
    /// restore points.
    private func commitAsRetained(
        _ point: RestorePoint, in term: Term, countMax: Int,
        then completion: @escaping Completion<PointName>
    ) {
        commit(in: term) { _ in
            .keep(point.summary, countMax: UInt32(clamping: countMax))
        } then: { [self] result in
            if case .success = result {
                lastPoint = point
                lastPoint?.state = ClusterState()
            }
            completion(result.map { point.name })
        }
    }

    /// Commits a change to the metadata log; fails if this server is no longer the controller of
    /// `term`, or if a restore has begun.
    private func commit(
        in term: Term, _ decide: @escaping (ClusterState) -> RemoteChange.Action,
        then completion: @escaping Completion<Void>
    ) {
        Steps { [metadata, proposals] next in
            proposals.submitOnce(
                { state throws(Fault) in
                    guard metadata.isActiveController, metadata.leadership?.term == term,
                        state.remote.restoration == nil
                    else { throw Proposals.noController }
                    return [ClusterEvent(decide(state))]
                }, then: next)
        }
        .map(Proposals.requireAccepted)
        .discardingValue()
        .run(then: completion)
    }
}
