// SPDX-License-Identifier: Apache-2.0

internal import ClusterCore
public import Disk
public import Faults
internal import HostCore
public import Logging
internal import Meters
internal import RaftCore
internal import Records
internal import Replication
internal import Synchronization
internal import Traces

/// Several nodes in one process, whose replicas exchange messages in memory.
///
/// ```
///  node 1: log thread, disk ──┐
///  node 2: log thread, disk ──┼── router: messages in memory; a node can be cut off
///  node 3: log thread, disk ──┘
/// ```
///
/// Threads, logs and syncs are those of a server; only the network is missing. For benchmarks and
/// tests. Any thread may call.
public final class LocalCluster: Sendable {
    /// The settings of a local cluster.
    public struct Settings: Sendable {
        /// An existing folder for each node.
        public var directories: [String]
        /// The number of Raft groups, each with a replica on every node.
        public var groupCount = 1
        /// Whether a record is synced before it is acknowledged.
        public var isSynced = true
        /// Ticks of 50 ms without work after which a group stops its clock; `nil` for never.
        public var quietTicks: Int? = 20

        /// A cluster with a node for each folder.
        public init(directories: [String]) { self.directories = directories }
    }

    private let nodes: [ReplicaManager]
    private let partitions: [[Partition]]
    private let router: Router

    /// Carries messages between log threads.
    private final class Router: Sendable {
        struct State {
            var nodes: [UInt64: ReplicaManager] = [:]
            var cut: Set<UInt64> = []
            var messageCount = 0
        }

        let state = Mutex(State())

        func send(_ message: NodeMessage) {
            let node = state.withLock { state -> ReplicaManager? in
                guard !state.cut.contains(message.from), !state.cut.contains(message.to) else {
                    return nil
                }
                state.messageCount += 1
                return state.nodes[message.to]
            }
            node?.receive(message, whenProcessed: {})
        }
    }

    /// Opens the replicas of all nodes and starts their threads.
    ///
    /// Blocks. Leaders are elected afterwards; ``leaderlessCount`` is 0 once every group has one.
    public init(
        _ settings: Settings, on fileSystem: any FileSystem, logger: Logger,
        clock: BrokerClock = .system
    ) throws(Fault) {
        let router = Router()
        self.router = router
        var hooks = ReplicaHooks()
        hooks.send = { message in
            router.send(message)
            return 0
        }
        var storage = StorageSettings()
        storage.diskReserveBytes = 0
        var nodes: [ReplicaManager] = []
        var partitions: [[Partition]] = []
        do throws(Fault) {
            for (number, path) in settings.directories.enumerated() {
                var identity = NodeIdentity(store: Self.store)
                identity.server = UInt32(number + 1)
                let node = try ReplicaManager(
                    directory: DataDirectory(path, on: fileSystem, newID: Self.store),
                    identity: identity, hasPeers: true, settings: storage,
                    clock: clock,
                    meters: ServerMeters(), traces: SpanRecorder(), logger: logger, hooks: hooks)
                nodes.append(node)
                let specs = (0..<settings.groupCount).map { Self.spec($0, of: identity, settings) }
                node.perform(.open(specs, areNew: true))
                partitions.append(specs.compactMap { node.partition(of: $0.group) })
                if let fault = partitions[number].lazy.compactMap(\.withdrawal).first {
                    throw fault
                }
            }
        } catch {
            for node in nodes { node.abandon() }
            throw error
        }
        for node in nodes {
            router.state.withLock { $0.nodes[UInt64(node.identity.server)] = node }
        }
        for node in nodes { node.release() }
        self.nodes = nodes
        self.partitions = partitions
    }

    private static let store = StoreID(rawValue: 1)

    private static func spec(
        _ number: Int, of identity: NodeIdentity, _ settings: Settings
    ) -> ReplicaSpec {
        var topic = TopicSettings()
        topic.durability = settings.isSynced ? .fsync : .os
        topic.messageBytesMax = 64 << 20
        let folder = ReplicaFolder(topic: TopicID(high: 1, low: 0), partition: number)
        let count = settings.directories.count
        // The first voter leads, so each node gets its share.
        let voters = (0..<count).map {
            ReplicaID(UInt32(($0 + number) % count + 1), of: store, assignment: 1)
        }
        var spec = ReplicaSpec(
            group: RaftGroupID(topic: folder.topic, partition: number), topic: "local",
            content: .partition(folder, topic),
            membership: InitialMembership(id: identity.replica, voters: voters),
            hasPeers: true)
        spec.quietTicks = settings.quietTicks
        spec.relaxesReplication = true
        return spec
    }

    /// The partition of a node's replica, for reads and appends.
    public func partition(node: Int, group: Int = 0) -> Partition { partitions[node][group] }

    /// The node that leads a group and is not cut off, if any.
    public func leader(of group: Int = 0) -> Int? {
        let cut = router.state.withLock { $0.cut }
        return partitions.indices.first {
            !cut.contains(UInt64($0 + 1)) && partitions[$0][group].isLeading
        }
    }

    /// The number of groups without a reachable leader.
    public var leaderlessCount: Int {
        partitions[0].indices.count { leader(of: $0) == nil }
    }

    /// The number of messages carried between nodes.
    public var messageCount: Int { router.state.withLock { $0.messageCount } }

    /// Drops all messages from and to a node; `nil` reconnects all nodes.
    public func cut(_ node: Int?) {
        router.state.withLock { $0.cut = node.map { [UInt64($0 + 1)] } ?? [] }
    }

    /// Stops all nodes and closes their logs.
    public func close() async {
        for node in nodes { await node.close() }
        router.state.withLock { $0.nodes = [:] }
    }
}
