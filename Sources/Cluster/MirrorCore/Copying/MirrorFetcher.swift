// SPDX-License-Identifier: Apache-2.0

internal import ClusterCore
internal import Completions
internal import Faults
internal import GroupCore
internal import HostCore
internal import KafkaProtocol
internal import Records
internal import Replication

/// Copies those partitions of a mirror for which this server is the leader.
///
/// Each partition has a ``PartitionCopier``, and the fetcher batches their requests. Each broker of
/// the source has at most one fetch of each isolation in flight. The next fetch from a broker begins
/// while the fetched batches are being appended.
final class MirrorFetcher {
    /// The broker and the isolation that all partitions of one fetch share.
    private struct Route: Hashable, Comparable {
        var address: SourceAddress
        var isolation: Isolation

        init(of copier: PartitionCopier, at cursor: FetchCursor) {
            address = cursor.leader.address
            isolation = copier.isolation
        }

        static func < (left: Self, right: Self) -> Bool {
            guard left.address == right.address else { return left.address < right.address }
            return left.isolation == .committed && right.isolation == .uncommitted
        }
    }

    /// A request to the local log of a partition.
    private typealias LogRequest = (copier: PartitionCopier, step: MirrorStep)

    /// When the next fetch on one ``Route`` may begin.
    private enum RouteState: Equatable {
        /// The next fetch may begin at once.
        case idle
        case delayed(until: Int64)
        case fetching
    }

    /// The longest time for which a fetch waits for records, in milliseconds.
    static let fetchWaitMax: Int32 = 500
    /// The minimum milliseconds between two fetches from a broker, after a small response.
    ///
    /// The delay lets records accumulate at the source.
    private static let lingerTime: Int64 = 10
    /// After a response of at least this many bytes, the next fetch begins without delay.
    private static let largeResponseSize = 256 << 10
    /// The maximum number of batches that are queued from one fetch response.
    ///
    /// The limit exists because each batch costs memory in addition to its bytes.
    private static let batchesMax = 32_768
    /// The minimum milliseconds between two Metadata requests.
    private static let metadataIntervalMin: Int64 = 100
    /// The longest throttle time in a source's response that the fetcher obeys, in milliseconds.
    private static let throttleTimeMax: Int32 = 60_000
    /// The most milliseconds of unused bandwidth that the rate limit saves up for a later burst.
    ///
    /// Bursts make up for timers that fire late.
    private static let burstTimeMax: Int64 = 200

    /// The state machines of the partitions that this server leads, ordered by topic and partition.
    private(set) var copiers: [PartitionCopier] = []
    /// The time at which delayed work becomes due; `nil` if no work is delayed.
    private(set) var wakeTime: Int64?

    private let context: MirrorContext
    private let source: SourceClient
    private let settings: MirrorSettings.Source
    private let clusterID: String
    private let endRecorder: SourceEndRecorder
    private var isReadingMetadata = false
    /// The earliest time of the next Metadata request; `nil` before the first request.
    private var nextMetadataTime: Int64?
    private var routes: [Route: RouteState] = [:]
    /// The time from which the rate limit allows the next fetch, in milliseconds.
    private var rateLimitEnd = 0.0
    /// The time from which the server's pacer allows the next append, in milliseconds.
    private var pauseEnd = 0.0
    /// The highest ``PartitionCopier/fetchRank`` that was assigned so far.
    private var lastFetchRank = 0

    init(_ mirror: Mirror, _ context: MirrorContext) {
        self.context = context
        source = context.sourceClient(mirror.name)
        settings = context.settings(of: mirror.name)
        clusterID = mirror.clusterID
        endRecorder = SourceEndRecorder(every: settings.offsetInterval, context)
    }

    /// Keeps one ``PartitionCopier`` for each partition that this server leads.
    ///
    /// Each ``PartitionCopier`` also gets the current state of its topic.
    func updatePartitions(of mirror: Mirror, topics: [ClusterState.Topic]) {
        let earlier = copiers
        let known = Dictionary(earlier.map { ($0.group, $0) }) { first, _ in first }
        copiers = []
        for topic in topics where topic.isMirror {
            let retention = topic.mirror?.tombstoneRetention
            for partition in 0..<topic.partitionCount {
                let group = RaftGroupID(topic: topic.id, partition: partition)
                guard let term = context.term(leading: group) else { continue }
                let copier =
                    known[group].flatMap { $0.term == term ? $0 : nil }
                    ?? PartitionCopier(partition, of: topic, term: term, at: context.wallTime)
                copier.update(
                    topic: topic, tombstoneRetention: retention, isPaused: mirror.isPaused)
                copiers.append(copier)
            }
        }
        let kept = Set(copiers.map(ObjectIdentifier.init))
        for copier in earlier where !kept.contains(ObjectIdentifier(copier)) { copier.deactivate() }
        endRecorder.tick(copiers)
    }

