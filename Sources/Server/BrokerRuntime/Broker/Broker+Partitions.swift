// SPDX-License-Identifier: Apache-2.0

internal import ClusterCore
internal import CommitLog
internal import Disk
internal import Faults
internal import Logging
internal import RaftCore
internal import Records
internal import Replication
internal import Synchronization

// Opens the logs of partitions with a replica on this server.
extension Broker {
    /// Opens the logs of all topics and removes the leftovers of deleted ones.
    func openPartitions(_ state: ClusterState) throws(Fault) {
        let folders = try directory.partitions()
        for stray in folders.strays {
            logger.warning("a stray file in the data directory", metadata: ["name": "\(stray)"])
        }
        let topics = Dictionary(uniqueKeysWithValues: state.topics.map { ($0.id, $0) })
        for folder in folders.known { tidy(folder, topics[folder.topic], state) }
        // Open all logs together, so that their syncs overlap.
        let places = state.topics.flatMap { topic in
            (0..<topic.partitionCount).filter { isHere(topic, $0) }.map { (topic, $0) }
        }
        var results = openLogs(places)[...]
        for topic in state.topics {
            let partitions = (0..<topic.partitionCount).map { number in
                setGoal(of: topic, number)
                return isHere(topic, number)
                    ? adopt(results.removeFirst(), topic, number) : elsewhere(topic, number)
            }
            publish(topic, partitions, in: state)
        }
    }

    /// Removes the folders of deleted topics that this server has not known since it started.
    ///
    /// It had stopped before it knew that their creation was committed, and a snapshot does not tell
    /// of them as topics.
    func removeFolders(ofDeletedIn state: ClusterState, except known: Set<TopicID>) {
        do throws(Fault) {
            for folder in try directory.partitions().known
            where state.isDeleted(folder.topic) && !known.contains(folder.topic) {
                remove(folder)
            }
        } catch {
            logger.warning(
                "cannot list the replicas; the next start removes those of deleted topics",
                metadata: ["error": "\(error)"])
        }
    }

    /// Removes the files of a replica that does not belong here any more.
    private func tidy(
        _ folder: ReplicaFolder, _ topic: ClusterState.Topic?, _ state: ClusterState
    ) {
        guard let topic else {
            if state.isDeleted(folder.topic) { return remove(folder) }
            return logger.warning(
                "a partition of no topic is left alone",
                metadata: ["folder": "\(directory.path(of: folder))"])
        }
        // Without its cluster, a server does not know its own number.
        guard threads.link != nil, topic.placements.indices.contains(folder.partition),
            // The state on this server may be older than the folder.
            folder.assignment <= topic.placements[folder.partition].assignment,
            replicaHere(topic, folder.partition)?.assignment != folder.assignment
        else { return }
        remove(folder)
    }

    /// Whether a partition has a replica on this server.
    private func isHere(_ topic: ClusterState.Topic, _ number: Int) -> Bool {
        replicaHere(topic, number) != nil
    }

    /// Returns the partitions of a topic after a change: opens the replicas that are new here, and
    /// releases those that have left.
    func partitions(
        of topic: ClusterState.Topic, after entry: Catalog.Entry?
    ) -> [Partition] {
        let present = (0..<topic.partitionCount).map { number -> Partition? in
            setGoal(of: topic, number)
            guard let entry, entry.partitions.indices.contains(number) else { return nil }
            let before = replicaHere(entry.topic, number)
            if before?.assignment == replicaHere(topic, number)?.assignment {
                return entry.partitions[number]
            }
            if let before { release(entry.partitions[number], before, of: topic.id) }
            return nil
        }
        let new = present.indices.filter { present[$0] == nil && isHere(topic, $0) }
        var failure: Fault?
        do throws(FileError) {
            if !new.isEmpty { try directory.make(new.map { folder(of: topic, $0) }) }
        } catch {
            failure = Fault(error)
        }
        let results =
            failure.map { fault in new.map { _ in .failure(fault) } }
            ?? openLogs(new.map { (topic, $0) })
        var opened: [Int: Partition] = [:]
        for (number, result) in zip(new, results) { opened[number] = adopt(result, topic, number) }
        return present.indices.map { number in
            opened[number] ?? present[number] ?? elsewhere(topic, number)
        }
    }

    /// Hands an opened log to the log thread, or notes why it could not be opened.
    private func adopt(
        _ result: Result<Opened, Fault>, _ topic: ClusterState.Topic, _ number: Int
    ) -> Partition {
        switch result {
        case .success(let log):
            threads.adopt(log.handover)
            return log.partition
        case .failure(let fault): return unavailable(topic, number, fault)
        }
    }

    /// Makes a partition whose replicas are on other servers; calls to it fail with that.
    private func elsewhere(_ topic: ClusterState.Topic, _ number: Int) -> Partition {
        let partition = makePartition(topic, number, isHere: false)
        partition.withdraw(
            Fault(.notLeader, "\(partition.name) is on other servers"), state: .elsewhere)
        return partition
    }

    /// An opened replica on its way to the log thread.
    private struct Opened {
        let partition: Partition
        let handover: LogThread.Handover
    }

