// SPDX-License-Identifier: Apache-2.0

import CommitLog
import RaftCore
import Records
import Replication
import SimulatedDisk

/// Several nodes that share many groups, on in-memory disks and an in-memory network.
final class Fleet {
    static let now = Timestamp(milliseconds: 1)

    let groups: [RaftGroupID]
    let ids: [ReplicaID]
    let disks: [SimulatedFileSystem]
    private(set) var nodes: [ReplicaNode?]
    var settings = RaftSettings()
    var wakesPerTick = 25
    /// The limit for the caches of all replicas of a node.
    var cachesBytesMax = 256 << 20
    /// See `ReplicaNode.Settings.waitingBytesMax`.
    var waitingBytesMax = 16 << 20
    /// See `ReplicaNode.Settings.deferralMilliseconds`; `nil` for the default.
    var deferralMilliseconds: Int64?
    /// The nodes whose syncs do not end.
    var hungDisks: Set<Int> = []
    /// The most bytes of entries in one message to a node.
    private(set) var entryBytesMost = 0
    var network: [NodeMessage] = []
    private var rounds: [SyncRound?]
    private(set) var journalFailures: [Int]
    /// The maximum number of messages to one node at the end of one turn.
    private(set) var messagesToOneNode = 0
    /// The total number of messages sent by groups.
    private(set) var groupMessageCount = 0
    /// The total number of messages between nodes, each of which may hold those of many groups.
    private(set) var nodeMessageCount = 0
    /// The total number of sync rounds.
    private(set) var roundCount = 0
    private var starts: UInt64 = 0

    init(nodes count: Int, groups groupCount: Int) {
        groups = (0..<groupCount).map {
            RaftGroupID(high: 8, low: UInt64($0 / 10), partition: UInt32($0))
        }
        ids = (1...count).map { ReplicaID(node: UInt64($0), incarnation: 70 + UInt64($0)) }
        disks = (1...count).map { SimulatedFileSystem(seed: UInt64($0)) }
        nodes = Array(repeating: nil, count: count)
        rounds = Array(repeating: nil, count: count)
        journalFailures = Array(repeating: 0, count: count)
    }

    func makeReplica(_ number: Int, _ group: RaftGroupID, _ journal: HardStateJournal) throws
        -> Replica
    {
        let disk = disks[number]
        let directory = "/store/\(group.partition)"
        try disk.createDirectory(directory)
        try disk.syncDirectory("/store")
        try disk.syncDirectory("/")
        var replicaSettings = ReplicaSettings(
            id: ids[number], group: group, bootstrap: Configuration(voters: ids),
            log: LogSettings())
        replicaSettings.raft = settings
        return try Replica(
            replicaSettings, directory: directory, logGroup: UInt64(group.partition), on: disk,
            record: journal.record(of: group, incarnation: ids[number].incarnation), now: Self.now,
            seed: starts &* 1009 &+ UInt64(group.partition))
    }

    func start(_ number: Int) throws {
        starts += 1
        try disks[number].createDirectory("/store")
        try disks[number].syncDirectory("/")
        let journal = try HardStateJournal(directory: "/store", on: disks[number])
        var nodeSettings = ReplicaNode.Settings(
            node: ids[number].node, cluster: 5, incarnation: starts)
        nodeSettings.wakesPerTick = wakesPerTick
        nodeSettings.cacheBytesMax = cachesBytesMax
        nodeSettings.waitingBytesMax = waitingBytesMax
        if let deferralMilliseconds { nodeSettings.deferralMilliseconds = deferralMilliseconds }
        let node = ReplicaNode(
            nodeSettings, journal: journal, now: NodeTime(wall: Self.now, milliseconds: 0))
        for group in groups { node.add(try makeReplica(number, group, journal)) }
        nodes[number] = node
        rounds[number] = nil
    }

    func startAll() throws { for number in ids.indices { try start(number) } }

    /// Cuts a node's power.
    func crash(_ number: Int) {
        nodes[number] = nil
        disks[number].crash()
    }

    func replica(_ number: Int, _ group: RaftGroupID) -> Replica? {
        nodes[number]?.replica(of: group)
    }

    /// The nodes that lead a group and know its commit index.
    func leaders(of group: RaftGroupID) -> [Int] {
        ids.indices.filter { replica($0, group)?.isReady == true }
    }

    var leaderlessCount: Int { groups.count { leaders(of: $0).isEmpty } }

    func turn(_ number: Int, _ body: (ReplicaNode) -> Void = { _ in }) {
        guard let node = nodes[number] else { return }
        body(node)
        var counts = Array(repeating: 0, count: ids.count + 2)
        for output in node.endTurn() {
            switch output {
            case .send(let message):
                counts[Int(message.to)] += 1
                groupMessageCount += message.messages.count
                nodeMessageCount += 1
                network.append(message)
                let sizes = message.messages.flatMap(\.entries).map(\.size)
                entryBytesMost = max(entryBytesMost, sizes.reduce(0, +))
            case .sync(let round):
                rounds[number] = round
                roundCount += 1
            case .journalFailed: journalFailures[number] += 1
            case .read(let read): node.endRead(read, read.run())
            case .remove, .expired, .changed, .answered, .event: break
            }
        }
        messagesToOneNode = max(messagesToOneNode, counts.max() ?? 0)
    }

    /// Takes the sync round that a node has begun.
    func takeRound(_ number: Int) -> SyncRound? {
        defer { rounds[number] = nil }
        return rounds[number]
    }

    /// Completes the sync round that a node has begun, if any.
    func sync(_ number: Int) {
        guard !hungDisks.contains(number), let round = takeRound(number) else { return }
        turn(number) { $0.endSync(round, round.parts.map { $0.run() }) }
    }

    func tick(_ number: Int) {
        turn(number) { $0.now.milliseconds += $0.settings.tickMilliseconds }
    }

    /// Delivers messages and syncs until no work is left.
    func settle() {
        for _ in 0..<1000 {
            let messages = network
            network = []
            for message in messages {
                turn(Int(message.to) - 1) { $0.receive(message) }
            }
            for number in ids.indices { sync(number) }
            let isSynced = ids.indices.allSatisfy { rounds[$0] == nil || hungDisks.contains($0) }
            if network.isEmpty, isSynced { return }
        }
        preconditionFailure("the nodes do not come to rest")
    }

    func run(ticks: Int) {
        for _ in 0..<ticks {
            for number in ids.indices { tick(number) }
            settle()
        }
    }

    /// Lets time pass, and gives a turn only to the nodes that have asked for one by then.
    func run(milliseconds: Int) {
        for _ in 0..<milliseconds {
            for (number, node) in nodes.enumerated() {
                node?.now.milliseconds += 1
                if node?.idleMilliseconds == 0 { turn(number) }
            }
            settle()
        }
    }

    /// Elects a leader for each group: node n modulo the node count for group n.
    func elect() {
        for number in ids.indices {
            turn(number) { node in
                for (index, group) in groups.enumerated() where index % ids.count == number {
                    node.perform(.campaign, of: group)
                }
            }
        }
        settle()
        for _ in 0..<100 where leaderlessCount > 0 { run(ticks: 1) }
    }

    @discardableResult
    func append(_ text: String, to group: RaftGroupID, at number: Int) -> Offset? {
        var offset: Offset?
        turn(number) { offset = $0.append(text, to: group) }
        return offset
    }
}
