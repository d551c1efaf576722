// SPDX-License-Identifier: Apache-2.0

package import ClusterCore
internal import CommitLog
internal import ControlCore
internal import Coordinators
internal import Faults
internal import GroupCore
internal import Meters
internal import PartitionRuntime
internal import ShareCore
internal import Synchronization
internal import TransactionCore

/// How much of each limit of a server is in use; any thread may call.
package final class ServerLimits: Sendable {
    /// A part of `memory.limit`.
    package struct Budget: Sendable {
        /// The setting that sizes it.
        package var setting: String
        package var size: Int
        package var used: Int
        package var waitingCount = 0
    }

    private let settings: BrokerSettings
    private let memory: ServerMemory
    private let replicas: ReplicaManager
    private let groups: GroupCoordinator
    private let shares: ShareService
    private let view: SharedView
    private let connections = Mutex<(@Sendable () -> LimitUsage)?>(nil)

    init(
        _ settings: BrokerSettings, memory: ServerMemory, replicas: ReplicaManager,
        groups: GroupCoordinator, shares: ShareService, view: SharedView
    ) {
        self.settings = settings
        self.memory = memory
        self.replicas = replicas
        self.groups = groups
        self.shares = shares
        self.view = view
    }

    /// Adds the connections, which the owner of the listeners counts.
    package func watchConnections(_ usage: @escaping @Sendable () -> LimitUsage) {
        connections.withLock { $0 = usage }
    }

    /// Whether idempotent producers get no ids.
    package var refusesProducers: Bool { replicas.producers.isFull }

    /// Throws if idempotent producers get no ids.
    func requireRoomForProducer() throws(Fault) {
        guard refusesProducers else { return }
        throw Fault(
            .overloaded, "the idempotent producers have used up memory.producers",
            hint: Self.producersRemedy)
    }

    private static let producersRemedy = "Reuse producers, or raise memory.producers."

    /// The budgets whose use is counted.
    package var budgets: [Budget] {
        let buffers = [
            ("kafka.limits.total", memory.kafkaRequests),
            ("memory.grpc_requests", memory.grpcRequests), ("memory.responses", memory.responses),
            ("memory.forwarding", memory.forwarded),
            ("memory.fetch_sessions", memory.fetchSessions),
        ].compactMap { setting, budget in
            budget.map {
                Budget(
                    setting: setting, size: $0.size, used: $0.used, waitingCount: $0.waitingCount)
            }
        }
        let (sizes, loads) = (memory.settings, groups.loads.all)
        let cache = replicas.disk.remote.map {
            [Budget(setting: "remote.cache", size: $0.access.cacheBytes, used: $0.usedBytes)]
        }
        let partitions = sizes.partitionBytes.map {
            [Budget(setting: "memory.partitions", size: $0, used: memory.standing.partitionBytes)]
        }
        let optional = (cache ?? []) + (partitions ?? [])
        return buffers + optional + [
            Budget(
                setting: "memory.producers", size: sizes.producerBytes,
                used: replicas.producers.count * ProducerTally.producerSize),
            Budget(
                setting: "memory.groups", size: sizes.groupBytes,
                used: loads.reduce(0) { $0 + $1.groupBytes }),
            Budget(
                setting: "memory.share_groups", size: sizes.shareBytes,
                used: shares.stats.withLock { $0.footprint }),
            Budget(
                setting: "memory.transactions", size: sizes.transactionBytes,
                used: loads.reduce(0) { $0 + $1.idCount } * TransactionSettings.idSize),
        ]
    }

    /// The tables that clients can grow; of the coordinators, the fullest.
    package var tables: [LimitUsage] {
        let (producers, (loads, limits, idsMax)) = (replicas.producers, groups.loads)
        let ids =
            idsMax < settings.transactions.idsMax ? "memory.transactions" : "kafka.transactions.ids"
        let groups = "Delete unused groups, or set kafka.groups.offset_retention"
        let tables = [
            LimitUsage(
                "memory.producers", used: producers.count, of: producers.countMax,
                remedy: Self.producersRemedy),
            LimitUsage(
                "memory.groups", used: loads.map(\.groupBytes).max() ?? 0, of: limits.footprintMax,
                remedy: "\(groups), or raise memory.groups."),
            LimitUsage(
                "the \(limits.groupsMax) groups of a coordinator",
                used: loads.map(\.groupCount).max() ?? 0, of: limits.groupsMax, remedy: "\(groups)."
            ),
            LimitUsage(
                ids, used: loads.map { $0.idCount - $0.evictableCount }.max() ?? 0, of: idsMax,
                remedy: "Reuse transactional ids, or raise \(ids)."),
            LimitUsage(
                "memory.fetch_sessions", used: memory.fetchSessions.used,
                of: memory.fetchSessions.limit, remedy: "Raise memory.fetch_sessions."),
            LimitUsage(
                "memory.share_groups", used: shares.stats.withLock { $0.admittedFootprint },
                of: ShareNode.sessionAndLeaderLimit(of: memory.settings.shareBytes),
                remedy: "Close idle share consumers, or raise memory.share_groups."),
            LimitUsage(
                "limits.open_streams", used: memory.streams.used, of: memory.streams.limit,
                remedy: "Close idle gRPC consumers and producers, or raise memory.limit."),
            LimitUsage(
                "the schema registry", used: view.read { $0.state.registry.size },
                of: RegistryState.sizeMax,
                remedy: "Delete unused versions with `cordwood schema delete --permanent`."),
        ]
        return tables + [partitions, connections.withLock { $0 }?()].compactMap { $0 }
    }

    private var partitions: LimitUsage? {
        memory.settings.partitionBytes.map {
            LimitUsage(
                "memory.partitions", used: memory.standing.partitionBytes, of: $0,
                remedy:
                    "Raise memory.limit, delete unused topics, or move replicas to other servers.")
        }
    }

    /// The usages for the status: the tables, and the memory of the process if it is too high.
    var reported: [LimitUsage] {
        let resident = LimitUsage(resident: ProcessStats.anonymousBytes, of: memory.settings.limit)
        return tables + (resident.map { [$0] } ?? [])
    }

    func add(to page: inout MetricPage) {
        if memory.settings.limit > 0 { page.add(.memoryLimit, Double(memory.settings.limit)) }
        page.add(.anonymousMemory, Double(ProcessStats.anonymousBytes))
        for budget in budgets {
            page.add(.budgetSize, Double(budget.size), [budget.setting])
            page.add(.budgetUsed, Double(budget.used), [budget.setting])
            page.add(.budgetWaiters, Double(budget.waitingCount), [budget.setting])
        }
        for table in tables { page.add(.limitUsage, Double(table.percent) / 100, [table.limit]) }
    }
}