    /// Opens logs in parallel, so that their syncs overlap.
    private func openLogs(
        _ places: [(topic: ClusterState.Topic, number: Int)]
    ) -> [Result<Opened, Fault>] {
        threads.syncers.map(places.count) { place in
            do throws(Fault) {
                return .success(try self.openLog(of: places[place].topic, places[place].number))
            } catch {
                return .failure(error)
            }
        }
    }

    private func openLog(
        of topic: ClusterState.Topic, _ number: Int
    ) throws(Fault) -> Opened {
        let partition = makePartition(topic, number)
        return Opened(partition: partition, handover: try openLog(of: partition, topic))
    }

    /// Opens the log of a partition; `isSucceeding` marks a reopening while the server runs.
    private func openLog(
        of partition: Partition, _ topic: ClusterState.Topic, isSucceeding: Bool = false,
        record: HardStateRecord? = nil
    ) throws(Fault) -> LogThread.Handover {
        let settings = effectiveSettings(of: topic)
        let number = partition.number
        let place = try place(of: topic, number)
        let folder = folder(of: topic, number)
        try make(folder, of: partition, at: place)
        var random = SystemRandomNumberGenerator()
        do throws(LogError) {
            let replica = try threads.openReplica(
                of: partition, at: place, directory: directory.path(of: folder),
                logGroup: topic.id.groupHash(partition: number), on: directory.fileSystem,
                settings: settings.logSettings, syncing: SyncPolicy(settings.durability),
                seed: random.next(), record: record)
            report(replica.log.recovery, of: partition)
            return LogThread.Handover(
                log: PartitionReplica(
                    partition: partition, replica: replica,
                    reopening: reopening(of: partition, topic), isSucceeding: isSucceeding,
                    syncingAlone: SyncPolicy(settings.durability)))
        } catch {
            throw Fault(error, of: partition.name)
        }
    }

    /// Creates a replica's folder if the server was stopped, or had no room, before it could.
    ///
    /// A replica that has voted had a folder: its loss is the loss of records.
    private func make(
        _ folder: ReplicaFolder, of partition: Partition, at place: ReplicaPlace?
    ) throws(Fault) {
        if let record = threads.records[partition.group] {
            // The record of an earlier replica here says nothing about a later one.
            guard folder.assignment > 1, record.life != place?.id.life else { return }
        }
        do throws(FileError) {
            guard try directory.fileSystem.status(of: directory.path(of: folder)) == nil else {
                return
            }
            try directory.make([folder])
        } catch {
            throw Fault(error)
        }
    }

    /// Returns how to reopen a partition's log, with the topic's settings at that time.
    private func reopening(of partition: Partition, _ topic: ClusterState.Topic) -> Reopening {
        Reopening(
            open: { [weak self] record throws(Fault) in
                guard let self else { throw Broker.stopping }
                return try self.openLog(
                    of: partition, self.catalog.withLock { $0[topic.id] }?.topic ?? topic,
                    isSucceeding: true, record: record)
            },
            settings: { [weak self] in
                guard let self, let topic = self.catalog.withLock({ $0[topic.id] })?.topic else {
                    return nil
                }
                let settings = self.effectiveSettings(of: topic)
                return (settings.logSettings, settings.durability)
            })
    }

    private func makePartition(
        _ topic: ClusterState.Topic, _ number: Int, isHere: Bool = true
    ) -> Partition {
        let settings = effectiveSettings(of: topic)
        let partition = Partition(
            topic: topic.name, number: number,
            group: GroupID(topic: topic.id, partition: number), isHere: isHere, threads: threads,
            batchSizeMax: settings.messageBytesMax,
            onLeadership: topic.id == GroupCoordinator.topicID ? groups.lead : nil,
            onDamagedIndex: { partition, segment in
                partition.threads.queue.push(
                    .run { $0.rebuildIndex(of: partition, segment: segment) })
            })
        partition.apply(settings)
        let arrivals = savedArrivals.withLock { $0.removeValue(forKey: partition.group) }
        if let arrivals { partition.arrivals.withLock { $0 = arrivals } }
        return partition
    }

    /// Makes a partition whose log cannot be opened; calls to it fail with the reason.
    private func unavailable(
        _ topic: ClusterState.Topic, _ number: Int, _ fault: Fault
    ) -> Partition {
        let partition = makePartition(topic, number)
        threads.observe(.openingFailed(partition, fault))
        partition.withdraw(fault, state: .failed)
        if fault.code == .diskFull || fault.code == .overloaded {
            let reopening = reopening(of: partition, topic)
            threads.queue.push(.run { $0.openLater(partition, by: reopening) })
        }
        return partition
    }

    private func report(_ recovery: RecoveryReport, of partition: Partition) {
        if recovery.cutBytes > 0 {
            threads.observe(.tornTailCut(partition, bytes: recovery.cutBytes))
        }
        for name in recovery.strayNames { threads.observe(.strayFile(partition, name: name)) }
        if recovery.checkpointWasLost, !recovery.isNew {
            threads.observe(.checkpointLost(partition))
        }
        for damage in recovery.damages { threads.observe(.damaged(partition, damage)) }
    }
}
