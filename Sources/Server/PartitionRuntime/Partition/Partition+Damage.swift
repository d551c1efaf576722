// SPDX-License-Identifier: Apache-2.0

internal import ArchiveCore
internal import CommitLog
internal import Disk
internal import Faults
internal import HostCore
internal import Records
internal import Synchronization

/// A run of failed reads of a partition, during which its readers wait for a repair.
struct ReadFailures {
    /// Milliseconds for which readers wait; then they get the error.
    private static let timeout: Int64 = 10_000
    /// Milliseconds without a failure that end a run.
    private static let gapMax: Int64 = 5000
    /// Milliseconds between two requests for a check of one store.
    private static let checkPause: Int64 = 200

    private var run: (first: Int64, last: Int64)?
    private var checked: (path: String, time: Int64)?

    /// Notes a failure; returns whether to have the store checked, and whether the reader should retry.
    mutating func note(in path: String, at now: Int64) -> (checks: Bool, retries: Bool) {
        let first = run.flatMap { now - $0.last < Self.gapMax ? $0.first : nil } ?? now
        run = (first, now)
        let checks = checked.map { $0.path != path || now - $0.time >= Self.checkPause } ?? true
        if checks { checked = (path, now) }
        return (checks, now - first < Self.timeout)
    }

    /// Ends the run: the damage is repaired.
    mutating func end() { run = nil }
}

extension Partition {
    /// The pause of a reader that waits for a repair.
    static let repairPause = Duration.milliseconds(20)

    /// Milliseconds for which a read's finding is reported; the check that it causes takes over.
    static let remoteDamageTime: Int64 = 20_000

    /// The fault for a failed read; one to retry while other replicas may repair the damage.
    func readFault(for error: LogError) -> Fault {
        guard let path = error.path else { return Fault(error, of: name) }
        let now = disk.clock.monotonic()
        let (checks, retries) = published.withLock { published in
            // The archive is a copy too.
            let isInArchive = published.snapshot?.archive?.size ?? 0 > 0
            guard published.hasCopies || isInArchive else { return (false, false) }
            return published.readFailures.note(in: path, at: now)
        }
        if checks { shard.submit(.check(self, store: path)) }
        return retries ? repairFault : Fault(error, of: name)
    }

    /// The fault for a failed read of the log or its archive.
    func readFault(for error: UnifiedLogError) -> Fault {
        if let reason = error.bucketFailure {
            disk.remote?.noteRead(failure: "evicted records \(reason)")
        }
        switch error {
        case .local(let error): return readFault(for: error)
        case .needsBucket, .bucketUnavailable: return Fault(error, of: name)
        case .objectUnreadable(let damage):
            if disk.remote?.isOwn.load(ordering: .relaxed) == true { reportLostObject(damage) }
            return Fault(error, of: name)
        case .objectLost(let damage):
            // The remedy for a lost object deletes records, which another bucket may still have.
            guard disk.remote?.isOwn.load(ordering: .relaxed) == true else {
                let reason = "is not confirmed as this cluster's: \(damage.reason)"
                return Fault(UnifiedLogError.bucketUnavailable(reason: reason), of: name)
            }
            reportLostObject(damage)
            return Fault(error, of: name)
        }
    }

    /// Has the archive checked, unless the same loss was reported recently.
    private func reportLostObject(_ damage: Damage) {
        let now = disk.clock.monotonic()
        let isNew = published.withLock { published in
            let isRecent = now - published.remoteDamageTime < Self.remoteDamageTime / 2
            guard published.remoteDamage != damage || !isRecent else { return false }
            published.remoteDamage = damage
            published.remoteDamageTime = now
            return true
        }
        guard isNew else { return }
        disk.observe(.objectLost(self, damage))
        let offsets = Offset(damage.offsets.lowerBound)..<Offset(damage.offsets.upperBound)
        shard.submit(.checkArchive(SuspectArchive(group, offsets: offsets)))
    }

    /// Clients look up the leader and retry after this code, and show no error.
    var repairFault: Fault { Fault(.notLeader, "\(name) is being repaired from another replica") }

    /// Refuses all calls until the new copy of the replica has caught up.
    func suspendForRebuild() {
        let fault = Fault(.notLeader, "\(name) is being rebuilt from the other replicas")
        withdraw(fault, state: .failed)
        inbox.withLock { $0.refusal = fault }
        published.withLock { ($0.refusal, $0.found) = (fault, []) }
    }

    /// Forgets the damage that was found, which is repaired.
    func noteRepair() {
        published.withLock { published in
            published.found = []
            published.readFailures.end()
        }
    }
}

extension LogError {
    /// The file that a read could not use; `nil` if the error says nothing about a file's content.
    var path: String? {
        switch self {
        case .damaged(let damage): damage.path
        case .file(let error): error.isShortage ? nil : error.path
        default: nil
        }
    }
}
