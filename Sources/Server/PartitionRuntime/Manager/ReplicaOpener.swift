// SPDX-License-Identifier: Apache-2.0

internal import ClusterCore
internal import Disk
internal import Faults
internal import HostCore
internal import Replication
internal import Threading

/// Opens replicas on the calling thread and the sync threads, and hands them to their shards.
struct ReplicaOpener: Sendable {
    /// A partition whose log is to be opened.
    typealias Place = (partition: Partition, spec: ReplicaSpec)

    let disk: DiskContext

    /// Opens logs in parallel, so that their syncs overlap.
    ///
    /// Calls to a partition whose log cannot be opened fail with the reason.
    ///
    /// - Parameter areNew: Whether to make the folders first, with one sync.
    func open(_ places: [Place], areNew: Bool) {
        var free: [Place] = []
        for (partition, spec) in places {
            if partition.shard.awaitRelease(of: spec.group) {
                free.append((partition, spec))
            } else {
                // The caller may be the one to end the shard's hold, so it must not wait.
                openLater(
                    partition, by: spec, Fault(.notLeader, "\(partition.name) is not open yet"))
            }
        }
        for (place, result) in zip(free, openLogs(free, areNew: areNew)) {
            switch result {
            case .success(let handover): place.partition.shard.adopt(handover)
            case .failure(let fault): fail(place, fault)
            }
        }
    }

    /// Opens the log of one partition, or throws.
    func open(_ partition: Partition, by spec: ReplicaSpec) throws(Fault) {
        guard partition.shard.awaitRelease(of: spec.group) else {
            throw Fault(.overloaded, "the previous log of \(partition.name) is still open")
        }
        partition.shard.adopt(try openLog((partition, spec)).get())
    }

    private func openLogs(_ places: [Place], areNew: Bool) -> [Result<LogThread.Handover, Fault>] {
        do throws(FileError) {
            if areNew, !places.isEmpty { try disk.directory.make(places.compactMap(\.spec.folder)) }
        } catch {
            return places.map { _ in .failure(Fault(error)) }
        }
        return disk.syncers.map(places.count) { openLog(places[$0]) }
    }

    private func openLog(_ place: Place) -> Result<LogThread.Handover, Fault> {
        let record = place.partition.shard.record(of: place.spec.group)
        return LogThread.Handover.open(place.partition, by: place.spec, record: record)
    }

    private func fail(_ place: Place, _ fault: Fault) {
        disk.observe(.openingFailed(place.partition, fault))
        guard !fault.isShortage else { return openLater(place.partition, by: place.spec, fault) }
        place.partition.withdraw(fault, state: .failed)
        place.partition.shard.submit(.order(.awaitRebuild(place.partition, by: place.spec, fault)))
    }

    /// Has the shard open a log when it can; calls fail with a fault until then.
    private func openLater(_ partition: Partition, by spec: ReplicaSpec, _ fault: Fault) {
        partition.withdraw(fault, state: .failed)
        partition.shard.submit(.order(.openLater(partition, by: spec)))
    }
}
