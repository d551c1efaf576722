// SPDX-License-Identifier: Apache-2.0

import ClusterCore
import Disk
import Faults
import GroupCore
import HostCore
import Logging
import Meters
import PartitionRuntime
import Records
import Replication
import SimulatedDisk
import TestSupport
import Testing
import Traces

@testable import Coordinators

/// The replicas and coordinators of one server, with the test as their control plane.
struct TestServer {
    let replicas: ReplicaManager
    let groups: GroupCoordinator
    /// The partitions of the groups topic; none in the layout of a standalone server.
    let partitions: [Partition]

    /// The id of the topic `logs`.
    static let topicID = TopicID(high: 1, low: 1)
    static let logger = Logger(label: "test") { _ in SwiftLogNoOpLogHandler() }

    /// A disk with a data directory that survives a power cut.
    static func disk(seed: UInt64 = 1) throws -> SimulatedFileSystem {
        let disk = SimulatedFileSystem(seed: seed)
        try disk.createDirectory("/data")
        try disk.syncDirectory("/")
        return disk
    }

    /// Starts a server, and waits until its groups are loaded unless they are to be moved.
    init(
        _ disk: SimulatedFileSystem, layout: GroupCoordinator.Layout = .folder,
        snapshotSizeMin: Int = 4 << 20, topics: TopicSource = .fake()
    ) async throws {
        let directory = try DataDirectory("/data", on: disk, newID: StoreID(rawValue: 7))
        let identity = NodeIdentity(store: directory.storeID)
        let groups = GroupCoordinator(
            layout: layout, settings: GroupSettings(), snapshotSizeMin: snapshotSizeMin,
            logger: Self.logger)
        var hooks = ReplicaHooks()
        hooks.leadership = groups.lead
        var settings = StorageSettings()
        settings.diskReserveBytes = 0
        settings.scrubBytesPerSecond = 0
        let replicas = try ReplicaManager(
            directory: directory, identity: identity, hasPeers: false,
            settings: settings, clock: .system, meters: ServerMeters(), traces: SpanRecorder(),
            logger: Self.logger, hooks: hooks)
        replicas.release()
        let areMoving = try layout == .topic && GroupCoordinator.needsMove(in: directory)
        let specs = layout == .topic ? try Self.groupsSpecs(of: identity) : []
        replicas.perform(.open(specs, areNew: false))
        groups.start(replicas: replicas, topics: topics, areMoving: areMoving)
        (self.replicas, self.groups) = (replicas, groups)
        partitions = specs.compactMap { replicas.partition(of: $0.group) }
        for partition in partitions { try await partition.waitForLeadership() }
        if !areMoving { try await waitForCoordinators() }
    }

    private static func groupsSpecs(of identity: NodeIdentity) throws -> [ReplicaSpec] {
        var settings = TopicSettings()
        for setting in GroupsTopic.settings { try settings.set(setting.name, to: setting.value) }
        return (0..<GroupsTopic.partitionCount).map { number in
            ReplicaSpec(
                group: RaftGroupID(topic: GroupsTopic.id, partition: number),
                topic: GroupsTopic.name,
                content: .partition(
                    ReplicaFolder(topic: GroupsTopic.id, partition: number), settings),
                membership: InitialMembership(only: identity.replica), hasPeers: false)
        }
    }

    func waitForCoordinators() async throws {
        try await eventually("all coordinators serve") {
            groups.coordinators.count(where: \.isServing) == groups.layout.partCount
        }
    }

    /// Commits an offset in `logs-0`; returns the error.
    func commit(_ offset: Int64, of group: String = "readers", metadata: String = "") async
        -> GroupError?
    {
        let entry = OffsetCommit.Entry(
            topic: "logs", topicID: Self.topicID.number, partition: 0, offset: Offset(offset),
            metadata: metadata)
        return await groups.offsetCommit(OffsetCommit(groupID: group, entries: [entry])).errors[0]
    }

    /// The committed offset in `logs-0`.
    func committed(of group: String = "readers") async -> Int64? {
        let answer = await groups.offsetFetch(OffsetFetch(groupID: group, topics: nil))
        #expect(answer.error == nil)
        return answer.topics.first?.rows.first?.committed?.offset.rawValue
    }

    func close() async {
        await groups.stop()
        await replicas.close()
    }

    /// Cuts the power, closes the server and starts the machine again.
    func powerCut(_ disk: SimulatedFileSystem) async {
        disk.stop()
        await close()
        disk.crash()
    }
}

extension TopicSource {
    /// A server that may know the topic `logs`, but has none of its partitions.
    static func fake(
        hasTopic: @escaping @Sendable () -> Bool = { true },
        catchUp: @escaping @Sendable () async throws(Fault) -> Void = {},
        remotePositions: @escaping @Sendable (Int) async -> [GroupPosition]? = { _ in nil }
    ) -> TopicSource {
        let logs = TopicDescription(
            name: "logs", topicID: TestServer.topicID, partitionCount: 1, isInternal: false,
            settings: [])
        let elsewhere = Fault(.notLeader, "the partition is on another server")
        return TopicSource(
            topics: { hasTopic() ? [logs] : [] },
            topic: { (_) throws(Fault) in
                guard hasTopic() else { throw Fault(.topicNotFound, "the topic is unknown") }
                return logs
            },
            partition: { (_, _) throws(Fault) in throw elsewhere },
            find: { (_, _) throws(Fault) in throw elsewhere },
            backlog: { (_, _) throws(Fault) in throw elsewhere }, describe: { _ in [] },
            hasLeader: { _ in true },
            catchUp: catchUp,
            groupsLedBy: { $0 == 2 ? [RaftGroupID(topic: logs.topicID, partition: 0)] : [] },
            remotePositions: remotePositions)
    }
}
