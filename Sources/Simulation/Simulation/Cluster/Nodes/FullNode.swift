// SPDX-License-Identifier: Apache-2.0

internal import CommitLog
internal import DequeModule
internal import Disk
internal import Positions
internal import RaftCore
internal import Records
internal import Replication
internal import SimulatedDisk
internal import SimulationCore

/// A node with the loop, replica, log and journal of a server, over a simulated disk.
///
/// It does for them what a server's storage thread does: it passes on messages and batches, and
/// syncs and reads when the simulator lets these operations complete.
struct FullNode: SimulatedNode {
    typealias Packet = NodeMessage

    /// A caller that waits for the outcome of its append.
    private struct Waiter {
        var index: LogIndex
        var term: Term
        var offset: Int64
        var operation: Int
    }

    static let group = RaftGroupID(high: 0x51, low: 0x4d, partition: 0)
    static let cluster: UInt64 = 0xc0
    static let store = "/store"
    static let directory = "/store/log"

    let id: ReplicaID
    let setup: NodeSetup
    let disk: SimulatedFileSystem
    private(set) var node: ReplicaNode?
    private(set) var replica: Replica?
    var hasFailed = false
    private var random: SplitMix64
    private var pastMarks = Marks()
    private var incarnation: UInt64 = 0
    private(set) var ticks: Int64 = 0
    /// The last entry that the journal must record as durable.
    var vouchedIndex = LogIndex.zero
    /// The last committed and durable entry at an earlier tick.
    var durableBefore: (index: LogIndex, tick: Int64)?
    /// If set, the next start is first rehearsed with a truncated newest segment.
    var lossSeed: UInt64?
    /// The last entry known to be synced when the process ended.
    private var lastSynced = LogIndex.zero
    private var plannedCrash: Crash?

    /// Proposals that the node does not take yet.
    private var heldBack: [Proposal] = []
    private var waiters: Deque<Waiter> = []
    /// Deletions of records that are not committed yet.
    private var deletions: [(start: Offset, term: Term)] = []
    private var round: SyncRound?
    private var reads: [(number: UInt64, read: EntryRead)] = []
    private var operations: UInt64 = 0
    private var knownStart = LogIndex.zero
    private let window = EntryWindow()

    init(_ setup: NodeSetup) {
        id = setup.id
        self.setup = setup
        disk = SimulatedFileSystem(seed: setup.seed)
        random = SplitMix64(seed: setup.seed ^ 0xf0)
        // The incarnation must rise even after the disk was replaced.
        incarnation = setup.id.incarnation << 32
    }

    // MARK: Inspection

    static var sharesStart: Bool { true }
    var isUp: Bool { replica != nil }

    var state: NodeState {
        guard let replica else {
            return NodeState(
                role: .follower, term: .zero, vote: nil, leader: nil, commit: .zero,
                lastIndex: .zero, startIndex: .zero, isReady: false, isQuiet: false)
        }
        let raft = replica.raft
        return NodeState(
            role: raft.role, term: raft.term, vote: raft.hardState.vote, leader: raft.leader,
            commit: raft.commit, lastIndex: raft.lastIndex, startIndex: raft.startIndex,
            isReady: raft.isReady, isQuiet: raft.isQuiet,
            readableFrom: replica.log.logStartOffset.rawValue)
    }

    var configuration: Configuration { replica?.raft.configuration ?? Configuration(voters: []) }
    var durableIndex: LogIndex { replica?.log.syncedIndex ?? lastSynced }
    var writtenIndex: LogIndex { replica?.log.lastIndex ?? .zero }
    var waitingCount: Int { waiters.count + heldBack.count }
    var isDamaged: Bool { replica?.isDamaged ?? false }

    var marks: Marks {
        var marks = pastMarks
        if let replica { marks.formUnion(replica.raft.marks) }
        return marks
    }

    var believedMatches: [(id: ReplicaID, match: LogIndex)] {
        replica?.raft.followers.map { ($0.id, $0.match) } ?? []
    }

    var mustStop: Crash? { disk.isStopped ? plannedCrash ?? .kill : nil }

    func checkInvariants() {
        replica?.raft.checkInvariants()
        replica?.log.checkInvariants()
    }

    // MARK: Start and end

    /// Each tick of the simulator is one of the node's.
    private var time: NodeTime {
        NodeTime(
            wall: Timestamp(milliseconds: 1_000_000 + ticks * 10),
            milliseconds: ticks * Self.tickMilliseconds)
    }

    private static let tickMilliseconds: Int64 = 50