    /// Begins all local writes and all requests to the source that are due.
    func beginDueRequests() {
        wakeTime = nil
        let pace = context.host.backgroundPace
        sendToLogs(beginWrites(at: pace))
        var leaderless: [PartitionCopier.Attempt] = []
        var fetchable: [Route: [PartitionCopier]] = [:]
        var backlogged: Set<Route> = []
        for copier in copiers {
            switch copier.state {
            case .findingLeader: leaderless.append(copier.attempt)
            case .fetchable(let cursor) where copier.queue.hasRoom:
                fetchable[Route(of: copier, at: cursor), default: []].append(copier)
            case .fetchable(let cursor): backlogged.insert(Route(of: copier, at: cursor))
            case .inactive, .readingPosition, .checkingDivergence, .fetching, .stopping: break
            }
        }
        maybeFindLeaders(for: leaderless)
        // Each partition could otherwise queue a whole response while the pacer delays the appends.
        guard pace == .full || appendableSize < settings.fetchBytes else { return }
        for (route, copiers) in fetchable.sorted(by: { $0.key < $1.key })
        where mayFetch(on: route) {
            // Do not long-poll while other partitions of this broker wait for their appends: the
            // poll would delay their next fetch.
            fetch(copiers, on: route, mayLongPoll: !backlogged.contains(route))
        }
    }

    /// Returns `true` if `time` has come or is `nil`; otherwise schedules a wake-up for `time`.
    private func isDueElseScheduleWakeUp(at time: Int64?) -> Bool {
        guard let time, time > context.now else { return true }
        wakeTime = min(wakeTime ?? time, time)
        return false
    }

    // MARK: Writes

    /// The bytes of the queued batches, without those that a log has refused.
    private var appendableSize: Int {
        copiers.reduce(0) { $0 + ($1.queue.blockedSince == nil ? $1.queue.size : 0) }
    }

    /// Begins the writes that are due, and returns those for the local logs.
    ///
    /// While producers use the disk, all partitions together append about one step of bytes at a
    /// time. The batches that were fetched first go first.
    private func beginWrites(at pace: BackgroundPace) -> [LogRequest] {
        let isAppending = copiers.contains(where: \.isAppending)
        let due = copiers.filter { !$0.isWriting && isDueElseScheduleWakeUp(at: $0.nextWriteTime) }
        let appending = due.filter { $0.queue.size > 0 }.sorted { $0.fetchRank < $1.fetchRank }
        var steps = due.filter { $0.queue.size == 0 }.compactMap { beginWrite(of: $0) }
        guard pace != .full else { return steps + appending.compactMap { beginWrite(of: $0) } }
        // Appends that queue at a busy log thread would become one large step.
        guard !isAppending else { return steps }
        for copier in appending {
            guard isDueElseScheduleWakeUp(at: Int64(pauseEnd)) else { break }
            let queuedSize = copier.queue.size
            if let step = beginWrite(of: copier, sizeMax: pace.appendSize) { steps.append(step) }
            let interval = pace.interval(
                afterAppending: queuedSize - copier.queue.size,
                bytesPerSecond: settings.bytesPerSecond)
            pauseEnd = max(pauseEnd, Double(context.now)) + Double(interval) / 1000
        }
        return steps
    }

    private func beginWrite(of copier: PartitionCopier, sizeMax: Int = .max) -> LogRequest? {
        switch copier.beginWrite(sizeMax: sizeMax) {
        case .logRequest(let step): return (copier, step)
        case .stopProposal(let stop): proposeStop(stop, of: copier)
        case nil: break
        }
        return nil
    }

