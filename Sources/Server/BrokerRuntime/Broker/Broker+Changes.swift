// SPDX-License-Identifier: Apache-2.0

internal import AccessCore
internal import Bytes
internal import ClusterCore
internal import Disk
internal import Faults
internal import Logging
internal import Records
internal import Replication
internal import Synchronization

// Changes of the cluster: the metadata log's leader commits them, and every server carries them out.
//
//     change thread      decides on changes, one at a time, and waits until they are committed
//     control thread     carries out what was committed, and never waits for other servers
extension Broker {
    /// Milliseconds that a change may take while the metadata log has no leader.
    private static let patience: Int64 = 10_000

    /// Runs a job with changes on the change thread, once the metadata log has a leader.
    ///
    /// Without a leader a change blocks the change thread, and all other changes with it.
    func runChange<Value: Sendable>(
        _ job: @escaping @Sendable () throws(Fault) -> Value
    ) async throws(Fault) -> Value {
        // A server without a cluster always leads.
        guard threads.link != nil else { return try await changes.run(job) }
        let log = metadata.log.partition
        while true {
            do throws(Fault) {
                try await log.waitForLeadership()
            } catch  where error.code == .notLeader {
                throw Self.noController
            }
            let value = try await changes.run { () throws(Fault) -> Value? in
                // The leader may have been lost while the job was queued.
                log.isSettled ? try job() : nil
            }
            if let value { return value }
        }
    }

    static let noController = Fault(
        .notLeader, "the cluster has no controller at the moment")

    /// Has a change committed and carried out here.
    ///
    /// Blocks; on the change thread only, as all that follows up to ``catchUp()``.
    ///
    /// - Throws: The reason why the change was refused, or why its outcome is unknown.
    @discardableResult
    func change(_ event: ClusterEvent) throws(Fault) -> ClusterOutcome {
        let request = Self.newRequest()
        let deadline = threads.clock.monotonic() + Self.patience
        while true {
            do throws(Fault) {
                let outcome = try commit(event, request)
                if case .refused(let fault) = outcome { throw fault }
                return outcome
            } catch  where error.isPassing && threads.clock.monotonic() < deadline {
                // Closing the broker waits for the change thread.
                if isClosed { throw Self.stopping }
                // The request's id keeps a repetition from being carried out twice.
                threads.clock.pause(20_000)
            }
        }
    }

    static func newRequest() -> ClusterEvent.RequestID {
        var random = SystemRandomNumberGenerator()
        return ClusterEvent.RequestID(
            rawValue: UInt128(random.next()) << 64 | UInt128(random.next()))
    }

    /// Has changes committed that nobody waits for, and carried out here.
    ///
    /// - Throws: If the cluster has no controller at the moment. A change that was refused does not
    ///   throw.
    func commit(_ events: [ClusterEvent]) throws(Fault) {
        guard !events.isEmpty else { return }
        guard metadata.log.partition.isLeading else {
            for event in events { _ = try commit(event, Self.newRequest()) }
            return
        }
        _ = try commitHere(events.map { ($0, Self.newRequest()) })
    }

    private func commit(
        _ event: ClusterEvent, _ request: ClusterEvent.RequestID
    ) throws(Fault) -> ClusterOutcome {
        if let loss = threads.loss { throw loss }
        guard let link = threads.link, !metadata.log.partition.isLeading else {
            try noteRecording(of: event)
            return try commitHere([(event, request)]).outcomes[0]
        }
        guard let leader = threads.cluster.leader(of: .metadata)?.server, leader != serverNumber
        else { throw Self.noController }
        try noteRecording(of: event)
        let payload = request.bytes + event.encoded
        let answers = BlockingQueue<Result<ClusterOutcome, Fault>>()
        // Unstructured: the change thread waits for it.
        let call = Task {
            do throws(Fault) {
                let answer = try await link.call(
                    leader, kind: ClusterCall.change.rawValue, payload: payload,
                    timeout: .seconds(5))
                guard answer.count > 8, let outcome = ClusterOutcome(Array(answer[8...])) else {
                    throw Fault(
                        .unexpectedAnswer, "server \(leader) answered with something unknown")
                }
                try await followChanges(
                    before: Offset(answer.withUnsafeBytes { $0.bigEndian(at: 0) }),
                    atMost: .milliseconds(Self.patience))
                answers.push(.success(outcome))
            } catch {
                answers.push(.failure(error))
            }
        }
        defer { call.cancel() }
        while !isClosed, threads.cluster.leader(of: .metadata)?.server == leader {
            if let answer = answers.takeAll(waiting: Self.leaderCheckPause).first {
                return try answer.get()
            }
        }
        // The next leader gives the answer, even if this one has committed the change.
        throw Self.noController
    }

    /// Writes down that the cluster may record this server's start from now on.
    private func noteRecording(of event: ClusterEvent) throws(Fault) {
        guard threads.link != nil, case .server(.start(serverNumber, _)) = event else { return }
        try control.wait { () throws(Fault) in try self.openStore.beginRecording() }
    }

    /// Milliseconds after which a waiting change looks whether its leader still leads.
    private static let leaderCheckPause = 20