    mutating func start(_ outputs: inout [NodeOutput<Packet>]) throws(Violation) {
        incarnation += 1
        hasFailed = false
        window.forget()
        try rehearseLoss()
        do throws(LogError) {
            try open()
        } catch {
            replica = nil
            node = nil
            guard !disk.isStopped else {
                restoreDisk()
                return
            }
            if case .diskFull = error { return restoreDisk() }
            throw Violation("node \(id) does not start: \(error)")
        }
    }

    private mutating func open() throws(LogError) {
        let (journal, replica) = try openFiles(on: disk, seed: random.next())
        var node = ReplicaNode.Settings(
            node: id.node, cluster: Self.cluster, incarnation: incarnation)
        node.beatTicks = setup.settings.heartbeatTicks
        node.lossTicks = 2 * setup.settings.electionTicks
        node.tickMilliseconds = Self.tickMilliseconds
        // The node's clock advances only by whole ticks.
        node.deferralMilliseconds = setup.seed.isMultiple(of: 2) ? Self.tickMilliseconds : 0
        node.vouchMilliseconds = setup.vouches ? Self.vouchTicks * Self.tickMilliseconds : nil
        let whole = ReplicaNode(node, journal: journal, now: time)
        whole.add(replica)
        self.node = whole
        self.replica = replica
        knownStart = replica.log.firstIndex.previous
    }

    /// Opens the journal and the replica on a disk.
    func openFiles(
        on disk: SimulatedFileSystem, seed: UInt64
    ) throws(LogError) -> (HardStateJournal, Replica) {
        var raft = setup.settings
        raft.isRelaxed = false
        var log = LogSettings()
        log.segmentSizeMax = setup.segmentSizeMax
        log.indexInterval = 512
        log.checkpointInterval = UInt64(setup.segmentSizeMax)
        log.retentionSize = setup.retentionSize
        var settings = ReplicaSettings(
            id: id, group: Self.group, bootstrap: setup.members, log: log)
        settings.raft = raft
        let journal: HardStateJournal
        do throws(FileError) {
            try disk.createDirectory(Self.directory)
            try disk.syncDirectory(Self.store)
            try disk.syncDirectory("/")
        } catch { throw .file(error) }
        do throws(HardStateError) {
            journal = try HardStateJournal(directory: Self.store, on: disk, sizeMax: 4096)
        } catch {
            guard case .file(let cause) = error else {
                throw .unusable(path: Self.store, reason: "\(error)")
            }
            throw .file(cause)
        }
        let replica = try Replica(
            settings, directory: Self.directory, logGroup: 7, on: disk,
            record: journal.record(of: Self.group, incarnation: id.incarnation), now: time.wall,
            seed: seed)
        // An open succeeds without its last, optional writes, such as those of an index.
        guard !disk.isStopped else {
            throw .unusable(path: Self.store, reason: "is on a machine that has stopped")
        }
        return (journal, replica)
    }

    mutating func stop(_ crash: Crash, _ random: inout SplitMix64) {
        if let replica {
            lastSynced = replica.log.syncedIndex
            pastMarks.formUnion(replica.raft.marks)
        }
        node = nil
        replica = nil
        heldBack = []
        waiters = []
        deletions = []
        durableBefore = nil
        round = nil
        reads = []
        switch plannedCrash != nil && disk.isStopped ? plannedCrash ?? crash : crash {
        case .kill: disk.crashKeepingCache()
        case .powerCut:
            disk.crash()
            // The power cut may have lost the journal's unsynced records.
            vouchedIndex = .zero
        }
        plannedCrash = nil
        disk.crashAfter(calls: nil)
        restoreDisk()
    }

    private mutating func restoreDisk() {
        if disk.isStopped {
            switch plannedCrash ?? .kill {
            case .kill: disk.crashKeepingCache()
            case .powerCut: disk.crash()
            }
        }
        plannedCrash = nil
        disk.crashAfter(calls: nil)
        disk.faults = FaultPlan()
    }

    mutating func harm(_ harm: DiskHarm, _ random: inout SplitMix64) {
        switch harm {
        case .full(let isFull):
            disk.faults.capacity =
                isFull ? disk.usedSpace + UInt64(random.pick(0...600)) : 1 << 44
        case .damage: lossSeed = random.next()
        case .over: if !disk.isStopped { restoreDisk() }
        case .crashAtCall(let calls, let crash):
            plannedCrash = crash
            disk.crashAfter(calls: calls + 1)
        }
    }

    // MARK: Inputs

    mutating func tick(_ outputs: inout [NodeOutput<Packet>]) throws(Violation) {
        ticks += 1
        try endTurn(&outputs)
        noteVouching()
    }

