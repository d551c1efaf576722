// SPDX-License-Identifier: Apache-2.0

internal import CommitLog
internal import DequeModule
internal import Disk
internal import RaftCore
internal import Replication

// Performs the outputs of the node.
extension LogThread {
    /// Ends a turn of the node and performs its outputs.
    mutating func endTurn() {
        for output in node.endTurn() { perform(output) }
        while node.isSynced, let body = whenSynced.popFirst() { body(&self) }
    }

    private mutating func perform(_ output: ReplicaNode.Output) {
        switch output {
        case .send(let message):
            guard let server = UInt32(exactly: message.to), !threads.lost.contains(server),
                !isRetired, let link = threads.link
            else { return }
            link.send(message)
            node.noteWaiting(link.waitingSize(for: server), for: message.to)
        case .sync(let round):
            beginWatch(of: round)
            SyncWork(round).run(
                on: threads.syncers, fileSystem: guardian.fileSystem,
                directory: guardian.directory, thenTelling: threads.queue)
        case .read(let read):
            let queue = threads.queue
            threads.readers.submit { queue.push(.read(read, read.run())) }
        case .remove(let replica, let removal):
            guard let log = replica.partitionReplica else { return }
            let threads = threads
            let partition = log.partition
            threads.syncers.submit {
                if case .failure(let error) = removal.run() {
                    threads.observe(.segmentsNotRemoved(partition, error))
                }
            }
        case .expired(let records): threads.retention.submit(records, thenTelling: threads.queue)
        case .changed(let replica):
            guard let log = replica.partitionReplica else { return }
            log.publish()
            log.answerDeletions()
            report(log)
            if log.isHeldBack { threads.announce(log.partition) }
        case .answered(let replica, let count, let areCommitted):
            replica.partitionReplica?.answer(count, areCommitted: areCommitted && !isRetired)
        case .event(let replica, let event):
            if let log = replica.partitionReplica { note(event, of: log) }
        case .journalFailed(let error):
            threads.observe(.journalFailed(error))
            for log in logs { log.failJournal(error) }
        }
    }

    private mutating func note(_ event: ReplicaEvent, of log: PartitionReplica) {
        switch event {
        case .roleChanged(let report):
            // Callers that wait for a leader look it up, with its term, as soon as there is one.
            if report.leader != nil { log.partition.setTerm(report.term) }
            noteRole(report, of: log)
            log.note(report)
            if report.role == .follower, report.leader != nil {
                endDeparture(of: log.partition.group)
            }
        case .readReady(let read, _):
            // The callers may read at once.
            log.publish()
            for callback in log.confirmations.end(read) { callback(.success(())) }
        case .readFailed(let read):
            for callback in log.confirmations.end(read) { callback(.failure(log.notLeader)) }
        case .diskFull:
            guardian.noteDiskFull(threads: threads)
            if log.isHeldBack, let refusal = threads.refusal { log.refuseWaiting(refusal) }
        case .housekeepingFailed(let error):
            threads.observe(.housekeepingFailed(log.partition, error))
        case .observed(let observation): threads.observe(.replica(log.partition, observation))
        case .membersChanged:
            log.partition.setSole(log.isSole)
            if log.partition.group == .metadata { noteController(log) }
        case .transferEnded:
            // A replica that has lost the leadership waits for the next leader.
            if log.replica.raft.role == .leader { endDeparture(of: log.partition.group) }
        case .committed, .changeEnded, .failed: break
        }
    }

    private mutating func report(_ log: PartitionReplica) {
        guard let failure = log.takeFailure() else { return }
        if failure.reason == .noSpace { guardian.noteDiskFull(threads: threads) }
        if log.isRevivable {
            threads.observe(.resourcesLacking(log.partition, failure))
        } else {
            threads.observe(.storageFailed(log.partition, failure))
        }
    }
}
