// SPDX-License-Identifier: Apache-2.0

internal import Coordination
internal import DequeModule
internal import Faults
internal import GroupCore
internal import Logging
internal import PartitionRuntime
internal import Synchronization
internal import Threading

/// Coordinates consumer groups that share a log: runs a ``Coordination/GroupNode`` on a thread.
///
/// ```
/// handlers ──requests──▶ queue ──▶ coordinator's thread: GroupNode ──facts──▶ log thread ──▶ disk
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
        case request(RequestID, GroupRequest, @Sendable (GroupResponse?) -> Void)
        /// Calls back with a copy of the core, or with the fault that prevented loading.
        case inspect(@Sendable (Result<GroupCore, Fault>) -> Void)
        /// The log was created, or creating it failed.
        case created(Result<Partition, Fault>)
        /// An input without a callback.
        case input(GroupNode.Input)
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
        /// Accepted requests without a response yet.
        var requestCount = 0
        var requestsMade: UInt64 = 0
    }

    /// Limit of waiting requests; during a rebalance all members of a group wait.
    static let requestsMax = 50_000

    let queue = BlockingQueue<Command>()
    let storage: GroupStorage
    let topics: TopicSource
    let settings: GroupSettings
    let snapshotSizeMin: Int
    let logger: Logger
    private let state = Mutex(State())
    private let thread = Mutex<DedicatedThread?>(nil)

    init(
        _ storage: GroupStorage, topics: TopicSource, settings: GroupSettings, snapshotSizeMin: Int,
        logger: Logger
    ) {
        self.storage = storage
        self.topics = topics
        self.logger = logger
        self.settings = settings
        self.snapshotSizeMin = snapshotSizeMin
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
            case .created, .input: break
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

    /// Records whether the log could be read.
    func endLoading(succeeded: Bool) {
        state.withLock { state in
            if state.phase == .loading { state.phase = succeeded ? .serving : .failed }
        }
    }

    /// Whether the log was read, and the coordinator was not retired.
    var isServing: Bool { state.withLock { $0.phase == .serving } }

    /// Deletes the offsets that were committed for a topic.
    func topicDeleted(_ id: UInt128) { queue.push(.input(.topicDeleted(id))) }

    /// Deletes the offsets of topics that this server does not know, unless these are merely new.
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
                let isTaken = queue.push(
                    .request(id, request) { [self] response in
                        state.withLock { $0.requestCount -= 1 }
                        continuation.resume(returning: response)
                    })
                if !isTaken {
                    state.withLock { $0.requestCount -= 1 }
                    continuation.resume(returning: nil)
                }
                // The cancellation handler may have run before the request was queued.
                if Task.isCancelled { queue.push(.input(.abandoned(id))) }
            }
        } onCancel: {
            queue.push(.input(.abandoned(id)))
        }
        return response ?? request.refused(.coordinatorNotAvailable)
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

    /// Returns a copy of the core, once it is loaded.
    func inspect() async throws(Fault) -> GroupCore {
        let result = await withUnsafeContinuation {
            (continuation: UnsafeContinuation<Result<GroupCore, Fault>, Never>) in
            let isTaken = queue.push(.inspect { continuation.resume(returning: $0) })
            if !isTaken { continuation.resume(returning: .failure(.stopping)) }
        }
        return try result.get()
    }
}
