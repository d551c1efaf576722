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

/// The rounds in which the controller makes restore points.
///
/// ```
/// check the folder ─▶ logs of groups ─▶ the same again ─▶ partitions ─▶ state ─▶ announce ─▶ put ─▶ keep
///                       (offsets)       (transactions)
/// ```
///
/// Each step sees all that was committed before the step began. So a restored offset of a transaction
/// comes with the decision or with the markers, and with the records that were written before it.
final class PointRounds {
    /// The first and the longest pause between two calls for rows, in milliseconds.
    private static let pauses: ClosedRange<Int64> = 20...1000
    /// Milliseconds for which a round waits for the rows of logs that are not uploaded.
    private static let sidePatience: Int64 = 1000
    /// The longest pause after a failed round, in milliseconds.
    private static let retryPause: Int64 = 10_000

    /// The points that a server makes after its start before it sweeps.
    ///
    /// If it is a copy, it finds a point of the original meanwhile.
    private static let trialCount = 3

    private static let groupsMoving = Fault(.unreachable, "the consumer groups are being moved")

    private let context: ControlContext
    private let proposals: Proposals
    private let metadata: MetadataLog
    private let watch: BucketWatch
    private let sweeper: Sweeper
    /// When the next round begins; `nil` before the first one of this controller.
    private var due: Int64?
    private var isRunning = false
    private var pointCount = 0
    /// The newest kept point without its state, for the logs that do not finish in time.
    private var last: RestorePoint?

    init(
        _ context: ControlContext, _ proposals: Proposals, _ metadata: MetadataLog,
        _ watch: BucketWatch
    ) {
        (self.context, self.proposals, self.metadata, self.watch) = (
            context, proposals, metadata, watch
        )
        sweeper = Sweeper(context, proposals, watch)
    }

    func register(in handlers: inout PeerHandlers) {
        handlers.add(ArchiveCall.self) { [context] call, _, completion in
            context.ask(.archive(call.logs.map(\.group), round: call.round)) {
                completion($0.map { ArchiveCall.Response(rows: $0.archived) })
            }
        }
    }

    /// Derives the effects of a new state.
    func follow() { sweeper.follow() }

    /// Begins a round if one is due.
    func keepUp() {
        follow()
        guard let settings = context.settings.remote, metadata.isControlling,
            let term = metadata.leadership?.term
        else {
            (due, last) = (nil, nil)
            return
        }
        let (remote, now) = (context.state.remote, context.now)
        let age = remote.points.last.map {
            now.wall.milliseconds(since: Timestamp(rawValue: $0.time))
        }
        due =
            due ?? now.milliseconds + settings.interval
            - min(max(0, age ?? .max), settings.interval)
        if watch.takeWishForPoint() { due = now.milliseconds }
        guard !isRunning, now.milliseconds >= due ?? .max, watch.isVerified, !remote.isDisputed,
            remote.restoration == nil
        else { return }
        isRunning = true
        due = now.milliseconds + settings.interval
        run(in: term, settings) { [self] result in
            watch.note(result, of: .point)
            guard case .success(let name) = result else {
                due = due.map { min($0, context.now.milliseconds + Self.retryPause) }
                isRunning = false
                return
            }
            pointCount += 1
            let isDue = name.number % settings.sweepCount == 0 || sweeper.isHeldByHeirs
            guard isDue, pointCount > Self.trialCount else {
                isRunning = false
                return
            }
            sweeper.begin { self.isRunning = false }
        }
    }

