// SPDX-License-Identifier: Apache-2.0

internal import Coordination
internal import DequeModule
internal import Faults
internal import GroupCore
internal import HostCore
internal import Logging
internal import Participation
internal import PartitionRuntime
internal import Records
internal import Replication
internal import Synchronization
internal import Threading
internal import TransactionCore

/// The thread that owns a ``Coordination/JointNode``: passes it inputs and performs its effects.
///
/// Once the log is loaded it never waits for the disk: results come back through the queue.
struct GroupThread {
    private let coordinator: PartitionCoordinator
    private let clock: ClusterClock
    private let logger: Logger
    private var node: JointNode
    /// `nil` until the first fact of a standalone server has created it.
    private var log: Partition?
    /// The batches that wait while the log is created.
    private var unsent: [(batch: BatchBuffer, id: BatchID)] = []
    private var answers: [RequestID: @Sendable (JointCore.Response?) -> Void] = [:]
    private var effects: [JointNode.Effect] = []
    /// The version of the topics that the node has; `nil` unless the log was loaded.
    private var topicsVersion: UInt64?
    private var tables = CoordinatorLoad()

    /// The longest wait for a command, in milliseconds.
    private static let waitMax: Int64 = 60_000

    init(_ coordinator: PartitionCoordinator) {
        self.coordinator = coordinator
        clock = coordinator.storage.replicas.disk.clock
        logger = coordinator.logger
        var random = SystemRandomNumberGenerator()
        node = JointNode(
            JointCore(
                groups: coordinator.settings.groups,
                transactions: coordinator.settings.transactions, seed: random.next()),
            snapshotSizeMin: coordinator.settings.snapshotSizeMin)
    }

    /// Reads the log and serves until the coordinator is stopped.
    mutating func run() {
        load()
        while !node.hasEnded {
            publishLoad()
            for command in coordinator.queue.takeAll(waiting: waitMilliseconds()) {
                carryOut(command)
            }
            receive(.diskState(isFull: coordinator.storage.replicas.disk.state.isCritical))
            node.endTurn(at: now, into: &effects)
            performEffects()
        }
        coordinator.closeQueue()
    }

    private var now: GroupTime { GroupTime(clock.time) }

    private mutating func publishLoad() {
        let wasRefusing = tables.refusesNewGroups
        tables.follow(node.core.groups, node.core.transactions, at: clock.monotonic())
        coordinator.load.withLock { [tables] in $0 = tables }
        guard tables.refusesNewGroups, !wasRefusing else { return }
        logger.warning(
            "a coordinator is full and refuses new consumer groups",
            metadata: [
                "groups": "\(tables.groupCount)",
                "hint": "Delete unused groups, or raise memory.groups.",
            ])
    }

    private func waitMilliseconds() -> Int {
        guard let deadline = node.nextDeadline else { return Int(Self.waitMax) }
        return Int(max(0, min(deadline - clock.monotonic(), Self.waitMax)))
    }

    private mutating func load() {
        do throws(Fault) {
            let log = try coordinator.storage.openExisting()
            self.log = log
            let end = try log?.replay(from: .zero) { record throws(Fault) in try node.replay(record)
            }
            node.finishReplay(
                logEnd: end ?? .zero, logSize: Int(clamping: log?.size ?? 0), at: now,
                hasTopic: coordinator.topics.topicIDs.contains, into: &effects)
            coordinator.endLoading(failure: nil)
            performEffects()
            passTopics(isConfirmed: false)
        } catch {
            node.abortReplay(because: error)
            coordinator.endLoading(failure: error)
            logger.critical(
                "cannot load consumer groups; consumers cannot join them",
                metadata: error.logFields.mapValues { .string($0) })
        }
    }

    // MARK: Inputs

    private mutating func carryOut(_ command: PartitionCoordinator.Command) {
        switch command {
        case .request(let id, let request, let answer):
            if case .group(let own) = request, own.dependsOnTopics { refreshTopics() }
            answers[id] = answer
            receive(.request(id, request))
        case .inspect(let body):
            if case .failed(let fault) = node.phase { return body(.failure(fault)) }
            body(.success(node.core))
        case .created(let result): endCreation(result)
        case .topicsConfirmed: passTopics(isConfirmed: true)
        case .input(let input): receive(input)
        }
    }

