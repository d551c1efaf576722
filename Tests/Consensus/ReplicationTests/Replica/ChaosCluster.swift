// SPDX-License-Identifier: Apache-2.0

import Bytes
import CommitLog
import Disk
import RaftCore
import Records
import Replication
import SimulatedDisk

/// Nodes with a replica of one group each, whose messages, syncs and restarts a seed controls.
///
/// Every message is encoded and decoded. The cluster records each committed entry by index, and
/// fails if a node commits a different one there.
final class ChaosCluster {
    struct Broken: Error, CustomStringConvertible {
        var description: String
    }

    /// The faults that a test allows.
    struct Manners {
        var crashes = true
        var losses = true
        var fullDisks = false
        var failingDisks = false
        var retention = false
        var isQuiet = false
    }

    static let group = GroupID(high: 3, low: 4, partition: 5)
    static let now = Timestamp(milliseconds: 1_000)

    let ids: [ReplicaID]
    let disks: [SimulatedFileSystem]
    let manners: Manners
    private(set) var nodes: [ReplicaNode?]
    private var rounds: [SyncRound?]
    private var network: [(from: Int, to: Int, bytes: [UInt8])] = []
    /// Nodes that exchange no messages with the others; both sides go on.
    private(set) var lost: Set<Int> = []
    var random: SplitMix64
    private var starts: UInt64 = 0
    private var settings = RaftSettings()
    private var logSettings = LogSettings()
    private let cacheBytesMax: Int

    /// The committed entries by index, from 1.
    private(set) var committed: [LogEntry?] = []
    /// Appended records without an outcome.
    private var waiting: [[String]]
    private(set) var acknowledged: Set<String> = []
    private(set) var appendedCount = 0
    private(set) var crashCount = 0

    init(_ count: Int, seed: UInt64, manners: Manners) {
        self.manners = manners
        random = SplitMix64(seed: seed)
        ids = (1...count).map { ReplicaID(node: UInt64($0), life: 40 + UInt64($0)) }
        disks = (1...count).map { SimulatedFileSystem(seed: seed &* 31 &+ UInt64($0)) }
        nodes = Array(repeating: nil, count: count)
        rounds = Array(repeating: nil, count: count)
        waiting = Array(repeating: [], count: count)
        settings.electionTicks = Int.random(in: 4...12, using: &random)
        settings.heartbeatTicks = Int.random(in: 1...3, using: &random)
        settings.messageEntriesMax = [1, 2, 50].randomElement(using: &random) ?? 1
        settings.tailEntriesMax = [1, 8, 4096].randomElement(using: &random) ?? 1
        settings.inflightMessagesMax = Int.random(in: 1...8, using: &random)
        if manners.isQuiet { settings.quietTicks = Int.random(in: 2...6, using: &random) }
        logSettings.segmentSizeMax = [1024, 2048, 1 << 20].randomElement(using: &random) ?? 1024
        logSettings.checkpointInterval = 4096
        if manners.retention {
            logSettings.retentionSize = 2048
            logSettings.segmentSizeMax = 1024
        }
        cacheBytesMax = [1, 500, 1 << 20].randomElement(using: &random) ?? 1
    }

    // MARK: Starts and crashes

    func start(_ number: Int) throws {
        starts += 1
        let disk = disks[number]
        try disk.createDirectory("/store/log")
        try disk.syncDirectory("/store")
        try disk.syncDirectory("/")
        let journal = try HardStateJournal(
            directory: "/store", on: disk, sizeMax: 2048, reserve: 256)
        var wanted = ReplicaSettings(
            id: ids[number], group: Self.group, bootstrap: Configuration(voters: ids),
            log: logSettings)
        wanted.raft = settings
        wanted.cacheBytesMax = cacheBytesMax
        let replica = try Replica(
            wanted, directory: "/store/log", logGroup: 99, on: disk,
            record: journal.record(of: Self.group, life: ids[number].life), now: Self.now,
            seed: starts &* 977)
        let node = ReplicaNode(
            ReplicaNode.Settings(node: ids[number].node, cluster: 5, incarnation: starts),
            journal: journal, now: NodeTime(wall: Self.now, milliseconds: 0))
        node.add(replica)
        nodes[number] = node
        rounds[number] = nil
    }

    func crash(_ number: Int, powerCut: Bool) {
        nodes[number] = nil
        rounds[number] = nil
        waiting[number] = []
        crashCount += 1
        disks[number].faults = FaultPlan()
        if powerCut { disks[number].crash() } else { disks[number].crashKeepingCache() }
    }

    func replica(_ number: Int) -> Replica? { nodes[number]?.replica(of: Self.group) }

    var leader: Int? {
        living.filter { replica($0)?.isReady == true }
            .max { (replica($0)?.raft.term ?? .zero) < (replica($1)?.raft.term ?? .zero) }
    }

