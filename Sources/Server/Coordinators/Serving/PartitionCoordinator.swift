// SPDX-License-Identifier: Apache-2.0

internal import Coordination
internal import DequeModule
internal import Faults
internal import GroupCore
internal import Logging
internal import Participation
internal import PartitionRuntime
internal import Synchronization
internal import Threading
internal import TransactionCore

/// Coordinates the groups and transactions that share a log: runs a ``Coordination/JointNode`` on a thread.
///
/// ```
/// handlers ──requests──▶ queue ──▶ coordinator's thread: JointNode ──facts──▶ log thread ──▶ disk
///     ▲                    ▲                   │                                  │
///     └────── answers ─────┼───────────────────┘                                  │
///                          └──────────────── these are durable ◀──────────────────┘
/// ```
///
/// Any thread may call. Until the log has been read, every request fails with
/// ``GroupCore/GroupError/coordinatorLoadInProgress``.
///
/// In a cluster, a coordinator lives for one term of its partition: see ``GroupCoordinator``.
final class PartitionCoordinator: Sendable {
    /// A command for the coordinator's thread.
    enum Command: Sendable {
        /// Calls back with the response, or with `nil` if the request was abandoned or not
        /// accepted.
        case request(RequestID, JointCore.Request, @Sendable (JointCore.Response?) -> Void)
        /// Calls back with a copy of the core, or with the fault that prevented loading.
        case inspect(@Sendable (Result<JointCore, Fault>) -> Void)
        /// The log was created, or creating it failed.
        case created(Result<Partition, Fault>)
        /// This server knows every change of topics that preceded the loading of the log.
        case topicsConfirmed
        /// An input without a callback.
        case input(JointNode.Input)
    }

    /// The settings that all coordinators of a server have.
    struct Settings: Sendable {
        var groups: GroupSettings
        var transactions: TransactionSettings
        /// Least growth of a log in bytes before a snapshot is written.
        var snapshotSizeMin: Int
    }

    private enum Phase {
        case idle
        /// The log is being read.
        case loading
        case serving
        /// The log cannot be read.
        case failed
        case stopped
    }

    private struct State {
        var phase = Phase.idle
        var loadFailure: Fault?
        /// Accepted requests without a response yet.
        var requestCount = 0
        var requestsMade: UInt64 = 0
    }

    /// Limit of waiting requests; during a rebalance all members of a group wait.
    static let requestsMax = 50_000

    let queue = BlockingQueue<Command>()
    let storage: GroupStorage
    let topics: TopicSource
    let settings: Settings
    let counters: TransactionCounters
    let logger: Logger
    /// The tables after the thread's last turn.
    let load = Mutex(CoordinatorLoad())
    private let state = Mutex(State())
    private let thread = Mutex<DedicatedThread?>(nil)

    init(
        _ storage: GroupStorage, topics: TopicSource, settings: Settings,
        counters: TransactionCounters, logger: Logger
    ) {
        self.storage = storage
        self.topics = topics
        self.logger = logger
        self.settings = settings
        self.counters = counters
    }

    // MARK: Lifecycle

    /// Starts the thread, which loads the log and then serves.
    ///
    /// A coordinator that was retired meanwhile does not start.
    func start() {
        let isStarted = thread.withLock { thread -> Bool in
            let isWanted = state.withLock { state -> Bool in
                guard state.phase != .stopped else { return false }
                precondition(state.phase == .idle, "a coordinator starts once")
                state.phase = .loading
                return true
            }
            guard isWanted else { return false }
            thread = DedicatedThread {
                self.storage.replicas.disk.threads.addCurrent(as: .sole("group"))
                var thread = GroupThread(self)
                thread.run()
                self.storage.replicas.disk.syncers.submit { self.join() }
            }
            return true
        }
        if !isStarted { closeQueue() }
    }

    /// Refuses further commands, and answers those that wait.
    func closeQueue() {
        queue.close()
        for command in queue.takeAll(waiting: 0) {
            switch command {
            case .request(_, _, let answer): answer(nil)
            case .inspect(let body): body(.failure(.stopping))
            case .created, .topicsConfirmed, .input: break
            }
        }
    }

    /// Refuses new requests; the thread completes pending appends, answers waiting callers and ends.
    func retire() {
        let wasRunning = state.withLock { state in
            defer { state.phase = .stopped }
            return state.phase != .stopped && state.phase != .idle
        }
        if wasRunning { queue.push(.input(.stop)) }
    }

    /// Whether the thread has ended.
    var hasEnded: Bool { thread.withLock { $0 == nil } }

    /// Retires the coordinator and waits until its thread has ended.
    func stop() async {
        retire()
        // Join on a sync thread, which may block.
        await withUnsafeContinuation { (continuation: UnsafeContinuation<Void, Never>) in
            let isTaken = storage.replicas.disk.syncers.submit {
                self.join()
                continuation.resume()
            }
            if !isTaken { continuation.resume() }
        }
    }

    private func join() {
        let ending = thread.withLock { thread in
            defer { thread = nil }
            return thread
        }
        ending?.join()
    }

