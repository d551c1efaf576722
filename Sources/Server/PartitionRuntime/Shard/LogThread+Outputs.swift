// SPDX-License-Identifier: Apache-2.0

internal import CommitLog
internal import Disk
internal import HostCore
internal import RaftCore
internal import Replication
internal import Threading

// Performs the outputs of the node.
extension LogThread {
    /// Ends a turn of the node and performs its outputs.
    mutating func endTurn() {
        let outputs = loop.endTurn()
        if let failure = node.journalFailure { disk.noteJournalFailure(failure) }
        performOutputs()
        wal.startWork()
        // The control plane knows a leader before the callers that wait for one are woken.
        report(host.takeReports())
        // A fetch that is woken last finds the records of all partitions, and needs one response.
        var readers: [ChangeQueue.Callback] = []
        for output in outputs { perform(output, &readers) }
        for wake in readers { wake() }
    }

    /// Passes reports to the control plane.
    func report(_ reports: [ReplicaReport]) {
        guard !reports.isEmpty else { return }
        // Callers that wait for a leader look it up, with its term, as soon as there is one.
        for case .leader(let group, .some, let term) in reports {
            log(of: group)?.partition.setTerm(term)
        }
        shard.hooks.report(reports)
    }

    private mutating func perform(
        _ output: ReplicaNode.Output, _ readers: inout [ChangeQueue.Callback]
    ) {
        switch output {
        case .send(let message):
            guard !disk.isRetired else { return }
            node.noteWaiting(shard.hooks.send(message), for: message.to)
        case .sync(let round):
            beginWatch(of: round)
            SyncWork(round).run(
                on: disk.syncers(for: round), fileSystem: disk.directory.fileSystem,
                directory: disk.directory.path, thenTelling: shard.queue)
        case .read(let read) where read.isCopy:
            disk.background.copiers.submit { [pacer = disk.pacer, queue = shard.queue] in
                let entries = pacer.step(read.limited(to: pacer.stepSize).run)
                queue.push(.read(read, entries))
            }
        case .read(let read):
            let queue = shard.queue
            disk.readers.submit { queue.push(.read(read, read.run())) }
        case .remove, .expired, .journalFailed: break
        case .changed(let replica):
            guard let log = replica.partitionReplica else { return }
            log.publish(wakingLater: &readers)
            log.answerDeletions()
            observeFailure(of: log)
            if log.isHeldBack { log.partition.announce() }
        case .answered(let replica, let count, let areCommitted):
            replica.partitionReplica?.answer(count, areCommitted: areCommitted && !disk.isRetired)
        case .event(let replica, let event):
            if let log = replica.partitionReplica { note(event, of: log) }
        }
    }

    private func note(_ event: ReplicaEvent, of log: PartitionReplica) {
        switch event {
        case .roleChanged(let report): log.note(report)
        case .readReady(let read, _):
            for callback in log.confirmations.end(read) { callback(.success(())) }
        case .readFailed(let read):
            for callback in log.confirmations.end(read) { callback(.failure(log.notLeader)) }
        case .diskFull:
            disk.noteFull()
            if log.isHeldBack, let refusal = disk.refusal { log.refuseWaiting(refusal) }
        case .housekeepingFailed(let error):
            disk.observe(.housekeepingFailed(log.partition, error))
        case .observed(.steppedDown) where log.replica.raft.hasGivenWay:
            disk.observe(.gaveWay(log.partition))
        case .observed(let observation): disk.observe(.replica(log.partition, observation))
        case .membersChanged: log.partition.setSole(log.isSole)
        case .committed, .changeEnded, .transferEnded, .failed, .unreadable, .repaired,
            .unrepairable:
            break
        }
    }

    private func observeFailure(of log: PartitionReplica) {
        guard let failure = log.takeFailure() else { return }
        // The disk is sound after a missed purge or a conflict, and the repair reports the reason.
        guard !log.replica.hasMissedPurge, !log.replica.hasConflict else { return }
        if failure.reason == .noSpace { disk.noteFull() }
        if failure.isPassing {
            disk.observe(.resourcesLacking(log.partition, failure))
        } else {
            disk.observe(.storageFailed(log.partition, failure))
        }
    }
}