    // MARK: Turns

    func turn(_ number: Int, _ body: (ReplicaNode) throws -> Void = { _ in }) throws {
        guard let node = nodes[number] else { return }
        try body(node)
        var wanted = node.endTurn()
        while !wanted.isEmpty {
            for output in wanted { try perform(output, of: number, node) }
            wanted = node.endTurn()
        }
        guard let replica = node.replica(of: Self.group) else { return }
        if replica.log.failure == nil, node.journal.failure == nil {
            replica.raft.checkInvariants()
            replica.log.checkInvariants()
        }
    }

    private func perform(
        _ output: ReplicaNode.Output, of number: Int, _ node: ReplicaNode
    ) throws {
        switch output {
        case .send(let message):
            let to = Int(message.to) - 1
            guard lost.contains(number) == lost.contains(to) else { return }
            network.append((number, to, message.encoded))
            if network.count > 300 { network.removeFirst(100) }
        case .sync(let round): rounds[number] = round
        case .read(let read): node.endRead(read, read.run())
        case .remove(_, let removal): _ = removal.run()
        case .answered(_, let count, let areCommitted):
            if areCommitted { acknowledged.formUnion(waiting[number].prefix(count)) }
            waiting[number].removeFirst(count)
        case .event(_, .committed(let index)): try noteCommit(index, of: number)
        case .event, .changed, .expired, .journalFailed: break
        }
    }

    private func noteCommit(_ index: LogIndex, of number: Int) throws {
        guard !lost.contains(number), let replica = replica(number), replica.log.failure == nil
        else { return }
        let first = max(replica.log.firstIndex, LogIndex(1))
        guard index >= first else { return }
        var entries: [LogEntry] = []
        do {
            let from = max(first, LogIndex(UInt64(max(1, Int(index.rawValue) - 200))))
            entries = try replica.log.entryReader().read(
                from: from, through: index, bytesMax: .max)
            for (step, entry) in entries.enumerated() {
                let place = Int(from.rawValue) + step - 1
                while committed.count <= place { committed.append(nil) }
                if let known = committed[place] {
                    guard known == entry else {
                        throw Broken(
                            description: "two entries are committed at \(place + 1): "
                                + "\(known.term) and, at node \(number), \(entry.term)")
                    }
                } else {
                    committed[place] = entry
                }
            }
        } catch let error as LogError {
            // The disk may stop during the call.
            guard disks[number].isStopped else { throw error }
        }
    }

    // MARK: Events

    func tick(_ number: Int) throws {
        try turn(number) { $0.now.milliseconds += $0.settings.tickMilliseconds }
    }

    func deliver(_ place: Int, keeping: Bool) throws {
        let (_, to, bytes) = network[place]
        if !keeping { network.remove(at: place) }
        let message = try NodeMessage(decoding: EntryBytes(copying: bytes))
        try turn(to) { $0.receive(message) }
    }

    func endSync(_ number: Int) throws {
        guard let round = rounds[number] else { return }
        rounds[number] = nil
        try turn(number) { $0.endSync(round, round.parts.map { $0.run() }) }
    }

    func append(_ number: Int, count: Int) throws {
        guard replica(number)?.raft.role == .leader else { return }
        var batches: [BatchBuffer] = []
        var texts: [String] = []
        for _ in 0..<count {
            appendedCount += 1
            texts.append("r\(appendedCount)")
            var builder = BatchBuilder()
            builder.append(
                key: nil, value: Array("r\(appendedCount)".utf8),
                timestamp: Timestamp(milliseconds: 5))
            batches.append(builder.finish(nextCapacity: 0))
        }
        try turn(number) { node in
            guard let replica = node.replica(of: Self.group) else { return }
            let bytes = batches.reduce(0) { $0 + $1.count }
            let result = try? node.append(batches, bytes: bytes, to: replica)
            for (text, outcome) in zip(texts, result?.outcomes ?? []) {
                if case .appended = outcome { waiting[number].append(text) }
            }
        }
    }

    func retain(_ number: Int) throws {
        try turn(number) { $0.now.milliseconds += $0.settings.housekeepingMilliseconds }
    }

    /// Performs one random step.
    func step() throws {
        let number = Int.random(in: ids.indices, using: &random)
        if disks[number].isStopped || hasFailed(number) { crash(number, powerCut: coin(2)) }
        switch Int.random(in: 0..<200, using: &random) {
        case 0..<16: try tick(number)
        case 16..<110:
            guard !network.isEmpty else { return }
            let place =
                coin(3) ? Int.random(in: network.indices, using: &random) : 0
            if manners.losses, coin(12) {
                network.remove(at: place)
            } else {
                try deliver(place, keeping: manners.losses && coin(10))
            }
        case 110..<180: try endSync(number)
        case 180..<193: try append(number, count: Int.random(in: 1...4, using: &random))
        case 193: if manners.retention { try retain(number) }
        case 194: if coin(3) { try harm(number) }
        default: if nodes[number] == nil { try revive(number) }
        }
    }

