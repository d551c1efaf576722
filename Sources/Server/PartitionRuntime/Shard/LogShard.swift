// SPDX-License-Identifier: Apache-2.0

internal import Faults
internal import HostCore
internal import Replication
internal import Synchronization
internal import Threading

/// Replicas that share a thread, as other threads see them; a server has `log.shards` of these.
///
/// ```
/// callers ──inbox──▶ log thread ──one write a log──▶ page cache
///                        │  ▲
///                  ticket▼  │result      one round at a time over all dirty logs
///                      sync threads ──fdatasync──▶ disk
/// ```
///
/// The log thread keeps writing during a round; the next round syncs those writes. So the disk sets
/// the pace, and each sync covers all appends that came during the one before. Small appends to many logs
/// are synced in the same way, as batches of the ``CommitLog/WriteAheadLog``.
final class LogShard: Sendable {
    let disk: DiskContext
    let hooks: ReplicaHooks
    /// Whether the server is a member of a cluster.
    let hasPeers: Bool
    let queue = BlockingQueue<LogThread.Command>()
    /// The shard with the metadata log; `nil` for this one.
    private let first: LogShard?
    /// Keeps the thread from working until it is closed; an element makes it end without any work.
    private let hold = BlockingQueue<Void>()
    private let state: Mutex<State>

    private struct State {
        /// A copy of the journal of votes, which is current for groups that the thread does not have.
        var records: [RaftGroupID: HardStateRecord]
        /// The number of releases of each group that the thread has not carried out.
        var releaseCounts: [RaftGroupID: Int] = [:]
        var isHeld = true
        var thread: DedicatedThread?
    }

    /// Carries the state to the new thread.
    ///
    /// `@unchecked Sendable`: the starter does not use the state or its host afterwards.
    private struct Luggage: @unchecked Sendable {
        let thread: LogThread
    }

    /// A shard without a thread.
    ///
    /// - Parameter records: The records of its groups in the journal of votes.
    init(
        on disk: DiskContext, hooks: ReplicaHooks, hasPeers: Bool, records: [HardStateRecord],
        after first: LogShard? = nil
    ) {
        self.first = first
        self.disk = disk
        self.hooks = hooks
        self.hasPeers = hasPeers
        state = Mutex(State(records: Dictionary(records.map { ($0.group, $0) }) { $1 }))
    }

    // MARK: Starting and stopping

    /// Starts the thread, which waits for ``endHold()``.
    func start(_ thread: LogThread) {
        let luggage = Luggage(thread: thread)
        let started = DedicatedThread { [hold, threads = disk.threads] in
            threads.addCurrent(as: .sole("log"))
            var thread = luggage.thread
            if hold.takeOne() == nil { thread.run() } else { thread.close() }
        }
        state.withLock { $0.thread = started }
    }

    /// Whether the thread carries out no commands yet.
    var isHeld: Bool { state.withLock { $0.isHeld } }

    /// Lets the thread work.
    func endHold() {
        state.withLock { $0.isHeld = false }
        hold.close()
    }

    /// Has the thread make all records durable, close its logs and end.
    ///
    /// - Parameter isAbandoned: Whether a thread that is still held ends without writing anything.
    func beginStop(isAbandoned: Bool) {
        if isAbandoned { hold.push(()) }
        endHold()
        submit(.order(.stop))
    }

    /// Blocks until the thread has ended.
    func join() { state.withLock { $0.thread }?.join() }

    // MARK: Commands

    /// Queues a command; returns `false` if the thread has ended.
    @discardableResult
    func submit(_ command: LogThread.Command) -> Bool { queue.push(command) }

    /// Publishes a log's first snapshot, then hands the log to the thread.
    func adopt(_ handover: LogThread.Handover) {
        handover.log.publish()
        if !submit(.adopt(handover)) { handover.log.abandon(.stopping) }
    }

    /// Queues a request; calls back once, also if the thread has ended.
    func request(
        _ request: HostRequest,
        then respond: @escaping @Sendable (Result<HostResponse, Fault>) -> Void
    ) {
        if !submit(.request(request, then: respond)) { respond(.failure(.stopping)) }
    }

    /// Queues a message from another server; calls back once, also if it is dropped.
    func receive(_ message: NodeMessage, then whenProcessed: @escaping @Sendable () -> Void) {
        // A mere sign of life counts at the next tick.
        let isTaken = queue.push(
            .peer(message, whenProcessed: whenProcessed), canWait: message.messages.isEmpty)
        if !isTaken { whenProcessed() }
    }

    /// Queues the release of groups.
    func release(_ groups: [RaftGroupID], because fault: Fault) {
        state.withLock { state in
            for group in groups { state.releaseCounts[group, default: 0] += 1 }
        }
        submit(.order(.release(groups, because: fault)))
    }

    /// Has the shard with the metadata log send a permit to this one.
    func askForPermit() {
        if !(first ?? self).submit(.issuePermit(to: self)) { submit(.permit(.withheld)) }
    }

    /// Does slow work on a sync thread or in another pool, and queues the command that it returns.
    func runInBackground(
        in pool: JobPool? = nil, _ work: @escaping @Sendable () -> LogThread.Command
    ) {
        let isTaken = (pool ?? disk.syncers).submit { [queue] in queue.push(work()) }
        precondition(isTaken, "the pools of a disk outlive its log threads")
    }

    /// Notes that the thread has let go of a group, and the record that the journal keeps of it.
    func endRelease(of group: RaftGroupID, record: HardStateRecord?) {
        state.withLock { state in
            state.records[group] = record
            state.releaseCounts[group] = state.releaseCounts[group].flatMap {
                $0 > 1 ? $0 - 1 : nil
            }
        }
    }

    /// Waits until the thread has let go of a group's earlier replica, unless it is held or has ended.
    ///
    /// - Returns: Whether another replica of the group may be opened now.
    func awaitRelease(of group: RaftGroupID) -> Bool {
        func isReleased() -> Bool { state.withLock { $0.releaseCounts[group] == nil } }
        guard !isReleased(), !isHeld else { return isReleased() }
        let responses = BlockingQueue<Void>()
        request(.flush) { _ in responses.close() }
        _ = responses.takeOne()
        return isReleased()
    }

    /// The latest record in the journal of votes of a group that the thread does not have.
    func record(of group: RaftGroupID) -> HardStateRecord? { state.withLock { $0.records[group] } }
}
