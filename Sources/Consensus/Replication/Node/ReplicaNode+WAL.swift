// SPDX-License-Identifier: Apache-2.0

package import CommitLog

/// A node's write-ahead log, with its work in flight.
struct NodeWAL {
    let log: WriteAheadLog
    /// The replica of each attached log.
    var replicas: [ObjectIdentifier: Replica] = [:]
    /// The replicas with a record in the batch in flight.
    var recording: [Replica] = []
    var flushCount = 0
    /// The time of the next attempt to have the journal expect the log.
    var nextAnnouncement = Int64.min
    var work: [WALWork] = []

    var isIdle: Bool { log.isIdle && flushCount == 0 }
}

// Syncs of many logs through the write-ahead log. They run beside the rounds, which sync the journal and
// the logs that need a ticket.
extension ReplicaNode {
    /// The write-ahead log, if the node has one.
    package var writeAheadLog: WriteAheadLog? { wal?.log }

    /// Removes and returns the work that ``endTurn()`` has begun.
    package func takeWALWork() -> [WALWork] {
        guard let work = wal?.work, !work.isEmpty else { return [] }
        wal?.work = []
        return work
    }

    /// The replicas whose entries the batch in flight makes durable.
    package var recordingReplicas: [Replica] { wal?.recording ?? [] }

    func attachToWAL(_ replica: Replica) {
        wal?.log.attach(replica.log)
        wal?.replicas[ObjectIdentifier(replica.log)] = replica
        replica.log.usesRecords = !replica.isRelaxed
    }

    func detachFromWAL(_ replica: Replica) {
        wal?.log.detach(replica.log)
        wal?.replicas[ObjectIdentifier(replica.log)] = nil
        wal?.recording.removeAll { $0 === replica }
    }

    /// Begins the work that is due.
    func beginWALWork() {
        guard let log = wal?.log else { return }
        announce(log)
        let (batch, logs, refused) = log.beginBatch(at: now.milliseconds)
        for replica in replicas(of: refused) { schedule(replica) }
        if let batch {
            let recording = replicas(of: logs)
            for replica in recording { replica.recordEpoch = replica.epoch }
            wal?.recording = recording
            wal?.work.append(.batch(batch))
        }
        while let flushed = log.nextFlush(at: now.milliseconds, running: wal?.flushCount ?? 0) {
            guard let replica = wal?.replicas[ObjectIdentifier(flushed)],
                let ticket = beginSync(of: replica)
            else {
                log.postponeFlush(at: now.milliseconds)
                break
            }
            wal?.flushCount += 1
            wal?.work.append(.flush(replica.group, ticket))
        }
        if let upkeep = log.beginUpkeep(at: now.milliseconds) { wal?.work.append(.upkeep(upkeep)) }
    }

    private func replicas(of logs: [Log]) -> [Replica] {
        logs.compactMap { wal?.replicas[ObjectIdentifier($0)] }
    }

    /// Has the journal say that a manifest must exist, before the first batch.
    private func announce(_ log: WriteAheadLog) {
        guard log.needsAnnouncement else { return }
        log.isAnnounced = commons.journal.with { $0.expectsWAL }
        guard log.isAnnounced || now.milliseconds >= wal?.nextAnnouncement ?? .max else { return }
        wal?.nextAnnouncement = now.milliseconds + 1000
        commons.journal.with { $0.expectWAL(true) }
        scheduler.markDirty(.journal)
    }

    /// Completes work; returns its failure, which concerns no replica, for the owner to report.
    package func end(_ outcome: WALWork.Outcome) -> WALError? {
        guard let log = wal?.log else { preconditionFailure("work without a write-ahead log") }
        switch outcome {
        case .batch(let result):
            log.endBatch(result)
            syncLatency.syncEnded()
            let recorded = recordingReplicas
            wal?.recording = []
            for replica in recorded {
                call(replica) { $0.endRecord(into: &$1) }
                noteProgress(of: replica)
                noteChanged(replica)
                noteWritten(replica)
            }
            if case .failure(let error) = result { return .file(error) }
            return nil
        case .flush(let group, let ticket, let result):
            wal?.flushCount -= 1
            endSync(ticket, of: group, result)
            return nil
        case .upkeep(let outcome): return log.endUpkeep(outcome, at: now.milliseconds)
        }
    }
}
