// SPDX-License-Identifier: Apache-2.0

public import ClusterCore
internal import Completions
public import ControlCore
internal import Coordinators
public import Faults
internal import HostCore
public import PartitionRuntime
internal import Records
internal import Replication

/// Facts about partitions, whichever server leads them.
public struct PartitionQueries: Sendable {
    let catalog: Catalog
    let view: SharedView
    let peers: PeerRouter
    let replicas: ReplicaManager

    // MARK: Leaders

    /// Returns who leads a partition and where its replicas are; `nil` if the topic is gone.
    public func leadership(of id: TopicID, partition number: Int) -> PartitionLeadership? {
        guard let placements = catalog[id]?.topic.placements, placements.indices.contains(number)
        else { return nil }
        return view.read {
            $0.leadership(of: RaftGroupID(topic: id, partition: number), placements[number])
        }
    }

    /// The server to ask as a partition's leader; this one if no other can lead it.
    func leader(of partition: Partition) throws(Fault) -> UInt32 {
        guard !partition.isLeading, view.read({ $0.state.servers.count > 1 }) else {
            return view.own
        }
        guard let leader = view.read({ $0.leader(of: partition.group)?.server }), leader != view.own
        else { throw Fault(.notLeader, "\(partition.name) currently has no leader") }
        return leader
    }

    /// Returns once the partitions of topics that lost their leader a moment ago have another one.
    ///
    /// Clients that are told of no leader, or of one that is gone, may ask again only a second later.
    /// Waits until a second after the loss at most.
    public func awaitElections(where isAsked: (TopicDescription) -> Bool) async {
        guard view.read({ $0.state.servers.count > 1 }) else { return }
        let groups = catalog.topics.filter(isAsked).flatMap { topic in
            (0..<topic.partitionCount).map { RaftGroupID(topic: topic.topicID, partition: $0) }
        }
        let leaders = view.read { view in
            Set(groups.compactMap { view.leader(of: $0)?.server }).intersection(
                view.reachableServers)
        }
        await view.awaitElections(of: groups, lost: await endedServers(among: leaders))
    }

    /// Returns once a partition that lost its leader a moment ago has another one, like
    /// ``awaitElections(where:)``.
    public func awaitElection(of partition: Partition) async {
        if !partition.isLeading { await view.awaitElections(of: [partition.group]) }
    }

    /// Asks servers that count as connected whether they run, and returns those that do not.
    ///
    /// When a process ends, its clients may notice before the other servers do, and ask these for the
    /// next leader at once.
    private func endedServers(among servers: Set<UInt32>) async -> Set<UInt32> {
        await withTaskGroup(of: UInt32?.self) { group in
            for server in servers {
                group.addTask {
                    do throws(Fault) {
                        _ = try await peers.call(server, PresenceCall())
                        return nil
                    } catch {
                        return error.code == .unreachable ? server : nil
                    }
                }
            }
            return await group.reduce(into: []) { ended, server in
                if let server { ended.insert(server) }
            }
        }
    }

    // MARK: Descriptions

    /// Describes partitions as their leaders see them.
    ///
    /// If a leader cannot be asked, another server with a replica describes the partition. If none
    /// can, its state is `elsewhere`, and its offsets and size are 0.
    public func describe(_ partitions: [Partition]) async -> [PartitionDescription] {
        var descriptions: [PartitionDescription] = []
        for partition in partitions { descriptions.append(await partition.describe()) }
        let reachable = view.read { $0.callableServers }
        /// The servers that can still be asked about each partition.
        var sources = partitions.map { servers(among: reachable, toAskAbout: $0)[...] }
        while true {
            var positions: [UInt32: [Int]] = [:]
            for (index, servers) in sources.enumerated() {
                if let server = servers.first { positions[server, default: []].append(index) }
            }
            guard !positions.isEmpty else { return descriptions }
            for (index, description) in await ask(positions, about: partitions) {
                descriptions[index] = description
                sources[index] = []
            }
            for index in positions.values.joined() { sources[index] = sources[index].dropFirst() }
        }
    }

