// SPDX-License-Identifier: Apache-2.0

internal import ClusterCore
internal import ControlCore
internal import Coordinators
internal import Faults
internal import HostCore
internal import PartitionRuntime
internal import Records
internal import Replication
internal import Threading

/// Finds the coordinators of consumer groups in the cluster, and connects those here to it.
struct GroupDirectory: Sendable {
    let groups: GroupCoordinator
    let queries: PartitionQueries
    let control: ControlPlane

    private var view: SharedView { queries.view }

    /// Starts the coordinators of this server.
    func start(areMoving: Bool, shares: ShareService) {
        queries.peers.register(PositionsCall.self) { call throws(Fault) in
            guard let positions = await groups.positions(ofPart: call.part, ledBy: call.leader)
            else {
                throw Fault(.notLeader, "server \(view.own) is not the coordinator of these groups")
            }
            return PositionsCall.Response(positions: positions)
        }
        let catalog = queries.catalog
        let router = TransactionRouter(directory: self)
        router.registerCalls()
        var source = TopicSource(
            topics: { catalog.topics },
            topic: { name throws(Fault) in try catalog.entry(name).description },
            partition: { id, number throws(Fault) in try catalog.partition(id, number) },
            find: { query, partition throws(Fault) in try await queries.find(query, in: partition)
            },
            backlog: { partition, offset throws(Fault) in
                try await queries.backlog(of: partition, from: offset)
            },
            describe: { await queries.describe($0) },
            // The only error is the lack of a leader.
            hasLeader: { (try? queries.leader(of: $0)) != nil },
            catchUp: { () throws(Fault) in
                try await control.request { $0.proposals.catchUp(then: $1) }
            },
            groupsLedBy: { server in Set(view.read { $0.groups(ledBy: server) }) },
            remotePositions: { await positions(ofPart: $0) })
        source.retainedIDs = { view.read { $0.state.deletedCopies.map(\.id.number) } }
        source.version = { catalog.version }
        source.callServers = { router.send($0, reply: $1) }
        source.allocateProducerID = { router.allocateProducerID(then: $0) }
        source.resumeShare = { key in shares.thread.submit { $0.remind(of: key) } }
        groups.start(replicas: queries.replicas, topics: source, areMoving: areMoving)
    }

    private func positions(ofPart part: Int) async -> [GroupPosition]? {
        guard let leader = coordinator(ofPart: part), leader != view.own else { return nil }
        // Earlier releases do not know the call, and another coordinator takes over soon.
        return try? await queries.peers.call(leader, PositionsCall(part: part, leader: view.own))
            .positions
    }

    /// The server that coordinates the groups of a partition; `nil` if there is none at the moment.
    func coordinator(ofPart part: Int) -> UInt32? {
        groups.coordinatesAll
            ? view.own : queries.leadership(of: GroupsTopic.id, partition: part)?.leader
    }

    /// The server that coordinates a group; `nil` if there is none at the moment.
    func coordinator(of group: String) -> UInt32? {
        groups.coordinates(group) ? view.own : coordinator(ofPart: GroupsTopic.partition(of: group))
    }

    /// The servers that coordinate groups.
    func coordinators() throws(Fault) -> Set<UInt32> {
        let servers = (0..<GroupsTopic.partitionCount).compactMap(coordinator(ofPart:))
        guard servers.count == GroupsTopic.partitionCount else {
            throw Fault(.notLeader, "some groups currently have no coordinator")
        }
        return Set(servers)
    }
}
