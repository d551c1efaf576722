// SPDX-License-Identifier: Apache-2.0

internal import CommitLog
internal import Disk
internal import Faults
internal import Meters
public import Records
internal import Replication
internal import Synchronization
internal import Traces

/// The threads and limits that all partitions of a disk share.
///
/// ```
/// callers ──inbox──▶ log thread ──one write a log──▶ page cache
///                        │  ▲
///                  ticket▼  │result      one round at a time over all dirty logs
///                      sync threads ──fdatasync──▶ disk
/// ```
///
/// The log thread keeps writing during a round; the next round syncs those writes. So the disk sets
/// the pace, and each sync covers all appends that came during the one before.
final class StorageThreads: Sendable {
    /// The threads for blocking reads.
    let readers: JobPool
    /// The threads that sync and remove files.
    let syncers: JobPool
    let queue: BlockingQueue<LogThread.Command>
    let clock: BrokerClock
    let meters: ServerMeters
    let traces: SpanRecorder
    let queueBytesMax: Int
    let verifiesReads: Bool
    private let refusals = Mutex(Refusals())
    /// Whether the data directory is still in place.
    let isInPlace: @Sendable () -> Bool
    /// This server's identity among replicas.
    let identity: NodeIdentity
    /// The other servers, and the leaders of groups.
    let cluster: ClusterView
    /// The servers that were given up for good.
    let lost: LostServers
    /// The records of the journal of votes at the node's start, by group.
    let records: [GroupID: HardStateRecord]
    /// The connections to the other servers; `nil` for a server without a cluster.
    let link: (any ClusterLink)?
    /// Takes the events of the disk and of all partitions, on any thread.
    let observe: @Sendable (StorageEvent) -> Void
    /// Keeps the log thread from starting until it is closed; closed already without other servers.
    let hold = BlockingQueue<Never>()
    /// Whether the cluster has told this server to stop: it sends and acknowledges nothing any more.
    let isRetired = Atomic(false)
    /// Holds retention back until the topics' settings are known to be current.
    let retention = RetentionGate()
    /// Looks after the cluster once a second; set by the broker.
    private let caretaker = Mutex<(@Sendable ([SettledGroup]) -> Void)?>(nil)

    static let readerCount = 4
    static let syncerCount = 8

    init(
        settings: BrokerSettings, clock: BrokerClock, identity: NodeIdentity = .alone,
        records: [GroupID: HardStateRecord] = [:], lost: LostServers = LostServers(),
        isInPlace: @escaping @Sendable () -> Bool = { true },
        link: (any ClusterLink)? = nil, meters: ServerMeters = ServerMeters(),
        traces: SpanRecorder = SpanRecorder(),
        observe: @escaping @Sendable (StorageEvent) -> Void = { _ in }
    ) {
        self.identity = identity
        cluster = ClusterView(own: identity.server, now: clock.monotonic)
        self.records = records
        self.lost = lost
        self.link = link
        self.observe = observe
        self.isInPlace = isInPlace
        readers = JobPool(threadCount: Self.readerCount)
        syncers = JobPool(threadCount: Self.syncerCount)
        queue = BlockingQueue()
        self.clock = clock
        self.meters = meters
        self.traces = traces
        queueBytesMax = settings.queueBytesMax
        verifiesReads = settings.verifyReads
        if link == nil { hold.close() }
    }

    /// Sets what is called once a second, with the groups led here whose members have become the
    /// wanted ones.
    func setCaretaker(_ caretaker: @escaping @Sendable ([SettledGroup]) -> Void) {
        self.caretaker.withLock { $0 = caretaker }
    }

    func tend(_ settled: [SettledGroup]) { caretaker.withLock { $0 }?(settled) }

    /// Finishes the jobs that are queued and ends all threads but the log thread.
    func close() {
        readers.close()
        syncers.close()
    }

    private struct Refusals {
        var full: Fault?
        var lost: Fault?
    }

    /// The fault for all appends, if they are refused.
    var refusal: Fault? { refusals.withLock { $0.lost ?? $0.full } }