    /// Records that the log was read, or why it could not be.
    func endLoading(failure: Fault?) {
        state.withLock { state in
            guard state.phase == .loading else { return }
            (state.phase, state.loadFailure) = (failure == nil ? .serving : .failed, failure)
        }
    }

    /// The reason why the log could not be read.
    var loadFailure: Fault? { state.withLock { $0.loadFailure } }

    /// Whether the log was read, and the coordinator was not retired.
    var isServing: Bool { state.withLock { $0.phase == .serving } }

    /// Deletes the offsets that were committed for a topic.
    func topicDeleted(_ id: UInt128) { queue.push(.input(.topicDeleted(id))) }

    /// Deletes the offsets of topics that this server does not know, unless these are merely new.
    ///
    /// The same check of the metadata lets groups revoke the partitions of missing topics.
    @discardableResult
    func deleteOffsets(ofUnknown unknown: [UInt128]) -> Task<Void, Never> {
        // Unstructured: the coordinator serves meanwhile.
        Task {
            while isServing {
                do throws(Fault) {
                    // A topic is older than the offsets of its readers.
                    try await topics.catchUp()
                    let known = topics.topicIDs
                    for id in unknown where !known.contains(id) { topicDeleted(id) }
                    queue.push(.topicsConfirmed)
                    return
                } catch {
                    // The cluster has no controller. The task is never cancelled.
                    try? await Task.sleep(for: .seconds(1))
                }
            }
        }
    }

    // MARK: Requests

    /// Sends a request and waits for the response.
    ///
    /// Cancelling the task abandons the request; a member that was joining is removed.
    func perform(_ request: GroupRequest, evenWhileLoading: Bool = false) async -> GroupResponse {
        let admission = admit(evenWhileLoading: evenWhileLoading)
        let id: RequestID
        switch admission {
        case .success(let admitted): id = admitted
        case .failure(let error): return request.refused(error)
        }
        let response = await withTaskCancellationHandler {
            await withUnsafeContinuation {
                (continuation: UnsafeContinuation<GroupResponse?, Never>) in
                submit(.group(request), as: id) { response in
                    guard case .group(let own)? = response else {
                        return continuation.resume(returning: nil)
                    }
                    continuation.resume(returning: own)
                }
                // The cancellation handler may have run before the request was queued.
                if Task.isCancelled { queue.push(.input(.abandoned(id))) }
            }
        } onCancel: {
            queue.push(.input(.abandoned(id)))
        }
        return response ?? request.refused(.coordinatorNotAvailable)
    }

    /// Sends a request about a group, and calls back once.
    func perform(
        _ request: GroupRequest, then respond: @escaping @Sendable (GroupResponse) -> Void
    ) {
        switch admit(evenWhileLoading: false) {
        case .failure(let error): respond(request.refused(error))
        case .success(let id):
            submit(.group(request), as: id) { response in
                guard case .group(let own)? = response else {
                    return respond(request.refused(.coordinatorNotAvailable))
                }
                respond(own)
            }
        }
    }

    /// Sends a request about a transaction, and calls back once.
    func perform(
        _ request: TransactionRequest, then reply: @escaping @Sendable (TransactionReply) -> Void
    ) {
        switch admit(evenWhileLoading: false) {
        case .failure(let error):
            reply(.refused(error == .coordinatorLoadInProgress ? .loading : .unavailable))
        case .success(let id):
            submit(.transaction(request), as: id) { response in
                guard case .transaction(let own)? = response else {
                    return reply(.refused(.unavailable))
                }
                reply(own)
            }
        }
    }

    /// Queues a request that was admitted.
    private func submit(
        _ request: JointCore.Request, as id: RequestID,
        then respond: @escaping @Sendable (JointCore.Response?) -> Void
    ) {
        let finish: @Sendable (JointCore.Response?) -> Void = { [self] response in
            state.withLock { $0.requestCount -= 1 }
            respond(response)
        }
        if !queue.push(.request(id, request, finish)) { finish(nil) }
    }

    private func admit(evenWhileLoading: Bool) -> Result<RequestID, GroupError> {
        state.withLock { state in
            switch state.phase {
            case .loading where !evenWhileLoading: return .failure(.coordinatorLoadInProgress)
            case .idle, .failed, .stopped: return .failure(.coordinatorNotAvailable)
            case .loading, .serving: break
            }
            guard state.requestCount < Self.requestsMax else {
                return .failure(.coordinatorNotAvailable)
            }
            state.requestCount += 1
            state.requestsMade += 1
            return .success(RequestID(state.requestsMade))
        }
    }

    /// Returns a copy of the groups' core, once it is loaded.
    func inspect() async throws(Fault) -> GroupCore { try await inspect { $0.groups } }

    /// Returns a value that the coordinator's thread derives from the cores, once they are loaded.
    func inspect<Value: Sendable>(_ derive: @escaping @Sendable (JointCore) -> Value)
        async throws(Fault) -> Value
    {
        let result = await withUnsafeContinuation {
            (continuation: UnsafeContinuation<Result<Value, Fault>, Never>) in
            let isTaken = queue.push(.inspect { continuation.resume(returning: $0.map(derive)) })
            if !isTaken { continuation.resume(returning: .failure(.stopping)) }
        }
        return try result.get()
    }
}
