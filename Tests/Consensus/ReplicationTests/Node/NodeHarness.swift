// SPDX-License-Identifier: Apache-2.0

import CommitLog
import Disk
import RaftCore
import Records
import Replication
import SimulatedDisk

/// Several nodes with a replica of one group each, on in-memory disks and an in-memory network.
///
/// Messages are delivered and syncs run only when the test requests it, in order.
final class NodeHarness {
    let group = RaftGroupID(high: 1, low: 2, partition: 0)
    let ids: [ReplicaID]
    var disks: [SimulatedFileSystem]
    var nodes: [ReplicaNode?]
    var network: [NodeMessage] = []
    var settings = RaftSettings()
    var logSettings = LogSettings()
    var cacheBytesMax = 8 << 20
    /// The limit for the caches of all replicas of a node.
    var cachesBytesMax = 256 << 20
    var copyBytesPerSecond: Int?
    var syncing = SyncPolicy.always
    /// The number of initial voters; all nodes if `nil`.
    var votersAtFirst: Int?
    /// The node whose replica leads the group first; none if `nil`.
    var firstLeader: Int?
    /// The number of times that entries were read from a log for a follower.
    private(set) var readCount = 0
    /// Nodes whose messages are lost in both directions.
    var cut: Set<UInt64> = []
    /// Selects further messages that are lost.
    var drops: (PeerMessage) -> Bool = { _ in false }
    /// The nodes whose syncs do not complete.
    var stalled: Set<Int> = []
    private(set) var events: [[ReplicaEvent]]
    /// The outcomes of each node's appends, in order.
    private(set) var outcomes: [[Bool]]
    /// Sync rounds that have begun.
    private var rounds: [SyncRound?]
    private var starts: UInt64 = 0

    init(_ count: Int) {
        ids = (1...count).map { ReplicaID(node: UInt64($0), incarnation: 7) }
        disks = (1...count).map { SimulatedFileSystem(seed: UInt64($0)) }
        nodes = Array(repeating: nil, count: count)
        events = Array(repeating: [], count: count)
        outcomes = Array(repeating: [], count: count)
        rounds = Array(repeating: nil, count: count)
    }

    func start(_ number: Int) throws {
        try startNode(number)
        try open(number)
    }

    /// Starts a node without its replica.
    func startNode(_ number: Int) throws {
        starts += 1
        let disk = disks[number]
        try disk.createDirectory("/store/log")
        try disk.syncDirectory("/store")
        try disk.syncDirectory("/")
        let journal = try HardStateJournal(directory: "/store", on: disk, sizeMax: 800)
        var nodeSettings = ReplicaNode.Settings(
            node: ids[number].node, cluster: 5, incarnation: starts)
        nodeSettings.cacheBytesMax = cachesBytesMax
        nodeSettings.copyBytesPerSecond = copyBytesPerSecond
        nodes[number] = ReplicaNode(
            nodeSettings, journal: journal,
            now: NodeTime(wall: Timestamp(milliseconds: 1), milliseconds: 0))
        rounds[number] = nil
    }

    /// Opens the replica of a node that runs.
    func open(_ number: Int) throws {
        guard let node = nodes[number] else { preconditionFailure("the node does not run") }
        var replicaSettings = ReplicaSettings(
            id: ids[number], group: group,
            bootstrap: Configuration(voters: Array(ids.prefix(votersAtFirst ?? ids.count))),
            log: logSettings)
        replicaSettings.raft = settings
        replicaSettings.leadsFirst = number == firstLeader
        replicaSettings.cacheBytesMax = cacheBytesMax
        replicaSettings.syncing = syncing
        let replica = try Replica(
            replicaSettings, directory: "/store/log", logGroup: 99, on: disks[number],
            record: node.journal.record(of: group, incarnation: ids[number].incarnation),
            now: Timestamp(milliseconds: 1), seed: node.settings.incarnation)
        node.add(replica)
    }

    func startAll() throws { for number in ids.indices { try start(number) } }

    /// Cuts a node's power; unsynced writes may be lost.
    func crash(_ number: Int) {
        nodes[number] = nil
        disks[number].crash()
    }

    func replica(_ number: Int) -> Replica? { nodes[number]?.replica(of: group) }

    var leader: Int? { ids.indices.first { replica($0)?.isReady == true } }

    /// Calls a node and performs its outputs, except syncs.
    func turn(_ number: Int, _ body: (ReplicaNode) -> Void = { _ in }) {
        guard let node = nodes[number] else { return }
        body(node)
        var wanted = node.endTurn()
        while !wanted.isEmpty {
            for output in wanted { perform(output, of: number, node) }
            wanted = node.endTurn()
        }
        node.replica(of: group)?.raft.checkInvariants()
        node.replica(of: group)?.log.checkInvariants()
    }

    private func perform(_ output: ReplicaNode.Output, of number: Int, _ node: ReplicaNode) {
        switch output {
        case .send(let message): network.append(message)
        case .sync(let round): rounds[number] = round
        case .read(let read):
            readCount += 1
            node.endRead(read, read.run())
        case .remove(_, let removal): _ = removal.run()
        case .answered(_, let count, let areCommitted):
            outcomes[number] += repeatElement(areCommitted, count: count)
        case .event(_, let event): events[number].append(event)
        case .changed, .expired, .journalFailed: break
        }
    }

    /// Completes the sync round that a node has begun, if any.
    func sync(_ number: Int) {
        guard let round = rounds[number] else { return }
        rounds[number] = nil
        turn(number) { $0.endSync(round, round.parts.map { $0.run() }) }
    }

    /// Passes an input to a node's core.
    func perform(_ input: Input, at number: Int) {
        turn(number) { $0.perform(input, of: group) }
    }

    func tick(_ number: Int) {
        turn(number) { $0.now.milliseconds += $0.settings.tickMilliseconds }
    }

    /// Lets a node apply retention.
    func keepHouse(_ number: Int) {
        turn(number) { $0.now.milliseconds += $0.settings.housekeepingMilliseconds }
        settle()
    }

    /// Delivers messages and syncs until no work is left.
    ///
    /// - Parameter synced: The nodes whose disks complete syncs; all if `nil`.
    func settle(syncing synced: [Int]? = nil) {
        for _ in 0..<1000 {
            let messages = network
            network = []
            for var message in messages
            where !cut.contains(message.from) && !cut.contains(message.to) {
                message.messages.removeAll(where: drops)
                turn(Int(message.to) - 1) { $0.receive(message) }
            }
            let syncing = synced ?? ids.indices.filter { !stalled.contains($0) }
            for number in syncing { sync(number) }
            if network.isEmpty, syncing.allSatisfy({ rounds[$0] == nil }) { return }
        }
        preconditionFailure("the nodes do not come to rest")
    }

    /// Advances time until a leader knows the commit index.
    func elect() -> Int? {
        for _ in 0..<200 {
            for number in ids.indices { tick(number) }
            settle()
            if let leader { return leader }
        }
        return nil
    }

    func run(ticks: Int) {
        for _ in 0..<ticks {
            for number in ids.indices { tick(number) }
            settle()
        }
    }

    /// Appends one record; returns its offset.
    @discardableResult
    func append(_ text: String, at number: Int) -> Offset? {
        var offset: Offset?
        turn(number) { offset = $0.append(text, to: group) }
        return offset
    }

    /// Returns the values visible to a node's readers.
    func values(_ number: Int) throws -> [String] {
        guard let replica = replica(number) else { return [] }
        return try replica.records().map { String(decoding: $0.value ?? [], as: UTF8.self) }
    }
}
