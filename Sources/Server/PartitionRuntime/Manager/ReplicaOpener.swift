// SPDX-License-Identifier: Apache-2.0

internal import ClusterCore
internal import Disk
internal import Faults
internal import HostCore
internal import Replication
internal import Synchronization
internal import Threading

/// Opens replicas on the calling thread and the opener threads, and hands them to their shards.
struct ReplicaOpener: Sendable {
    /// A partition whose log is to be opened.
    typealias Opening = (partition: Partition, spec: ReplicaSpec)

    let disk: DiskContext

    /// Opens logs in parallel, so that their syncs overlap.
    ///
    /// Calls to a partition whose log cannot be opened fail with the reason.
    ///
    /// - Parameter areNew: Whether to make the folders first, with one sync.
    func open(_ openings: [Opening], areNew: Bool) {
        var free: [Opening] = []
        for (partition, spec) in openings {
            if partition.shard.awaitRelease(of: spec.group) {
                free.append((partition, spec))
            } else {
                // The caller may be the one to end the shard's hold, so it must not wait.
                openLater((partition, spec), after: nil)
            }
        }
        for (opening, result) in zip(free, openLogs(free, areNew: areNew)) {
            switch areNew ? result : openInReserve(opening, after: result) {
            case .success(let handover): opening.partition.shard.adopt(handover)
            case .failure(let fault): openLater(opening, after: fault)
            }
        }
    }

    /// Opens the log of one partition, or throws.
    func open(_ partition: Partition, by spec: ReplicaSpec) throws(Fault) {
        guard partition.shard.awaitRelease(of: spec.group) else {
            throw Fault(.overloaded, "the previous log of \(partition.name) is still open")
        }
        let handover = try disk.directory.startReserve.makingRoom { () throws(Fault) in
            try openLog((partition, spec)).get()
        }
        partition.shard.adopt(handover)
    }

    /// Opens a log again if its recovery has lacked space, as for a copy of its last segment.
    private func openInReserve(
        _ opening: Opening, after result: Result<LogThread.Handover, Fault>
    ) -> Result<LogThread.Handover, Fault> {
        guard case .failure(let fault) = result, fault.isOutOfSpace else { return result }
        // The guardian must know that it has to write the reserves again.
        disk.noteFull()
        let reserve = disk.directory.startReserve
        return Result { () throws(Fault) in
            try reserve.makingRoom(keeping: StartReserve.essentialSize) { () throws(Fault) in
                try openLog(opening).get()
            }
        }
    }

    private func openLogs(_ openings: [Opening], areNew: Bool) -> [Result<
        LogThread.Handover, Fault
    >] {
        do throws(FileError) {
            if areNew, !openings.isEmpty {
                try disk.directory.createFolders(openings.compactMap(\.spec.folder))
            }
        } catch {
            return openings.map { _ in .failure(Fault(error)) }
        }
        let progress = Mutex(OpeningProgress(of: openings.count, at: disk.clock.monotonic()))
        return disk.openers.map(openings.count) { number in
            let result = openLog(openings[number])
            let now = disk.clock.monotonic()
            if let report = progress.withLock({ $0.countLog(at: now) }) { disk.observe(report) }
            return result
        }
    }

    private func openLog(_ opening: Opening) -> Result<LogThread.Handover, Fault> {
        let record = opening.partition.shard.record(of: opening.spec.group)
        return LogThread.Handover.open(opening.partition, by: opening.spec, record: record)
    }

    /// Leaves a log to its shard; calls fail with the fault until it is opened.
    private func openLater(_ opening: Opening, after fault: Fault?) {
        let refusal = fault ?? Fault(.notLeader, "\(opening.partition.name) is not open yet")
        if let fault { disk.observe(.openingFailed(opening.partition, fault)) }
        opening.partition.withdraw(refusal, state: .failed)
        opening.partition.shard.submit(
            .order(.reopen(opening.partition, opening.spec, after: fault)))
    }
}