    /// Passes the topics if they have changed; a coordinator without members never needs to.
    private mutating func refreshTopics() {
        guard let known = topicsVersion, known != coordinator.topics.version() else { return }
        passTopics(isConfirmed: false)
    }

    private mutating func passTopics(isConfirmed: Bool) {
        // Read the version first, so that a concurrent change causes another refresh.
        topicsVersion = coordinator.topics.version()
        receive(.topics(coordinator.topics.assignable, isConfirmed: isConfirmed))
    }

    private mutating func receive(_ input: JointNode.Input) {
        node.receive(input, at: now, into: &effects)
        performEffects()
    }

    // MARK: Effects

    private mutating func performEffects() {
        for effect in effects {
            switch effect {
            case .answer(let id, let response): answers.removeValue(forKey: id)?(response)
            case .append(let batch, let id): append(batch, id)
            case .moveLogStart(let offset): moveLogStart(to: offset)
            case .confirmDeleted(let topics): coordinator.deleteOffsets(ofUnknown: topics)
            case .task(let task): run(task)
            case .observe(.group(let observation)): observation.log(to: logger)
            case .observe(.transaction(let observation)):
                observation.log(to: logger)
                coordinator.counters.count(observation)
            case .appendFailed(let fault):
                logger.warning("cannot append to the group log", metadata: ["error": "\(fault)"])
            case .snapshotFailed(let fault):
                logger.warning(
                    "cannot write a group snapshot; keeping older state",
                    metadata: ["error": "\(fault)"])
            }
        }
        effects.removeAll(keepingCapacity: true)
    }

    private func run(_ task: CoordinatorTask) {
        let report: @Sendable (CoordinatorTask.Result) -> Void = { [queue = coordinator.queue] in
            queue.push(.input(.taskEnded($0)))
        }
        switch task {
        case .call(let calls): coordinator.topics.callServers(calls) { report(.replied($0, $1)) }
        case .confirmLeadership: coordinator.storage.confirmLeadership { report(.confirmed($0)) }
        case .allocateProducerID: coordinator.topics.allocateProducerID { report(.allocated($0)) }
        case .resumeShare(let group, let topicID, let number):
            coordinator.topics.resumeShare(
                ShareKey(group: group, GroupPartition(topicID: topicID, partition: number)))
        }
    }

    private mutating func append(_ batch: BatchBuffer, _ id: BatchID) {
        let queue = coordinator.queue
        guard let log else {
            if unsent.isEmpty { coordinator.storage.create { queue.push(.created($0)) } }
            return unsent.append((batch, id))
        }
        coordinator.storage.append(batch, to: log, claim: id.claim) {
            queue.push(.input(.appended(id, $0)))
        }
    }

    private mutating func endCreation(_ result: Result<Partition, Fault>) {
        let batches = unsent
        unsent = []
        switch result {
        case .success(let created):
            log = created
            for (batch, id) in batches { append(batch, id) }
        case .failure(let fault):
            // The next append tries again.
            for (_, id) in batches { receive(.appended(id, .failure(fault))) }
        }
    }

    private func moveLogStart(to offset: Offset) {
        log?.deleteRecords(before: offset) { [logger] result in
            guard case .failure(let fault) = result else { return }
            logger.warning(
                "cannot delete old group state; retrying at the next snapshot",
                metadata: ["error": "\(fault)"])
        }
    }
}

extension GroupRequest {
    /// Whether the response depends on the topics that the coordinator knows.
    fileprivate var dependsOnTopics: Bool {
        switch self {
        case .consumerHeartbeat, .describeConsumerGroups, .joinGroup, .heartbeat, .shareState: true
        case .offsetCommit(let commit): commit.isShare
        case .offsetFetch(let fetch): fetch.isShare
        default: false
        }
    }
}