    /// Commits changes as the metadata log's leader, and has them carried out here.
    ///
    /// - Parameter term: The term in which this server must still lead; `nil` for any.
    /// - Returns: The outcome of each change, and the offset after them.
    func commitHere(
        _ changes: [(event: ClusterEvent, request: ClusterEvent.RequestID)],
        inTerm term: Term? = nil
    ) throws(Fault) -> (outcomes: [ClusterOutcome], end: Offset) {
        if let loss = threads.loss { throw loss }
        var builder = BatchBuilder()
        let now = threads.clock.now
        // Servers that were given up are removed before anything else changes.
        for event in threads.cluster.current.partings(from: threads.lost.all) {
            builder.append(key: nil, value: event.encoded, timestamp: now)
        }
        for (event, request) in changes {
            try checkTakeover(event)
            builder.append(key: request.bytes, value: event.encoded, timestamp: now)
        }
        try appendChanges(builder.finish(), inTerm: term)
        let requests = changes.map(\.request)
        return try control.wait { () throws(Fault) in
            try self.followCommitted()
            let outcomes = requests.compactMap(self.metadata.log.state.outcome)
            guard outcomes.count == requests.count else {
                throw Fault(.notLeader, "the outcome of a change is not known yet")
            }
            return (outcomes, self.metadata.log.next)
        }
    }

    /// Appends records to the metadata log as its leader, and returns once they are committed.
    func appendChanges(_ batch: BatchBuffer, inTerm term: Term? = nil) throws(Fault) {
        let answers = BlockingQueue<Result<Appended, Fault>>()
        metadata.log.partition.append(batch, inTerm: term) { answers.push($0) }
        _ = try answers.takeOne()?.get()
    }

    /// Has everything carried out that was committed until now.
    func catchUp() throws(Fault) {
        try control.wait { () throws(Fault) in try self.followCommitted() }
    }

    // MARK: Following, on the control thread

    /// Carries out everything that was committed since the last time.
    func followCommitted() throws(Fault) {
        for applied in try metadata.log.applyCommitted() { follow(applied) }
        followDefaults()
        publishRules()
    }

    /// Applies the topic defaults to all topics, if they have changed.
    func followDefaults() {
        let (cluster, defaults) = (metadata.log.state, topicDefaults)
        guard defaults != metadata.topicDefaults else { return }
        metadata.topicDefaults = defaults
        for entry in catalog.withLock({ $0.all }) {
            publish(entry.topic, entry.partitions, in: cluster)
        }
        let ignored = TopicDefaults.differences(
            of: settings.configuredDefaults.entries, from: cluster)
        guard !ignored.isEmpty else { return }
        logger.warning(
            "topics.default.* differs from the cluster's topic defaults, which apply instead",
            metadata: ["ignored": "\(ignored.text)"])
    }

    /// Carries out committed changes as they come, for the life of the broker.
    func watchChanges() {
        control.submit { [weak self] in self?.followAndWatch() }
    }

    /// Carries out what was committed, and watches for more.
    ///
    /// After an error, such as a lack of disk space, which passes, ``tendCluster(_:)`` tries again.
    func followAndWatch() {
        do throws(Fault) {
            try followCommitted()
            let watch = RecordsWatch { [weak self] in self?.watchChanges() }
            if try !metadata.log.partition.watch(watch, beyond: metadata.log.next) {
                watchChanges()
            }
            if metadata.isUnwatched { logger.notice("following the cluster's changes again") }
            metadata.isUnwatched = false
        } catch  where error.code == .shuttingDown {
            // The broker is closing.
        } catch {
            if !metadata.isUnwatched {
                logger.error(
                    "changes of the cluster cannot be read; trying again each second",
                    metadata: ["error": "\(error)"])
            }
            metadata.isUnwatched = true
        }
    }

    /// Makes this server follow an applied change.
    private func follow(_ applied: MetadataLog.Applied) {
        let cluster = metadata.log.state
        threads.cluster.set(cluster)
        guard !applied.outcome.isRefused else { return }
        switch applied.event {
        // It changes neither servers nor topics.
        case .server(.filesAreGone), .access: return
        case .server(.remove):
            metadata.partingTime = threads.clock.monotonic() + Self.partingPause
            tendCluster()
        case .server, .state:
            followServers(cluster)
            tendCluster()
        default: break
        }
        var topics = applied.event.topics
        let isSnapshot = if case .state = applied.event { true } else { false }
        if isSnapshot || applied.event.movesServers {
            let (known, present) = (catalog.withLock { $0.ids }, cluster.topics.map(\.id))
            if isSnapshot { removeFolders(ofDeletedIn: cluster, except: known) }
            // Those that were deleted, first: a new topic may have the name of one.
            topics = known.subtracting(present) + present
        }
        for id in topics {
            if let topic = cluster.topics.first(where: { $0.id == id }) {
                let entry = catalog.withLock { $0[id] }
                publish(topic, partitions(of: topic, after: entry), in: cluster)
            } else if let entry = catalog.withLock({ $0[id] }) {
                catalog.withLock { $0.remove(entry.topic, in: cluster) }
                release(entry)
            }
        }
    }

    /// Ends the partitions of a deleted topic and removes their files.
    private func release(_ entry: Catalog.Entry) {
        groups.topicDeleted(entry.topic.id.number)
        let fault = Fault(.topicNotFound, "the topic \(entry.topic.name) was deleted")
        threads.queue.push(
            .run { thread in
                thread.betweenRounds { thread in
                    for partition in entry.partitions {
                        thread.release(partition, because: fault)
                        thread.threads.cluster.forget(partition.group)
                        let folder = self.folder(of: entry.topic, partition.number)
                        self.threads.syncers.submit { self.remove(folder) }
                    }
                }
            })
    }
}

extension Fault {
    /// Whether a change may succeed a moment later.
    fileprivate var isPassing: Bool {
        switch code {
        case .notLeader, .unreachable, .deadlineExceeded: true
        default: false
        }
    }
}