    /// The other servers that may describe a partition, its leader first.
    ///
    /// None if this server leads it. A replica here is a better source than those on third servers.
    private func servers(among reachable: [UInt32], toAskAbout partition: Partition) -> [UInt32] {
        guard !reachable.isEmpty, !partition.isLeading,
            let leadership = leadership(of: partition.group.topic, partition: partition.number)
        else { return [] }
        let leader = reachable.filter { $0 == leadership.leader }
        guard !partition.isHere else { return leader }
        return leader
            + leadership.replicas.filter { $0 != leadership.leader && reachable.contains($0) }
    }

    private func ask(
        _ positions: [UInt32: [Int]], about partitions: [Partition]
    ) async -> [(Int, PartitionDescription)] {
        await withTaskGroup(of: [(Int, PartitionDescription)].self) { group in
            for (server, positions) in positions {
                let call = DescribeCall(groups: positions.map { partitions[$0].group })
                group.addTask {
                    // Another server is asked instead.
                    let found = (try? await peers.call(server, call))?.partitions ?? []
                    guard found.count == positions.count else { return [] }
                    return zip(positions, found).compactMap { index, found in
                        found.map { (index, $0) }
                    }
                }
            }
            return await group.reduce(into: []) { $0 += $1 }
        }
    }

    // MARK: Offsets

    /// Finds an offset at the partition's leader.
    ///
    /// - Throws: ``Faults/ErrorCode/notLeader`` if there is no leader at the moment;
    ///   ``Faults/ErrorCode/unreachable`` and ``Faults/ErrorCode/deadlineExceeded`` if it does not
    ///   answer; errors of ``Partition/find(_:)``.
    public func find(_ query: OffsetQuery, in partition: Partition) async throws(Fault)
        -> FoundOffset
    {
        let leader = try leader(of: partition)
        guard leader != view.own else { return try await partition.find(query) }
        return try await peers.call(leader, FindCall(group: partition.group, query: query)).found
    }

    /// Measures the records after a committed offset at the partition's leader.
    func backlog(of partition: Partition, from committed: Offset) async throws(Fault) -> Backlog {
        let leader = try leader(of: partition)
        guard leader != view.own else {
            return try await Backlog.measure(partition, from: committed)
        }
        let call = BacklogCall(
            group: partition.group, committed: committed, now: replicas.disk.clock.now)
        return try await peers.call(leader, call).backlog
    }

    // MARK: Calls of other servers

    func registerCalls() {
        peers.register(PresenceCall.self) { _ in NoContent() }
        peers.register(DescribeCall.self) { call in
            var descriptions: [PartitionDescription?] = []
            for group in call.groups {
                // This server may not know the topic yet, or no more.
                let partition = try? catalog.partition(group.topic, Int(group.partition))
                descriptions.append(partition?.isHere == true ? await partition?.describe() : nil)
            }
            return DescribeCall.Response(partitions: descriptions)
        }
        peers.register(ForecastCall.self) { await answer($0) }
        peers.register(FindCall.self) { call throws(Fault) in
            FindCall.Response(found: try await ledPartition(of: call.group).find(call.query))
        }
        peers.register(BacklogCall.self) { call throws(Fault) in
            BacklogCall.Response(
                backlog: try await Backlog.measure(
                    ledPartition(of: call.group), from: call.committed))
        }
    }

    private func ledPartition(of group: RaftGroupID) throws(Fault) -> Partition {
        try ledPartition(group.topic, Int(group.partition))
    }

    func ledPartition(_ topic: TopicID, _ number: Int) throws(Fault) -> Partition {
        let partition = try catalog.partition(topic, number)
        guard partition.isLeading else {
            throw Fault(.notLeader, "server \(view.own) is not the leader of \(partition.name)")
        }
        return partition
    }
}
