// SPDX-License-Identifier: Apache-2.0

package import Faults
package import GroupCore
package import HostCore
package import Logging
package import PartitionRuntime
package import Records
internal import Synchronization
internal import Threading
package import TransactionCore

/// The consumer groups: finds the coordinator of each, and runs those of this server.
///
/// Without a cluster, one coordinator has all groups. In a cluster, the groups are divided among the
/// partitions of an internal topic by their names, and the leader of a partition coordinates its
/// groups:
///
/// ```
/// "readers" ──CRC32C──▶ __cordwood_groups-5 ──leader──▶ server 2: PartitionCoordinator of term 7
/// ```
///
/// Any thread may call.
public final class GroupCoordinator: Sendable {
    /// A log that this server leads, and its coordinator.
    private struct Led {
        var location: GroupStorage.Location
        var coordinator: PartitionCoordinator?
    }

    /// The parts of a server that runs.
    private struct Context {
        var replicas: ReplicaManager
        var topics: TopicSource
        var lags: GroupLags
    }

    private struct State {
        /// `nil` before the start and after the end.
        var context: Context?
        /// By the number of the log.
        var led: [Int: Led]
        /// Coordinators of earlier terms whose threads may still run.
        var retired: [PartitionCoordinator] = []
        /// Whether the facts of a standalone server are still to be moved to the topic.
        var areMoving = false
    }

    let layout: Layout
    /// The outcomes of the transactions that were coordinated here.
    let counters = TransactionCounters()
    let settings: PartitionCoordinator.Settings
    private let logger: Logger
    private let state: Mutex<State>
    /// Held during a move, so only by threads that may block.
    private let moveLock = Mutex(())

    /// A coordinator that serves no group before ``start(replicas:topics:areMoving:)``.
    ///
    /// - Parameters:
    ///   - snapshotSizeMin: Least growth of a log in bytes before a snapshot is written.
    ///   - memory: Is divided among all coordinators, since one server may come to run them all.
    package init(
        layout: Layout, settings: GroupSettings, transactions: TransactionSettings = .init(),
        snapshotSizeMin: Int, memory: MemorySettings = MemorySettings(), logger: Logger
    ) {
        var (settings, transactions) = (settings, transactions)
        settings.footprintMax = memory.groupBytes / layout.partCount
        transactions.idleMin = memory.producerIdleMilliseconds
        transactions.idsMax = min(
            transactions.idsMax,
            memory.transactionBytes / layout.partCount / TransactionSettings.idSize)
        self.layout = layout
        self.settings = .init(
            groups: settings, transactions: transactions, snapshotSizeMin: snapshotSizeMin)
        self.logger = logger
        state = Mutex(State(led: layout.ownLogs.mapValues { Led(location: $0) }))
    }

    // MARK: Lifecycle

    /// Starts the coordinators of this server.
    ///
    /// - Parameter areMoving: Whether to wait for ``moveFacts(to:)``.
    package func start(replicas: ReplicaManager, topics: TopicSource, areMoving: Bool) {
        let lags = GroupLags(
            partCount: layout.partCount, topics: topics, monotonic: replicas.disk.clock.monotonic)
        state.withLock { state in
            // The replicas' hook retains this object; `stop()` breaks the cycle.
            state.context = Context(replicas: replicas, topics: topics, lags: lags)
            state.areMoving = areMoving
        }
        startLed()
    }

    /// Follows the leadership of a partition of the topic; `nil` if it is not led here.
    @Sendable package func lead(_ partition: Partition, inTerm term: Term?) {
        // A standalone server's groups are not in the topic.
        guard layout.ownLogs.isEmpty else { return }
        let former = state.withLock { state -> PartitionCoordinator? in
            let former = state.led[partition.number]
            // A partition that was opened again reports its own end only.
            if term == nil, former?.location.sharedPartition !== partition { return nil }
            state.led[partition.number] = term.map { Led(location: .partition(partition, $0)) }
            state.retired.removeAll { $0.hasEnded }
            if let coordinator = former?.coordinator { state.retired.append(coordinator) }
            return former?.coordinator
        }
        former?.retire()
        startLed()
    }

    private func startLed() {
        let new = state.withLock { state -> [PartitionCoordinator] in
            guard let context = state.context, !state.areMoving else { return [] }
            var new: [PartitionCoordinator] = []
            for (number, led) in state.led where led.coordinator == nil {
                let coordinator = PartitionCoordinator(
                    GroupStorage(replicas: context.replicas, location: led.location),
                    topics: context.topics, settings: settings, counters: counters, logger: logger)
                state.led[number]?.coordinator = coordinator
                new.append(coordinator)
            }
            return new
        }
        for coordinator in new { coordinator.start() }
    }