    private func run(
        in term: Term, _ settings: PointSettings, then completion: @escaping Completion<PointName>
    ) {
        var point = RestorePoint(
            of: context.clusterID, name: PointName(number: 0, random: context.random.next()),
            time: context.now.wall)
        let (began, patience) = (
            context.now.milliseconds, max(settings.interval, settings.patienceMin)
        )
        func collect(
            _ part: WritableKeyPath<RestorePoint, [PointRow]>, quarters: Int64,
            _ done: @escaping Completion<Void>
        ) {
            let pass = Pass(
                round: context.random.next(), term: term, time: point.time,
                began: context.now.milliseconds, deadline: began + patience * quarters / 4)
            let collected = step(of: done) { (rows: [PointRow]) in
                point[keyPath: part] = rows
                done(.success(()))
            }
            do throws(Fault) {
                let logs = part == \.partitions ? partitions() : try groupLogs()
                poll(pass, for: logs, after: last?[keyPath: part] ?? [], then: collected)
            } catch {
                done(.failure(error))
            }
        }
        let steps: [(@escaping Completion<Void>) -> Void] = [
            watch.checkFolder, loadLast,
            { collect(\.offsets, quarters: 1, $0) },
            { collect(\.transactions, quarters: 2, $0) },
            { collect(\.partitions, quarters: 4, $0) },
            proposals.catchUp,
        ]
        let attemptCount = context.state.remote.attemptCount
        let collected = step(of: completion) { [self] (_: Void) throws(Fault) in
            guard context.state.remote.attemptCount == attemptCount else {
                throw Fault(.overloaded, "a restore has replaced logs that the round has asked")
            }
            store(point, in: term, keeping: settings.count, then: completion)
        }
        forEach(steps[...], then: collected) { $0($1) }
    }

    private func loadLast(then completion: @escaping Completion<Void>) {
        let (cluster, name) = (context.clusterID, context.state.remote.points.last?.name)
        guard name != last?.name else { return completion(.success(())) }
        last = nil
        guard let name else { return completion(.success(())) }
        context.inBucket { bucket throws(BucketError) -> RestorePoint? in
            do throws(BucketError) {
                return try RestorePoint(name, of: cluster, in: bucket)
            } catch  where error.isLoss {
                // The sweep reports it, and new points must not depend on it.
                return nil
            }
        } then: { [self] result in
            completion(result.map { last = $0 })
        }
    }

    // MARK: Collecting rows

    /// One pass over some logs.
    private struct Pass {
        let round: UInt64
        let term: Term
        let time: Timestamp
        let began: Int64
        let deadline: Int64
        var rows: [LogID: PointRow] = [:]
        var pause = PointRounds.pauses.lowerBound
    }

    /// A log, and whether the round waits for all its records.
    private typealias Wanted = (log: LogID, isUploaded: Bool)

    private func groupLogs() throws(Fault) -> [Wanted] {
        let hasFolder = try GroupFolder(in: context.directory).exists()
        guard context.settings.layout.hasPeers else {
            return hasFolder ? [(LogID(.consumerGroups), true)] : []
        }
        guard !hasFolder else { throw Self.groupsMoving }
        let count = context.state.topic(id: GroupsTopic.id)?.partitionCount ?? 0
        return (0..<UInt32(count)).map { (LogID(topic: GroupsTopic.id, partition: $0), true) }
    }

    private func partitions() -> [Wanted] {
        let defaults = context.topicDefaults
        return context.state.topics.filter { !TopicName.isInternal($0.name) }.flatMap { topic in
            let isUploaded = defaults.settings(of: topic).values.isUploading
            return (0..<UInt32(topic.partitionCount)).map {
                (LogID(topic: topic.id, partition: $0), isUploaded)
            }
        }
    }

