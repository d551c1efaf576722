// SPDX-License-Identifier: Apache-2.0

package import CommitLog
internal import Disk
package import Faults
package import HostCore
package import Meters
internal import Replication
internal import Synchronization
package import Threading
package import Traces

/// The pools, the free space and the clock that all partitions of a disk share.
///
/// Any thread may call.
package final class DiskContext: Sendable {
    package let directory: DataDirectory
    /// The threads of the server that can block, on this disk or on each other.
    package let threads = WatchedThreads()
    /// The threads for blocking reads.
    package let readers: JobPool
    /// The threads that sync files.
    package let syncers: JobPool
    /// The threads that sync the journal of votes and the metadata log of a cluster member.
    private let urgentSyncers: JobPool
    /// The threads for detached rounds, from the first such round on.
    private let slowDiskSyncers = Mutex<JobPool?>(nil)
    /// The threads that open logs; on the sync threads, a new topic would hold up all producers.
    let openers: JobPool
    /// The threads of background work, which pause between their steps.
    let background: BackgroundPools
    package let pacer: DiskPacer
    /// `nil` for a server without a bucket.
    package let remote: RemoteStorage?
    package let clock: ClusterClock
    package let meters: ServerMeters
    package let traces: SpanRecorder
    package let decompression: DecompressionQueue
    /// The queue for lookups that wait for the bucket in their turn; `nil` without a bucket.
    let remoteDecompression: DecompressionQueue?
    let queues: QueueLimits
    let earlyBatches = Mutex(EarlyBatches())
    let verifiesReads: Bool
    /// Whether the data directory is still in place.
    let isInPlace: @Sendable () -> Bool
    /// Takes the events of the disk and of all partitions, on any thread.
    let observe: @Sendable (StorageEvent) -> Void
    private let refusals = Mutex(Refusals())
    /// Whether ``refusals`` has any, so that appends otherwise need not take its lock.
    private let hasRefusals = Atomic(false)
    private let stats = Mutex(WALStats())
    private let hasRetired = Atomic(false)
    private let hasLostDirectory = Atomic(false)
    private let hasLostJournal = Atomic(false)
    private let sharedState = SharedDiskState()
    /// Locked during I/O, so only by threads that may block.
    private let guardian: Mutex<DiskGuardian>

    static let readerCount = 4
    /// The sync threads of a server with one shard; each further shard adds half as many.
    static let syncerCount = 8
    /// The further sync threads of a slow disk.
    ///
    /// A checkpoint takes up to eight syncs in a row. With many of them due, the first appends to a
    /// new segment would wait far longer for a sync thread than for the disk.
    private static let slowDiskSyncerCount = 32

    init(
        _ directory: DataDirectory, settings: StorageSettings, clock: BrokerClock,
        meters: ServerMeters = ServerMeters(), traces: SpanRecorder = SpanRecorder(),
        remote: RemoteStorage.Access? = nil,
        isInPlace: @escaping @Sendable () -> Bool = { true },
        onClockStep: @escaping @Sendable () -> Void = {},
        observe: @escaping @Sendable (StorageEvent) -> Void = { _ in }
    ) {
        self.directory = directory
        self.clock = ClusterClock(clock, onStep: onClockStep)
        self.meters = meters
        self.traces = traces
        self.isInPlace = isInPlace
        self.observe = observe
        readers = JobPool(threadCount: Self.readerCount) { [threads] in
            threads.addCurrent(as: .pooled("reader"))
        }
        syncers = JobPool(threadCount: Self.syncerCount * (settings.shardCount + 1) / 2) {
            [threads] in threads.addCurrent(as: .pooled("sync"))
        }
        // Each shard can hold a thread while it waits for the shared journal, so the metadata log
        // needs one more.
        urgentSyncers = JobPool(threadCount: settings.shardCount + 1) { [threads] in
            threads.addCurrent(as: .pooled("sync"))
        }
        openers = JobPool(threadCount: syncers.threadCount) { [threads] in
            threads.addCurrent(as: .pooled("opener"))
        }
        decompression = DecompressionQueue(settings.memory) { [threads] in
            threads.addCurrent(as: .pooled("decompression"))
        }
        background = BackgroundPools(shardCount: settings.shardCount, watchedIn: threads)
        pacer = DiskPacer(space: sharedState, decompression: decompression, clock: clock)
        remoteDecompression = remote.map { _ in DecompressionQueue(settings.memory) }
        self.remote = remote.map { RemoteStorage($0, clock: clock) }
        queues = QueueLimits(settings)
        verifiesReads = settings.verifyReads
        guardian = Mutex(
            DiskGuardian(
                fileSystem: directory.fileSystem, directory: directory.path, settings: settings,
                state: sharedState))
    }

    /// Finishes the jobs that are queued and ends the pools' threads.
    func close() {
        remote?.access.close()
        remoteDecompression?.close()
        remote?.join()
        background.close()
        decompression.close()
        readers.close()
        openers.close()
        syncers.close()
        urgentSyncers.close()
        slowDiskSyncers.withLock { $0 }?.close()
    }

    /// The threads that run a sync round.
    func syncers(for round: SyncRound) -> JobPool {
        guard round.isDetached else { return round.isUrgent ? urgentSyncers : syncers }
        return slowDiskSyncers.withLock { started in
            let pool =
                started
                ?? JobPool(threadCount: Self.slowDiskSyncerCount) { [threads] in
                    threads.addCurrent(as: .pooled("sync"))
                }
            started = pool
            return pool
        }
    }

    /// The state of the write-ahead log, at most a second ago.
    package internal(set) var walStats: WALStats {
        get { stats.withLock { $0 } }
        set { stats.withLock { $0 = newValue } }
    }

    /// Reports the failure of the journal once, although each shard meets it.
    func noteJournalFailure(_ error: FileError) {
        if !hasLostJournal.exchange(true, ordering: .relaxed) { observe(.journalFailed(error)) }
    }

    // MARK: Free space

    /// Whether the disk has room.
    package var state: DiskState { sharedState.value }

    /// Measures the free space, and refuses or accepts appends accordingly; blocks.
    func checkSpace() { guardian.withLock { $0.check(disk: self) } }

    /// Refuses appends after a write or sync that failed for lack of space; blocks.
    func noteFull() { guardian.withLock { $0.noteDiskFull(disk: self) } }

    // MARK: Refusals

    private struct Refusals {
        /// `nil` unless the disk is full.
        var budget: ReserveBudget?
        var lost: Fault?
    }

    /// The fault for ordinary appends, if they are refused.
    package var refusal: Fault? { refusals.withLock { $0.lost ?? $0.budget?.refusal } }

    /// Admits a batch of `size` bytes, or returns the fault that refuses it.
    func takeSpace(_ size: Int, for claim: ReserveClaim) -> Fault? {
        guard hasRefusals.load(ordering: .acquiring) else { return nil }
        return refusals.withLock { refusals in
            if let lost = refusals.lost { return lost }
            return refusals.budget?.take(size, for: claim)
        }
    }

    /// The fault for all calls until a restart, if the data directory was lost.
    package var loss: Fault? { refusals.withLock { $0.lost } }

    /// Limits appends while the disk is full; `nil` accepts all of them again.
    func setBudget(_ budget: ReserveBudget?) { changeRefusals { $0.budget = budget } }

    private func changeRefusals(_ change: (inout Refusals) -> Void) {
        refusals.withLock { refusals in
            change(&refusals)
            hasRefusals.store(refusals.lost != nil || refusals.budget != nil, ordering: .releasing)
        }
    }

    /// Whether the cluster has told this server to stop: it sends and acknowledges nothing any more.
    package var isRetired: Bool { hasRetired.load(ordering: .sequentiallyConsistent) }

    /// Refuses everything until a restart, and acknowledges nothing that is under way.
    func retire(because fault: Fault) {
        hasRetired.store(true, ordering: .sequentiallyConsistent)
        changeRefusals { $0.lost = fault }
    }

    /// Whether another directory was found in this one's place.
    var isLost: Bool { hasLostDirectory.load(ordering: .sequentiallyConsistent) }

    /// Refuses everything until a restart, because another directory has taken this one's place.
    ///
    /// - Returns: The fault for all calls.
    func loseDirectory() -> Fault {
        let fault = Fault(
            .storageFailed,
            "\(directory.path) is no longer the directory that the server has opened: it was "
                + "removed, or another volume was mounted over it",
            hint: "Restore the directory to its location, then restart the server.")
        changeRefusals { $0.lost = fault }
        guard !hasLostDirectory.exchange(true, ordering: .sequentiallyConsistent) else {
            return fault
        }
        guardian.withLock { $0.abandon() }
        observe(.directoryLost(path: directory.path, fault))
        return fault
    }
}