    /// Sends appends and state reads to the local logs, and passes each result to its partition.
    private func sendToLogs(_ steps: [LogRequest]) {
        guard !steps.isEmpty else { return }
        context.host.performOnLogs(steps.map(\.step)) { [context] result in
            let found = result.value ?? []
            let positions = Dictionary(found.map { ($0.group, $0) }) { first, _ in first }
            for (copier, _) in steps {
                copier.endLogRequest(with: positions[copier.group], at: context.now)
            }
        }
    }

    /// Records in the metadata log that a partition's copying has stopped.
    ///
    /// This server first confirms that it still leads the partition: a new leader may have copied
    /// more records.
    private func proposeStop(_ stop: MirrorStop, of copier: PartitionCopier) {
        Steps { [context] next in context.host.confirmLeadership(of: copier.group, then: next) }
            .map { [context] _ throws(Fault) -> Void in
                guard context.term(leading: copier.group) == copier.term else {
                    throw Fault(.notLeader, "deposed")
                }
            }
            .then { [context] _, next in context.commit([.stop(copier.topic.id, stop)], then: next)
            }
            .run { [context] _ in copier.endStopProposal(at: context.now) }
    }

    // MARK: Finding leaders

    /// Sends a Metadata request to find the source's leaders of the given partitions.
    ///
    /// Does nothing if a Metadata request is in flight, or was sent too recently.
    private func maybeFindLeaders(for attempts: [PartitionCopier.Attempt]) {
        guard !attempts.isEmpty, !isReadingMetadata, isDueElseScheduleWakeUp(at: nextMetadataTime)
        else { return }
        isReadingMetadata = true
        nextMetadataTime = context.now + Self.metadataIntervalMin
        let topics = SourceClient.groupByTopic(attempts, topic: \.copier.key.topic).map(\.topic)
        source.readMetadata(of: topics, clusterID: clusterID) { [self] result in
            isReadingMetadata = false
            beginDivergenceChecks(of: attempts.filter(\.isCurrent), in: result)
        }
    }

    /// Starts a ``DivergenceCheck`` for each partition, to detect divergence from the source's log.
    private func beginDivergenceChecks(
        of attempts: [PartitionCopier.Attempt], in metadata: Result<SourceMetadata, Fault>
    ) {
        var checks: [SourceAddress: [DivergenceCheck]] = [:]
        for attempt in attempts {
            do throws(Fault) {
                guard let check = try DivergenceCheck.begin(for: attempt, in: metadata.get()) else {
                    continue
                }
                checks[check.leader.address, default: []].append(check)
            } catch {
                attempt.copier.failAttempt(error.message, at: context.now)
            }
        }
        // Ask each broker separately, so that an unresponsive broker delays only the checks of its
        // own partitions.
        for (_, checks) in checks.sorted(by: { $0.key < $1.key }) {
            DivergenceCheck.run(checks, at: source, in: context)
        }
    }

    // MARK: Fetch requests

    private func mayFetch(on route: Route) -> Bool {
        switch routes[route, default: .idle] {
        case .idle: isDueElseScheduleWakeUp(at: Int64(rateLimitEnd))
        case .delayed(let time): isDueElseScheduleWakeUp(at: max(time, Int64(rateLimitEnd)))
        case .fetching: false
        }
    }

    private func fetch(_ ready: [PartitionCopier], on route: Route, mayLongPoll: Bool) {
        let alone = ready.first(where: \.needsOwnFetch)
        let copiers = alone.map { [$0] } ?? ready.sorted { $0.fetchRank < $1.fetchRank }
        let fetch = SourceFetch(
            items: copiers.map { copier in
                let cursor = copier.beginFetch()
                return SourceFetch.Item(
                    attempt: copier.attempt, leader: cursor.leader, offset: cursor.fetchOffset)
            }, sendTime: context.now, isolation: route.isolation)
        let size = Int32(clamping: min(settings.fetchBytes, max(settings.bytesPerSecond / 8, 1)))
        let wait = mayLongPoll && alone == nil ? Self.fetchWaitMax : Int32(Self.lingerTime)
        let sendTime = context.host.time
        routes[route] = .fetching
        source.sendKeepingRawResponse(fetch.request(to: route.address, size: size, wait: wait)) {
            [self] result in
            routes[route] = .delayed(until: sendTime.milliseconds + Self.lingerTime)
            processResult(result, of: fetch, on: route, sendTime: sendTime.wall)
        }
    }

    // MARK: Fetch responses