    mutating func receive(
        _ packet: NodeMessage, _ outputs: inout [NodeOutput<Packet>]
    ) throws(Violation) {
        node?.receive(packet)
        try endTurn(&outputs)
    }

    mutating func receive(
        _ command: NodeCommand, _ outputs: inout [NodeOutput<Packet>]
    ) throws(Violation) {
        let input: Input
        switch command {
        case .read(let operation): input = .read(ReadID(UInt64(operation)))
        case .changeMembers(let voters, let learners):
            input = .changeMembers(voters: voters, learners: learners)
        case .transfer(let target): input = .transfer(to: target)
        case .campaign: input = .campaign
        case .nodeLost(let lost): input = .nodeLost(lost)
        case .wake: input = .wake
        case .retain(let index): return try retain(index, &outputs)
        }
        node?.perform(input, of: Self.group)
        try endTurn(&outputs)
    }

    private mutating func retain(
        _ index: LogIndex, _ outputs: inout [NodeOutput<Packet>]
    ) throws(Violation) {
        guard let node, let replica, index >= replica.log.firstIndex, replica.log.failure == nil
        else { return }
        let offset = try endOffset(at: min(index, replica.log.commitIndex))
        do throws(Replica.DeletionRefusal) {
            let start = try node.deleteRecords(
                of: replica, before: min(Offset(offset), replica.log.highWatermark))
            // A group of one answers before its new start is durable.
            if configuration.members != [id] { deletions.append((start, replica.raft.term)) }
        } catch {
            // The replica does not lead, or its log accepts no writes.
        }
        try endTurn(&outputs)
    }

    mutating func propose(
        _ proposals: [Proposal], _ outputs: inout [NodeOutput<Packet>]
    ) throws(Violation) {
        heldBack += proposals
        appendHeldBack(&outputs)
        try endTurn(&outputs)
    }

    /// Appends the proposals if the node takes them.
    private mutating func appendHeldBack(_ outputs: inout [NodeOutput<Packet>]) {
        guard let node, let replica, !heldBack.isEmpty else { return }
        let batches = heldBack.map { Self.batch($0) }
        let bytes = batches.reduce(0) { $0 + $1.count }
        guard node.takesBatches(of: bytes, for: replica) else { return }
        let proposals = heldBack
        heldBack = []
        var outcomes: [Log.AppendOutcome] = []
        var next = replica.log.nextIndex
        do throws(ProposalRefusal) {
            outcomes = try node.append(batches, bytes: bytes, to: replica).outcomes
        } catch {
            // Nothing was written: all proposals are refused below.
        }
        for (number, proposal) in proposals.enumerated() {
            guard number < outcomes.count, case .appended(let offset) = outcomes[number] else {
                outputs.append(
                    .answer(
                        operation: proposal.operation,
                        .refused(leader: replica.raft.leader?.node)))
                continue
            }
            waiters.append(
                Waiter(
                    index: next, term: replica.log.term, offset: offset.rawValue,
                    operation: proposal.operation))
            next = next.next
        }
    }

    mutating func complete(
        _ operation: DiskOperation, fails: Bool, _ outputs: inout [NodeOutput<Packet>]
    ) throws(Violation) {
        if let index = reads.firstIndex(where: { $0.number == operation.number }) {
            let read = reads.remove(at: index).read
            node?.endRead(read, read.run())
        } else if let round {
            self.round = nil
            // One part of the round fails, in the order of the rounds another one.
            let failing = fails ? Int(operation.number % UInt64(round.parts.count)) : nil
            var results: [Result<Void, FileError>] = []
            for (number, part) in round.parts.enumerated() {
                results.append(sync(number == failing) { part.run() })
            }
            node?.endSync(round, results)
        }
        try endTurn(&outputs)
    }

    /// Runs a sync, with an injected failure if `fails` is set.
    private func sync(
        _ fails: Bool, _ run: () -> Result<Void, FileError>
    ) -> Result<Void, FileError> {
        guard fails else { return run() }
        var plan = disk.faults
        plan.sync = .always
        disk.faults = plan
        defer {
            plan.sync = .never
            disk.faults = plan
        }
        return run()
    }

    // MARK: Outputs

