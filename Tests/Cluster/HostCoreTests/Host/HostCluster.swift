// SPDX-License-Identifier: Apache-2.0

import ClusterCore
import CommitLog
import Disk
import Faults
import HostCore
import RaftCore
import Records
import Replication
import SimulatedDisk
import Testing

/// The hosts of servers 1 to 3, each with a replica of one group, and a clock that the test moves.
final class HostCluster {
    static let group = RaftGroupID(topic: TopicID(high: 1, low: 1), partition: 0)

    private var hosts: [ReplicaHost] = []
    /// The data directory and the replica spec of each server.
    private(set) var stores: [(directory: DataDirectory, spec: ReplicaSpec)] = []
    private var now: Int64 = 0
    private var messages: [NodeMessage] = []
    /// The reports of each server so far.
    private var reports: [UInt32: [ReplicaReport]] = [:]
    /// The senders and receivers of all messages so far.
    var routes: Set<[UInt64]> = []

    /// Whether the servers reach a controller, which confirms that the targets are current.
    var confirmsTargets = true

    /// The time that a sync round takes.
    var syncMilliseconds: Int64 = 0
    /// The rounds that are running, with their ends.
    private var rounds: [(end: Int64, round: SyncRound, node: ReplicaNode)] = []
    /// Whether a leader's requests to campaign get lost.
    var dropsTransfers = false
    private(set) var droppedTransferCount = 0

    static func id(_ server: UInt32) -> ReplicaID {
        ReplicaID(server, of: StoreID(rawValue: UInt128(server)), assignment: 1)
    }

    /// Runs the hosts until the first voter leads.
    ///
    /// - Parameter voters: The initial voters; the other replicas wait to be added.
    init(
        voters: [UInt32] = [1, 2, 3], group: RaftGroupID = group,
        settings: TopicSettings = TopicSettings(), leadershipTransferDelay: Int64 = 0,
        cluster: UInt64? = nil
    ) throws {
        for server in UInt32(1)...3 {
            let disk = SimulatedFileSystem(modelsPowerCuts: false)
            try disk.createDirectory("/data")
            let store = StoreID(rawValue: UInt128(server))
            let directory = try DataDirectory("/data", on: disk, newID: store)
            var identity = NodeIdentity(store: store)
            identity.server = server
            identity.cluster = cluster
            let host = ReplicaHost(
                ReplicaNode(
                    ReplicaNode.Settings(identity, hasPeers: true),
                    journal: try directory.openJournal(), now: time),
                leadershipTransferDelay: leadershipTransferDelay)
            let spec = ReplicaSpec(
                group: group, topic: "logs",
                content: .partition(ReplicaFolder(topic: group.topic, partition: 0), settings),
                membership: InitialMembership(
                    id: Self.id(server), voters: voters.contains(server) ? voters.map(Self.id) : []),
                hasPeers: true)
            host.add(
                try spec.open(in: directory, record: nil, now: time.wall, seed: UInt64(server)),
                spec)
            hosts.append(host)
            stores.append((directory, spec))
        }
        run(seconds: 2)
        #expect(leaders == [voters[0]])
    }

    private var time: NodeTime {
        NodeTime(wall: Timestamp(milliseconds: 1_700_000_000_000 + now), milliseconds: now)
    }

    subscript(server: UInt32) -> ReplicaHost { hosts[Int(server) - 1] }

    func replica(_ server: UInt32) -> Replica { self[server].node.sortedReplicas[0] }

    /// The servers whose replicas lead.
    var leaders: [UInt32] { (1...3).filter { replica($0).isReady } }

    /// Gives a command to all hosts.
    func perform(_ command: HostCommand) {
        for host in hosts { host.perform(command) }
    }

    /// Lets time pass; messages and syncs take 10 ms.
    func run(seconds: Int) { run(milliseconds: seconds * 1000) }

    func run(milliseconds: Int) {
        for _ in 0..<(milliseconds / 10) {
            now += 10
            endRounds()
            let arriving = messages
            messages = []
            for (server, host) in zip(UInt32(1)..., hosts) {
                host.node.now = time
                for message in arriving where message.to == server { host.receive(message) }
                if now.isMultiple(of: 1000) { _ = host.tick() }
                let outputs = host.endTurn()
                let new = host.takeReports()
                reports[server, default: []] += new
                for output in outputs { perform(output, at: host.node) }
                for case .targetsUnconfirmed(let targets) in new where confirmsTargets {
                    host.perform(.confirmTargets(targets))
                }
            }
        }
    }

    private func perform(_ output: ReplicaNode.Output, at node: ReplicaNode) {
        switch output {
        case .send(var message):
            let count = message.messages.count
            message.messages.removeAll { dropsTransfers && $0.message.body == .timeoutNow }
            droppedTransferCount += count - message.messages.count
            messages.append(message)
            routes.insert([message.from, message.to])
        case .sync(let round):
            rounds.append((now + syncMilliseconds, round, node))
            endRounds()
        case .read(let read): node.endRead(read, read.run())
        default: break
        }
    }

    private func endRounds() {
        for (end, round, node) in rounds where end <= now {
            node.endSync(round, round.parts.map { $0.run() })
        }
        rounds.removeAll { $0.end <= now }
    }

    /// Removes a server's reports, and returns the values that `select` finds in them.
    func take<Value>(from server: UInt32, _ select: (ReplicaReport) -> Value?) -> [Value] {
        reports.removeValue(forKey: server)?.compactMap(select) ?? []
    }
}