    private func processResult(
        _ result: Result<(FetchResponse, SourceResponse), Fault>, of fetch: SourceFetch,
        on route: Route, sendTime: Timestamp
    ) {
        let copiers = fetch.items.map(\.attempt).filter(\.isCurrent).map(\.copier)
        for copier in copiers { copier.endFetch() }
        do throws(Fault) {
            let (response, raw) = try result.get()
            guard response.errorCode == .none else {
                throw Fault(source: response.errorCode, about: "a fetch")
            }
            delayNextFetch(on: route, size: raw.bytes.count, throttle: response.throttleTimeMs)
            processAnswers(in: response, raw, to: fetch, sendTime: sendTime)
            EmptyTail.check(among: copiers, from: route.address, of: source, in: context)
        } catch {
            for copier in copiers { copier.handleFetchFailure(error, at: context.now) }
        }
    }

    /// Applies the mirror's rate limit and the source's throttle time after a response.
    private func delayNextFetch(on route: Route, size: Int, throttle: Int32) {
        let duration = 1000 * Double(size) / Double(settings.bytesPerSecond)
        rateLimitEnd = max(rateLimitEnd, Double(context.now - Self.burstTimeMax)) + duration
        if throttle > 0 {
            let pause = Int64(min(throttle, Self.throttleTimeMax))
            routes[route] = .delayed(until: context.now + pause)
        } else if size >= Self.largeResponseSize {
            routes[route] = .idle
        }
    }

    private func processAnswers(
        in response: FetchResponse, _ raw: SourceResponse, to fetch: SourceFetch,
        sendTime: Timestamp
    ) {
        var batchesLeft = Self.batchesMax
        let answers = fetch.answers(in: response, version: raw.version, at: context.now)
        for (item, answer) in zip(fetch.items, answers) where item.attempt.isCurrent {
            let copier = item.attempt.copier
            if let answer {
                process(answer, of: raw, for: copier, sendTime: sendTime, batchesLeft: &batchesLeft)
            } else if response.throttleTimeMs <= 0 {
                // A throttled response lists no partitions, so a missing one is no error then.
                copier.failAttempt(
                    "the source's response leaves the partition out", at: context.now)
            }
        }
    }

    private func process(
        _ answer: SourceFetch.Answer, of response: SourceResponse, for copier: PartitionCopier,
        sendTime: Timestamp, batchesLeft: inout Int
    ) {
        let data = answer.data
        var name: String { "\(copier.key.topic)-\(copier.key.partition)" }
        if data.errorCode == .offsetOutOfRange {
            return copier.handleOffsetOutOfRange(at: context.now)
        }
        guard data.errorCode == .none else {
            return copier.failAttempt(
                Fault(source: data.errorCode, about: name).message, at: context.now)
        }
        let isCommitted = copier.isolation == .committed
        guard (0...MirroredTopic.offsetMax).contains(data.highWatermark),
            data.logStartOffset <= data.highWatermark,
            !isCommitted || (0...data.highWatermark).contains(data.lastStableOffset)
        else {
            return copier.failAttempt(
                "the source states impossible offsets of \(name)", at: context.now)
        }
        let bounds = Offset(max(0, data.logStartOffset))..<Offset(data.highWatermark)
        let outcomes =
            isCommitted
            ? TransactionOutcomes(
                before: Offset(data.lastStableOffset), aborted: data.abortedTransactions ?? [])
            : nil
        let count = unsafe response.bytes.withUnsafeBytes { bytes in
            unsafe copier.enqueueRecords(
                UnsafeRawBufferPointer(rebasing: bytes[answer.records]), bounds: bounds,
                outcomes: outcomes, hadRoom: answer.hadRoom,
                memoryReservation: response.memoryReservation, countMax: batchesLeft,
                sendTime: sendTime,
                at: context.host.time)
        }
        guard count > 0 else { return }
        batchesLeft -= count
        lastFetchRank += 1
        copier.moveToEndOfFetch(rank: lastFetchRank)
    }

    // MARK: Invariants

    func checkInvariants() {
        precondition(
            Set(copiers.map(\.group)).count == copiers.count, "a partition has several copies")
        for copier in copiers {
            copier.checkInvariants()
            guard case .fetching(let cursor) = copier.state else { continue }
            precondition(
                routes[Route(of: copier, at: cursor)] == .fetching,
                "\(copier.key) waits for \(cursor.leader.address), which has no fetch in flight")
        }
    }
}