    /// The fault for all calls until a restart, if the data directory was lost.
    var loss: Fault? { refusals.withLock { $0.lost } }

    /// Refuses appends while the disk is full; `nil` accepts them again.
    func setRefusal(_ fault: Fault?) { refusals.withLock { $0.full = fault } }

    /// Refuses everything until a restart.
    func lose(_ fault: Fault) { refusals.withLock { $0.lost = fault } }

    /// Tells the log thread that a partition's inbox has batches.
    func announce(_ partition: Partition) {
        queue.push(.ready(partition))
    }

    /// Returns once the log thread has carried out the commands that are queued.
    func flush() async throws(Fault) {
        try await onLogThread { _ in .success(()) }
    }

    /// Runs a call on the log thread and waits for its result.
    func onLogThread<Value: Sendable>(
        _ body: @escaping @Sendable (inout LogThread) -> Result<Value, Fault>
    ) async throws(Fault) -> Value {
        let result = await withUnsafeContinuation {
            (continuation: UnsafeContinuation<Result<Value, Fault>, Never>) in
            let isTaken = queue.push(.run { continuation.resume(returning: body(&$0)) })
            if !isTaken {
                continuation.resume(
                    returning: .failure(Fault(.shuttingDown, "the server is stopping")))
            }
        }
        return try result.get()
    }

    /// Runs a call on the log thread while no log is being synced, and waits for its result.
    func betweenRounds<Value: Sendable>(
        _ body: @escaping @Sendable (inout LogThread) -> Result<Value, Fault>
    ) async throws(Fault) -> Value {
        let result = await withUnsafeContinuation {
            (continuation: UnsafeContinuation<Result<Value, Fault>, Never>) in
            let isTaken = queue.push(
                .run { $0.betweenRounds { continuation.resume(returning: body(&$0)) } })
            if !isTaken {
                continuation.resume(
                    returning: .failure(Fault(.shuttingDown, "the server is stopping")))
            }
        }
        return try result.get()
    }

    /// Writes and syncs queued records, ends the log thread and returns the logs to be closed.
    func stop(because fault: Fault) async throws(Fault) -> [LogThread.Handover] {
        let result = await withUnsafeContinuation {
            (continuation: UnsafeContinuation<Result<[LogThread.Handover], Fault>, Never>) in
            let isTaken = queue.push(
                .run { thread in
                    thread.finish(because: fault)
                    thread.whenSynced.append { thread in
                        thread.node.vouch()
                        thread.whenSynced.append {
                            continuation.resume(returning: .success($0.stop(because: fault)))
                        }
                    }
                })
            if !isTaken { continuation.resume(returning: .failure(fault)) }
        }
        return try result.get()
    }

    /// Raises a partition's log start offset, and waits until that is committed.
    func deleteRecords(
        of partition: Partition, before offset: Offset?
    ) async throws(Fault) -> Offset {
        let result = await withUnsafeContinuation {
            (continuation: UnsafeContinuation<Result<Offset, Fault>, Never>) in
            let isTaken = queue.push(
                .run { thread in
                    thread.deleteRecords(of: partition, before: offset) {
                        continuation.resume(returning: $0)
                    }
                })
            if !isTaken { continuation.resume(returning: .failure(Broker.stopping)) }
        }
        return try result.get()
    }
}

/// The clocks of a broker; tests replace them.
public struct BrokerClock: Sendable {
    /// The wall clock.
    public var wall: @Sendable () -> Timestamp
    /// Milliseconds of a clock that never jumps.
    public var monotonic: @Sendable () -> Int64

    /// Blocks the calling thread for a number of microseconds.
    public var pause: @Sendable (UInt32) -> Void

    /// Clocks made of these closures.
    public init(
        wall: @escaping @Sendable () -> Timestamp, monotonic: @escaping @Sendable () -> Int64,
        pause: @escaping @Sendable (UInt32) -> Void = { _ in }
    ) {
        self.wall = wall
        self.monotonic = monotonic
        self.pause = pause
    }

    var now: Timestamp { wall() }

    /// Both times.
    var time: NodeTime { NodeTime(wall: wall(), milliseconds: monotonic()) }
}
