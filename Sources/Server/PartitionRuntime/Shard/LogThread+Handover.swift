// SPDX-License-Identifier: Apache-2.0

internal import CommitLog
internal import Faults
internal import HostCore
internal import Replication
internal import Threading

extension LogThread {
    /// Transfers a log between the log thread and the threads that open and close it.
    ///
    /// `@unchecked Sendable`: the sender does not use the log after handing it over.
    struct Handover: @unchecked Sendable {
        let log: PartitionReplica
    }
}

extension LogThread.Handover {
    /// Opens the log of a partition; blocks while it is recovered.
    ///
    /// - Parameter record: The group's latest record in the journal of votes.
    static func open(
        _ partition: Partition, by spec: ReplicaSpec, record: HardStateRecord?
    ) -> Result<Self, Fault> {
        Result { () throws(Fault) in
            var random = SystemRandomNumberGenerator()
            let replica = try spec.open(
                in: partition.disk.directory, record: record, now: partition.disk.clock.now,
                seed: random.next())
            if spec.folder != nil { reportRecovery(of: replica.log, in: partition) }
            return Self(
                log: PartitionReplica(
                    partition: partition, replica: replica, spec: spec,
                    replacesEarlierReplica: false))
        }
    }

    /// Closes a log that the log thread has released, and fails its pending calls.
    func close() {
        do throws(LogError) {
            try log.replica.close()
        } catch {
            log.partition.disk.observe(.closingFailed(log.partition, error))
        }
        log.publish()
        log.abandon(.stopping)
    }

    /// Logs what the recovery of a partition's log has found.
    static func reportRecovery(of log: Log, in partition: Partition) {
        let (recovery, disk) = (log.recovery, partition.disk)
        if log.mayHaveOlderStores { disk.observe(.cleaningStateLost(partition)) }
        if recovery.cutBytes > 0 {
            disk.observe(.tornTailCut(partition, bytes: recovery.cutBytes))
        }
        for name in recovery.strayNames { disk.observe(.strayFile(partition, name: name)) }
        if recovery.checkpointWasLost, !recovery.isNew {
            disk.observe(.checkpointLost(partition))
        }
        for damage in recovery.damages { disk.observe(.damaged(partition, damage)) }
    }
}
