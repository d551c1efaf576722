// SPDX-License-Identifier: Apache-2.0

import ClusterCore
import Disk
import Faults
import HostCore
import Logging
import Meters
import RaftCore
import Records
import Replication
import SimulatedDisk
import Synchronization
import Testing
import Traces

@testable import PartitionRuntime

/// The replicas of a standalone server, with the test as their control plane.
struct TestServer {
    let manager: ReplicaManager

    /// The id of the only topic.
    static let topic = TopicID(high: 1, low: 1)

    init(
        _ fileSystem: any FileSystem, clock: BrokerClock = .system, isHeld: Bool = false,
        hasPeers: Bool = false, hooks: ReplicaHooks = ReplicaHooks(),
        _ change: (inout StorageSettings) -> Void = { _ in }
    ) throws {
        var settings = StorageSettings()
        settings.diskReserveBytes = 0
        settings.scrubBytesPerSecond = 0
        change(&settings)
        let directory = try Self.directory(on: fileSystem)
        manager = try ReplicaManager(
            directory: directory, identity: NodeIdentity(store: directory.storeID),
            hasPeers: hasPeers,
            settings: settings, clock: clock, meters: ServerMeters(), traces: SpanRecorder(),
            logger: Logger(label: "test") { _ in SwiftLogNoOpLogHandler() }, hooks: hooks)
        if !isHeld { manager.release() }
    }

    static func directory(on fileSystem: any FileSystem) throws -> DataDirectory {
        _ = try DataDirectory.lock("/data", on: fileSystem)
        return try DataDirectory("/data", on: fileSystem, newID: StoreID(rawValue: 7))
    }

    static func group(_ number: Int) -> RaftGroupID { RaftGroupID(topic: topic, partition: number) }

    /// The only replica of a partition.
    static func spec(
        _ number: Int, of name: String = "logs", id: TopicID = topic, assignment: UInt32 = 1,
        settings: TopicSettings = TopicSettings()
    ) -> ReplicaSpec {
        ReplicaSpec(
            group: RaftGroupID(topic: id, partition: number), topic: name,
            content: .partition(
                ReplicaFolder(topic: id, partition: number, assignment: assignment), settings),
            membership: InitialMembership(
                only: ReplicaID(1, of: StoreID(rawValue: 7), assignment: assignment)),
            hasPeers: false)
    }

    /// Opens a topic's partitions, new or not, and waits until each leads or has failed.
    func open(_ name: String, partitionCount: Int, settings: [String: String] = [:]) async throws {
        var values = TopicSettings()
        for (name, value) in settings { try values.set(name, to: value) }
        let specs = (0..<partitionCount).map { Self.spec($0, of: name, settings: values) }
        manager.perform(.open(specs, areNew: false))
        for number in 0..<partitionCount { try await partition(number).waitForLeadership() }
    }

    func partition(_ number: Int) throws -> Partition {
        try #require(manager.partition(of: Self.group(number)))
    }

    func close() async { await manager.close() }

    /// Runs a test with a shard that has no thread.
    static func withShard(
        on fileSystem: any FileSystem, _ body: (LogShard) throws -> Void
    ) throws {
        let disk = DiskContext(
            try directory(on: fileSystem), settings: StorageSettings(), clock: TestClock().clock)
        defer { disk.close() }
        try body(LogShard(on: disk, hooks: ReplicaHooks(), hasPeers: false, records: []))
    }
}

/// Collects values from other threads.
final class Collector<Value: Sendable>: Sendable {
    private let values = Mutex<[Value]>([])

    var all: [Value] { values.withLock { $0 } }

    func add(_ value: Value) { values.withLock { $0.append(value) } }
}