    private func hasFailed(_ number: Int) -> Bool {
        guard let node = nodes[number] else { return false }
        return node.journal.failure != nil || replica(number)?.log.failure != nil
    }

    private func harm(_ number: Int) throws {
        guard nodes[number] != nil else { return try revive(number) }
        switch Int.random(in: 0..<6, using: &random) {
        case 0 where manners.crashes: crash(number, powerCut: coin(2))
        case 1 where manners.crashes:
            disks[number].crashAfter(calls: Int.random(in: 1...12, using: &random))
        case 2 where manners.fullDisks:
            disks[number].faults.capacity =
                disks[number].usedSpace + UInt64.random(in: 0...2000, using: &random)
        case 3 where manners.failingDisks: disks[number].faults.sync = .onCall(2)
        case 4 where manners.failingDisks: disks[number].faults.write = .onCall(2)
        default: disks[number].faults = FaultPlan()
        }
    }

    /// Starts a node; the disk may stop during the start.
    private func revive(_ number: Int) throws {
        do {
            try start(number)
        } catch {
            guard disks[number].isStopped || manners.fullDisks || manners.failingDisks else {
                throw error
            }
            if let error = error as? HardStateError, case .promiseLost = error { throw error }
            crash(number, powerCut: coin(2))
        }
    }

    private func coin(_ sides: Int) -> Bool { Int.random(in: 0..<sides, using: &random) == 0 }

    // MARK: Convergence

    /// The nodes that are not lost.
    var living: [Int] { ids.indices.filter { !lost.contains($0) } }

    /// Ends all faults of the nodes that are not lost.
    private func endFaults() throws {
        for number in living {
            if disks[number].isStopped || hasFailed(number) { crash(number, powerCut: true) }
            disks[number].crashAfter(calls: nil)
            disks[number].faults = FaultPlan()
            if nodes[number] == nil { try start(number) }
        }
    }

    /// Separates nodes from the others for good, and restores the group on the others.
    ///
    /// - Returns: Whether they had lost their majority.
    func recover(without lost: Set<Int>) throws -> Bool {
        self.lost = lost
        network.removeAll { lost.contains($0.from) != lost.contains($0.to) }
        try endFaults()
        // Nobody knows what the lost nodes alone have committed.
        let known = living.compactMap { replica($0)?.raft.commit.rawValue }.max() ?? 0
        committed.removeLast(max(0, committed.count - Int(known)))
        let survivors = living.compactMap { replica($0)?.raft.survivor }
        guard case .restoration(let id) = Survivors.outlook(of: survivors) else { return false }
        let number = Int(id.node) - 1
        try turn(number) {
            $0.perform(
                .restore(
                    learners: survivors.map(\.id).filter { $0 != id },
                    term: Survivors.nextTerm(after: survivors)),
                of: Self.group)
        }
        return true
    }

    /// Ends all faults, and advances time until all nodes have the same committed records.
    func converge() throws {
        try endFaults()
        for round in 0..<600 {
            for number in living { try tick(number) }
            try settle()
            if round % 20 == 19, let leader { try append(leader, count: 1) }
            if round > 40, isConverged { return }
        }
        let states = ids.indices.map { number -> String in
            guard let raft = replica(number)?.raft else { return "down" }
            return "\(raft.role) term \(raft.term) last \(raft.lastIndex) commit \(raft.commit)"
        }
        throw Broken(description: "no agreement: \(states)")
    }

    private func settle() throws {
        for _ in 0..<1500 {
            while !network.isEmpty { try deliver(0, keeping: false) }
            for number in ids.indices {
                while rounds[number] != nil { try endSync(number) }
            }
            if network.isEmpty { return }
        }
        let messages = network.compactMap {
            try? NodeMessage(decoding: EntryBytes(copying: $0.bytes)).messages.map(\.message)
        }
        throw Broken(description: "messages without end: \(messages)")
    }

    private var isConverged: Bool {
        guard let leader, let last = replica(leader)?.raft.lastIndex else { return false }
        return living.allSatisfy {
            replica($0)?.raft.commit == last && replica($0)?.raft.lastIndex == last
        }
    }

    /// Returns the values visible to a node's readers, by offset.
    func values(_ number: Int) throws -> [Int64: String] {
        guard let replica = replica(number) else { return [:] }
        return try replica.records().reduce(into: [:]) { values, record in
            values[record.offset.rawValue] = String(decoding: record.value ?? [], as: UTF8.self)
        }
    }
}