    /// Asks the leaders until all rows have come, or the time is over.
    private func poll(
        _ pass: Pass, for logs: [Wanted], after earlier: [PointRow],
        then completion: @escaping Completion<[PointRow]>
    ) {
        guard metadata.leadership?.term == pass.term else {
            return completion(.failure(Proposals.noController))
        }
        let now = context.now.milliseconds
        let missing = logs.filter { pass.rows[$0.log] == nil }
        let deadline =
            missing.contains(where: \.isUploaded) ? pass.deadline : pass.began + Self.sidePatience
        guard !missing.isEmpty, now < deadline || pass.pause == Self.pauses.lowerBound else {
            // The facts of a standalone server's log have moved, and its row does not stand in.
            let hasMoved = earlier.contains { $0.log.group == .consumerGroups }
            guard !hasMoved || !missing.contains(where: { $0.log.topic == GroupsTopic.id }) else {
                return completion(.failure(Self.groupsMoving))
            }
            return completion(.success(rows(of: logs, pass, after: earlier)))
        }
        var next = pass
        next.pause = min(2 * pass.pause, Self.pauses.upperBound)
        let asked = Dictionary(grouping: missing.map(\.log)) { leader(of: $0) ?? context.own }
        var openCount = asked.count
        let uploaded = Set(missing.filter(\.isUploaded).map(\.log))
        for (server, logs) in asked.sorted(by: { $0.key < $1.key }) {
            context.call(server, ArchiveCall(round: pass.round, logs: logs)) { result in
                openCount -= 1
                // The call is repeated; so it is for a leader that lacks the latest settings.
                for row in (try? result.get().rows) ?? []
                where row.time != .none || !uploaded.contains(row.log) {
                    next.rows[row.log] = row
                }
            }
        }
        context.wait(atMost: Self.pauses.upperBound) {
            openCount == 0
        } then: { [self] _ in
            context.wait(atMost: pass.pause) {
                next.rows.count == logs.count
            } then: { [self] _ in
                let isDeleted = { (log: LogID) in
                    log.group != .consumerGroups && self.context.state.topic(id: log.topic) == nil
                }
                let kept = logs.filter { next.rows[$0.log] != nil || !isDeleted($0.log) }
                poll(next, for: kept, after: earlier, then: completion)
            }
        }
    }

    private func leader(of log: LogID) -> UInt32? { context.view.leader(of: log.group)?.server }

    /// The rows of a pass; a log that has not answered keeps its row, and the time of that.
    private func rows(of logs: [Wanted], _ pass: Pass, after earlier: [PointRow]) -> [PointRow] {
        let earlier = Dictionary(earlier.map { ($0.log, $0) }) { first, _ in first }
        return logs.map { log, isUploaded in
            let known = context.view.leader(of: log.group)?.term ?? .zero
            var row = pass.rows[log] ?? earlier[log] ?? PointRow(log: log, state: nil, term: known)
            row.term = max(row.term, known)
            if !isUploaded || pass.rows[log] != nil {
                row.time = isUploaded ? pass.time : .none
            } else if row.time == .none {
                // A log that the last point lacks had no records at its time.
                row.time = (earlier[log] == nil ? last?.time : nil) ?? Timestamp(rawValue: 0)
            }
            return row
        }
    }

    // MARK: Storing

    /// Commits the point's name in this controller's term, puts the point, and commits that it is stored.
    private func store(
        _ collected: RestorePoint, in term: Term, keeping count: Int,
        then completion: @escaping Completion<PointName>
    ) {
        var point = collected
        let kept = step(of: completion) { [self] (_: Void) in
            point.state = ClusterState()
            last = point
            completion(.success(point.name))
        }
        let written = step(of: completion) { [self] (_: Void) in
            commit(in: term, then: kept) { _ in
                .keep(point.summary, countMax: UInt32(clamping: count))
            }
        }
        let announced = step(of: completion) { [context] (_: Void) in
            context.inBucket(
                { [point] bucket throws(BucketError) in try point.write(to: bucket) }, then: written
            )
        }
        commit(in: term, then: announced) { [context] state in
            let topics = Set(state.topics.map(\.id))
            point.partitions.removeAll { !topics.contains($0.log.topic) }
            point.state = state.recording(context.topicDefaults)
            point.name.number = state.remote.lastNumber + 1
            return .announce(number: point.name.number)
        }
    }

    private func commit(
        in term: Term, then completion: @escaping Completion<Void>,
        _ decide: @escaping (ClusterState) -> RemoteChange.Action
    ) {
        proposals.offer(
            { [metadata] state throws(Fault) in
                guard metadata.isControlling, metadata.leadership?.term == term,
                    state.remote.restoration == nil
                else { throw Proposals.noController }
                return [ClusterEvent(decide(state))]
            },
            then: step(of: completion) { outcomes throws(Fault) in
                for case .refused(let fault) in outcomes { throw fault }
                completion(.success(()))
            })
    }
}
