// SPDX-License-Identifier: Apache-2.0

internal import Coordination
internal import Faults
internal import GroupCore
internal import HostCore
internal import PartitionRuntime
internal import Records
internal import Replication
internal import Threading

/// Moves the facts of a standalone server to the topic of groups, once it has founded a cluster.
///
/// ```
/// read groups/ ──▶ append all facts to the topic ──▶ remove groups/ ──▶ serve groups
/// ```
struct GroupMove: Sendable {
    let replicas: ReplicaManager
    let settings: GroupSettings

    /// Moves the facts to partitions that this server leads; may be repeated after a failure.
    ///
    /// Blocks.
    func run(to partitions: [Partition]) throws(Fault) {
        precondition(partitions.count == GroupsTopic.partitionCount, "all partitions are given")
        if let core = try readFolder() {
            var batches = FactDivision(
                of: core, among: partitions.count, at: replicas.disk.clock.now,
                by: GroupsTopic.partition)
            let answers = BlockingQueue<Result<Appended, Fault>>()
            while let (number, batch) = batches.next() {
                partitions[number].append(batch) { answers.push($0) }
                _ = try answers.takeOne()?.get()
            }
        }
        try ConsumerGroupsFolder(in: replicas.disk.directory).remove()
    }

    /// Replays the old log and closes it; `nil` if it was renamed already.
    private func readFolder() throws(Fault) -> JointCore? {
        guard let log = try GroupStorage(replicas: replicas, location: .folder).openExisting()
        else {
            return nil
        }
        defer {
            replicas.perform(.release([log.group], because: .stopping))
            let released = BlockingQueue<Void>()
            replicas.request(.flush) { _ in released.close() }
            _ = released.takeOne()
        }
        var core = JointCore(groups: settings, seed: 0)
        try log.replay(from: .zero) { record throws(Fault) in try core.replay(Fact(record)) }
        return core
    }
}
