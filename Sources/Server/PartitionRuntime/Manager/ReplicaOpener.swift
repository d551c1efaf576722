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
                openLater((partition, spec), after: nil)
            }
        }
        for (place, result) in zip(free, openLogs(free, areNew: areNew)) {
            switch result {
            case .success(let handover): place.partition.shard.adopt(handover)
            case .failure(let fault): openLater(place, after: fault)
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

    /// Leaves a log to its shard; calls fail with the fault until it is opened.
    private func openLater(_ place: Place, after fault: Fault?) {
        let refusal = fault ?? Fault(.notLeader, "\(place.partition.name) is not open yet")
        if let fault { disk.observe(.openingFailed(place.partition, fault)) }
        place.partition.withdraw(refusal, state: .failed)
        place.partition.shard.submit(.order(.reopen(place.partition, place.spec, after: fault)))
    }
}