    /// Ends all coordinators: pending facts are stored, and waiting callers answered.
    package func stop() async {
        let all = state.withLock { state in
            defer {
                state.context = nil
                state.led = [:]
                state.retired = []
            }
            return coordinators(in: state) + state.retired
        }
        for coordinator in all { coordinator.retire() }
        for coordinator in all { await coordinator.stop() }
    }

    /// The reason why a standalone server cannot read its log; in a cluster the replicas report damage.
    package var loadFailure: Fault? {
        layout.ownLogs.isEmpty ? nil : coordinators.first?.loadFailure
    }

    /// The tables of the coordinators here, and the limits of each.
    package var loads: (all: [CoordinatorLoad], groups: GroupSettings, idsMax: Int) {
        (
            coordinators.map { $0.load.withLock { $0 } }, settings.groups,
            settings.transactions.idsMax
        )
    }

    /// Deletes the offsets that were committed for a topic.
    package func topicDeleted(_ id: UInt128) {
        for coordinator in coordinators { coordinator.topicDeleted(id) }
    }

    // MARK: Founding a cluster

    /// Whether a data directory has the facts of a standalone server; blocks.
    ///
    /// Also removes what an interrupted move has left.
    package static func needsMove(in directory: DataDirectory) throws(Fault) -> Bool {
        let folder = ConsumerGroupsFolder(in: directory)
        try folder.finishRemoval()
        return try folder.exists()
    }

    /// Moves the facts of a standalone server to the topic, and then starts the coordinators.
    ///
    /// Does nothing unless they wait for that. May be repeated after a failure.
    ///
    /// - Parameter partitions: All partitions of the topic in order, led by this server.
    package func moveFacts(to partitions: [Partition]) async throws(Fault) {
        guard state.withLock({ $0.areMoving }) else { return }
        // A thread of its own: the move waits for jobs of the disk's pools.
        let pool = JobPool(threadCount: 1)
        defer { pool.close() }
        try await pool.run { () throws(Fault) in
            try self.moveLock.withLock { _ throws(Fault) in try self.move(to: partitions) }
        }
    }

    private func move(to partitions: [Partition]) throws(Fault) {
        let (context, areMoving) = state.withLock { ($0.context, $0.areMoving) }
        guard areMoving else { return }
        guard let context else { throw .stopping }
        try GroupMove(replicas: context.replicas, settings: settings.groups).run(to: partitions)
        logger.notice("migrated this server's consumer groups to the cluster")
        state.withLock { $0.areMoving = false }
        startLed()
    }

    // MARK: Finding coordinators

    /// Whether this server runs the coordinator of a group at the moment.
    package func coordinates(_ group: String) -> Bool { coordinator(of: group) != nil }

    /// Whether this server coordinates all groups for good, as a standalone one does.
    package var coordinatesAll: Bool { layout == .folder }

    /// The coordinator of a group; `nil` if it is on another server, or on none at the moment.
    func coordinator(of group: String) -> PartitionCoordinator? {
        coordinator(ofPart: layout.part(of: group))
    }

    /// The coordinator of a log; `nil` if it is on another server, or on none at the moment.
    func coordinator(ofPart part: Int) -> PartitionCoordinator? {
        state.withLock { $0.led[part]?.coordinator }
    }

    /// Whether this server still coordinates a group, or never did.
    package func confirmCoordinator(of group: String) async -> Bool {
        let part = layout.part(of: group)
        let partition = state.withLock { $0.led[part]?.location.sharedPartition }
        do throws(Fault) {
            try await partition?.beginConfirmation().wait()
            return true
        } catch {
            return false
        }
    }

    /// The coordinators of this server.
    var coordinators: [PartitionCoordinator] { state.withLock { coordinators(in: $0) } }

    private func coordinators(in state: State) -> [PartitionCoordinator] {
        state.led.sorted { $0.key < $1.key }.compactMap(\.value.coordinator)
    }

    /// The server's topics; `nil` before the start and after the end.
    var topics: TopicSource? { state.withLock { $0.context?.topics } }

    /// The collector of lags; `nil` before the start and after the end.
    var lagCollector: GroupLags? { state.withLock { $0.context?.lags } }
}