    /// Ends the node's turn and performs its outputs.
    private mutating func endTurn(_ outputs: inout [NodeOutput<Packet>]) throws(Violation) {
        guard let node, let replica else { return }
        node.now = time
        var isReset = false
        for output in node.endTurn() {
            switch output {
            case .send(let message): send(message, &outputs)
            case .sync(let round):
                self.round = round
                outputs.append(.disk(operation(round.isOfJournal ? .journal : .log)))
            case .read(let read):
                let operation = operation(.read)
                reads.append((operation.number, read))
                outputs.append(.disk(operation))
            case .remove(_, let removal):
                // The next start removes the remaining segments.
                _ = removal.run()
            case .expired: throw Violation("a node with fixed settings asked to confirm them")
            case .changed: appendHeldBack(&outputs)
            case .answered(_, let count, let areCommitted):
                answer(count, areCommitted: areCommitted, &outputs)
            case .event(_, let event):
                if case .observed(.installedSnapshot) = event { isReset = true }
                take(event, &outputs)
            case .journalFailed: hasFailed = true
            }
        }
        if replica.log.firstIndex.previous != knownStart {
            knownStart = replica.log.firstIndex.previous
            window.forget()
            // The start of a reset log was not moved by retention.
            if !isReset { outputs.append(.startMoved) }
        }
        outputs.append(.wrote(from: replica.log.lastIndex, truncates: false))
        answerDeletions(of: replica, &outputs)
    }

    private mutating func answerDeletions(
        of replica: Replica, _ outputs: inout [NodeOutput<Packet>]
    ) {
        deletions.removeAll { start, term in
            if replica.hasDeleted(before: start) {
                outputs.append(.deleted(before: start.rawValue, term))
                return true
            }
            return replica.raft.role != .leader || replica.raft.term != term
        }
    }

    private mutating func operation(_ kind: DiskOperation.Kind) -> DiskOperation {
        operations += 1
        return DiskOperation(kind: kind, number: operations)
    }

    private mutating func answer(
        _ count: Int, areCommitted: Bool, _ outputs: inout [NodeOutput<Packet>]
    ) {
        for _ in 0..<count {
            let waiter = waiters.removeFirst()
            outputs.append(
                .answer(
                    operation: waiter.operation,
                    areCommitted
                        ? .acknowledged(waiter.index, waiter.term, offset: waiter.offset)
                        : .unknown))
        }
    }

    private mutating func take(
        _ event: ReplicaEvent, _ outputs: inout [NodeOutput<Packet>]
    ) {
        switch event {
        case .committed(let index): outputs.append(.commit(index))
        case .roleChanged(let report): outputs.append(.role(report))
        case .membersChanged(let configuration): outputs.append(.members(configuration))
        case .readReady(let read, let index):
            outputs.append(.readReady(operation: Int(read.rawValue), index))
        case .readFailed(let read):
            outputs.append(
                .answer(
                    operation: Int(read.rawValue),
                    .refused(leader: replica?.raft.leader?.node)))
        case .changeEnded(let refusal): outputs.append(.changeEnded(refusal))
        case .failed: hasFailed = true
        case .observed(.truncated(let index)):
            window.forget(from: index)
            outputs.append(.wrote(from: index, truncates: true))
        case .observed(.installedSnapshot): outputs.append(.reset)
        case .observed(.halted(let reason)): preconditionFailure("a replica halts: \(reason)")
        case .observed, .diskFull, .housekeepingFailed, .transferEnded, .unreadable, .repaired,
            .unrepairable:
            break
        }
    }

    private func send(_ message: NodeMessage, _ outputs: inout [NodeOutput<Packet>]) {
        var bytes = 64
        for one in message.messages {
            if let promise = Promise(one.message) { outputs.append(.promise(promise)) }
            bytes += 64
            for entry in one.entries { bytes += entry.size }
        }
        outputs.append(.send(to: message.to, message, bytes: bytes, promise: nil))
    }

    // MARK: Log content

    func logStart() throws(Violation) -> LogStart {
        guard let log = replica?.log else { throw Violation("a log of a node that is down") }
        return LogStart(
            index: log.firstIndex.previous, term: log.startTerm,
            offset: log.startOffset.rawValue)
    }

    func content(at index: LogIndex) throws(Violation) -> EntryContent {
        guard let log = replica?.log else { throw Violation("a log of a node that is down") }
        return try window.content(at: index, in: log)
    }

    func endOffset(at index: LogIndex) throws(Violation) -> Int64 {
        guard let log = replica?.log else { throw Violation("a log of a node that is down") }
        guard index >= log.firstIndex else { return log.startOffset.rawValue }
        let content = try content(at: index)
        return content.baseOffset + Int64(content.count)
    }
}

extension SyncRound {
    /// Whether the round syncs nothing but the journal.
    fileprivate var isOfJournal: Bool {
        if parts.count == 1, case .journal = parts[0] { true } else { false }
    }
}
