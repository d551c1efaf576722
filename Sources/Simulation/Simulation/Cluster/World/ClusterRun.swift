// SPDX-License-Identifier: Apache-2.0

internal import Positions
internal import RaftCore
internal import SimulationCore

/// One run of a simulated cluster: nodes, network, disks, clients, faults and checks.
///
/// A single loop takes the next event and passes it to one node. All random numbers come from the
/// seed, each concern has its own generator, and nothing depends on the order of a hash table, so
/// equal seeds give equal runs.
struct ClusterRun<Node: SimulatedNode> {
    typealias Outputs = [NodeOutput<Node.Packet>]

    /// A node with its environment.
    struct Slot {
        var node: Node
        /// Incremented with each start and each end of the process.
        var processEpoch = 0
        var pausedUntil: Int64 = 0
        var tick: Int64
        var diskStalledUntil: Int64 = 0
        var syncFails = false
        /// The time until which the disk is busy; storage operations complete in order.
        var diskFree: (log: Int64, journal: Int64) = (0, 0)
        /// Proposals that wait for the next batch.
        var inbox: [Proposal] = []
        var hasPlannedProposals = false
        /// Whether the disk has failed and the process is about to exit.
        var isEnding = false
        /// Whether the node was ever started.
        var hasStarted = false
        /// Whether the node stays down until the end of the run.
        var isOut = false
        /// The number of times that the disk was replaced with an empty one.
        var wipes: UInt64 = 0
    }

    /// A message kept for a replay.
    typealias Kept = (from: Int, to: Int, packet: Node.Packet)
    static var keptMax: Int { 16 }

    let seed: UInt64
    let plan: ClusterPlan
    let options: ClusterOptions
    var queue = EventQueue<ClusterEvent<Node.Packet>>()
    var now: Int64 = 0
    var events: UInt64 = 0
    var digest: UInt64
    var slots: [Slot] = []
    var network: Network
    var oracle: ClusterOracle
    var clients: [ClusterClient] = []
    var operations: [ClusterOperation] = []
    var history = History()
    var marks = ClusterMarks()
    var isCalm = false
    var calmSince: Int64 = 0
    var hasConverged = false
    var tracedLines = 0
    /// The target of the final leadership transfer, and the term at the time of the request.
    var heir: (id: ReplicaID, term: Term)?
    /// Recent and old messages, for replays.
    var kept: [Kept] = []
    var keptLonger: [Kept] = []
    /// The marks of replicas whose disks were replaced.
    var oldMarks = Marks()
    var secondMessages = 0
    /// The committed entries when the second began.
    var committedBefore = 0
    var second: Int64 = 0

    var chanceOfDisk: SplitMix64
    var chanceOfClients: SplitMix64
    var chanceOfNodes: SplitMix64
    var chanceOfWorld: SplitMix64
    private var outputs: Outputs = []

    init(seed: UInt64, options: ClusterOptions) {
        self.seed = seed
        self.options = options
        var random = SplitMix64(seed: seed ^ 0xc0_7d_00d0)
        plan = ClusterPlan(seed: random.next(), duration: options.duration)
        digest = seed
        oracle = ClusterOracle(trustsStartMembers: options.profile == .core)
        chanceOfDisk = random.fork()
        chanceOfClients = random.fork()
        chanceOfNodes = random.fork()
        chanceOfWorld = random.fork()
        network = Network(
            nodeCount: plan.nodeCount + plan.spareCount, plan: plan.network,
            random: random.fork())
        let members = Configuration(
            voters: (0..<plan.nodeCount).map { ReplicaID(node: UInt64($0) + 1) })
        for number in 0..<(plan.nodeCount + plan.spareCount) {
            let isFirst = number < plan.nodeCount
            let own = isFirst ? members : Configuration(voters: [])
            slots.append(Slot(node: Node(setup(number, incarnation: 0, own)), tick: plan.tick))
            oracle.logs.append(ShadowLog(members: own))
            drift(number)
            if isFirst { queue.plan(.start(slot: number), at: plan.lateStarts[number]) }
        }
        for number in 0..<plan.clients.count {
            clients.append(ClusterClient(guess: number % plan.nodeCount))
            queue.plan(.client(number), at: Int64(number) * 1000)
        }
        if options.trace != nil { traceBeginning() }
        let leftOut = Set(options.leftOut)
        for (number, fault) in plan.faults.enumerated()
        where !leftOut.contains(number) && (options.trace == nil || fault.kind.isTraceable) {
            queue.plan(.fault(number), at: fault.time)
        }
        queue.plan(.look, at: plan.duration)
    }

    mutating func drift(_ slot: Int) {
        let drift = Int64(chanceOfWorld.pick(-plan.driftMax...plan.driftMax))
        slots[slot].tick = plan.tick + plan.tick * drift / 1000
    }

    mutating func setup(_ slot: Int, incarnation: UInt64, _ members: Configuration) -> NodeSetup {
        var settings = plan.raft
        settings.reluctance = plan.reluctances[slot]
        return NodeSetup(
            id: ReplicaID(node: UInt64(slot) + 1, incarnation: incarnation), settings: settings,
            members: members, seed: chanceOfNodes.next(), segmentSizeMax: plan.segmentSizeMax,
            retentionSize: plan.segmentSizeMax == 4096 ? 4 * 4096 : nil,
            isTraced: options.trace != nil, vouches: options.vouches)
    }

    /// Writes the members as the first line of a trace.
    private func traceBeginning() {
        let servers = slots.indices.map { "\($0 + 1)" }.joined(separator: ",")
        let voters = (1...plan.nodeCount).map { "\($0)" }.joined(separator: ",")
        options.trace?("{\"servers\":[\(servers)],\"voters\":[\(voters)],\"seed\":\(seed)}")
    }

    // MARK: Event loop

    mutating func run() throws(RunFailure) -> ClusterReport {
        note { plan.lines.joined(separator: "\n") }
        do throws(Violation) {
            while !hasConverged, let (time, event) = queue.popFirst() {
                now = time
                events += 1
                if case .deliver = event { try countMessage() }
                digest.mix(UInt64(bitPattern: time))
                try handle(event)
            }
            if options.trace == nil { try checkEnd() }
        } catch {
            throw RunFailure(
                seed: seed, profile: options.profileName, seconds: Double(now) / 1_000_000,
                event: events, message: error.message, faultCount: plan.faults.count,
                leftOut: options.leftOut)
        }
        return report()
    }

    private func report() -> ClusterReport {
        var report = ClusterReport()
        report.digest = digest
        report.events = events
        report.time = now
        report.marks = marks
        var coreMarks = oldMarks
        for slot in slots { coreMarks.formUnion(slot.node.marks) }
        report.coreMarks = MarkSet(bits: coreMarks.bits)
        report.committed = oracle.committed.count
        report.acknowledged = operations.count { $0.isAcknowledged }
        return report
    }

    /// Limits the message rate: a message storm is a bug even if the cluster converges.
    private mutating func countMessage() throws(Violation) {
        if now / 1_000_000 != second {
            second = now / 1_000_000
            secondMessages = 0
            committedBefore = oracle.committed.count
        }
        secondMessages += 1
        guard secondMessages <= messagesMax else {
            throw Violation("more than \(messagesMax) messages within a second")
        }
    }

    /// Several times what the timers and the entries of this second need.
    private var messagesMax: Int {
        let perTick = 1_000_000 / Int(plan.tick) * slots.count
        let entries = oracle.committed.count - committedBefore
        return 20_000 + (20 * perTick + 10 * entries) * slots.count
    }

    private mutating func handle(_ event: ClusterEvent<Node.Packet>) throws(Violation) {
        switch event {
        case .tick(let slot, let processEpoch): try tick(slot, processEpoch)
        case .deliver(let from, let to, let packet): try deliver(packet, from, to)
        case .disk(let slot, let processEpoch, let operation, let fails):
            try complete(slot, processEpoch, operation, fails: fails)
        case .propose(let slot, let processEpoch): try hand(slot, processEpoch)
        case .request(let slot, let operation, let attempt):
            try request(slot, operation, attempt)
        case .answer(let operation, let attempt, let answer):
            try take(answer, operation, attempt)
        case .polled(let operation, let attempt, let answer):
            take(answer, operation, attempt)
        case .client(let number): act(number)
        case .timeout(let operation): timeOut(operation)
        case .fault(let number): try strike(number)
        case .heal:
            note { "all links are whole again" }
            network.heal()
        case .start(let slot): try start(slot)
        case .resume: break
        case .exit(let slot, let processEpoch):
            if slots[slot].processEpoch == processEpoch { try stop(slot, .powerCut) }
        case .diskHasRoom(let slot, let processEpoch):
            if slots[slot].processEpoch == processEpoch {
                slots[slot].node.harm(.full(false), &chanceOfDisk)
            }
        case .look: try look()
        }
    }

    // MARK: Nodes

    private mutating func tick(_ slot: Int, _ processEpoch: Int) throws(Violation) {
        guard slots[slot].processEpoch == processEpoch, slots[slot].node.isUp else { return }
        queue.plan(.tick(slot: slot, processEpoch: processEpoch), at: now + slots[slot].tick)
        guard now >= slots[slot].pausedUntil else { return }
        try act(slot) { node, outputs throws(Violation) in try node.tick(&outputs) }
        try checkBeliefs(slot)
    }

    private mutating func deliver(
        _ packet: Node.Packet, _ from: Int, _ to: Int
    ) throws(Violation) {
        if slots[to].node.isUp, now < slots[to].pausedUntil {
            // Messages to a paused process wait in the kernel.
            return queue.plan(
                .deliver(from: from, to: to, packet), at: slots[to].pausedUntil)
        }
        guard network.arrives(from: from, to: to), slots[to].node.isUp else { return }
        note { "to \(to + 1): \(slots[to].node.describe(packet))" }
        try act(to) { node, outputs throws(Violation) in try node.receive(packet, &outputs) }
    }

    private mutating func complete(
        _ slot: Int, _ processEpoch: Int, _ operation: DiskOperation, fails: Bool
    ) throws(Violation) {
        guard slots[slot].processEpoch == processEpoch else { return }
        if now < slots[slot].pausedUntil {
            return queue.plan(
                .disk(slot: slot, processEpoch: processEpoch, operation, fails: fails),
                at: slots[slot].pausedUntil)
        }
        note { "at \(slot + 1): \(operation.kind) \(fails ? "fails" : "is done")" }
        try act(slot) { node, outputs throws(Violation) in
            try node.complete(operation, fails: fails, &outputs)
        }
    }

    /// Calls a node, performs its outputs, and checks the node's state.
    mutating func act(
        _ slot: Int, _ body: (inout Node, inout Outputs) throws(Violation) -> Void
    ) throws(Violation) {
        var outputs: Outputs = []
        swap(&outputs, &self.outputs)
        defer {
            outputs.removeAll(keepingCapacity: true)
            swap(&outputs, &self.outputs)
        }
        try body(&slots[slot].node, &outputs)
        if let crash = slots[slot].node.mustStop {
            return try stopInCall(slot, crash, outputs)
        }
        for output in outputs { try perform(output, slot) }
        if slots[slot].node.hasFailed, !slots[slot].isEnding {
            marks.insert(.storageFailed)
            slots[slot].isEnding = true
            queue.plan(
                .exit(slot: slot, processEpoch: slots[slot].processEpoch),
                at: now + chanceOfDisk.time(0...200_000))
        }
        guard slots[slot].node.isUp else { return }
        let state = slots[slot].node.state
        try oracle.check(slot, state, isFresh: slots[slot].node.hasFailed)
        slots[slot].node.checkInvariants()
        digest ^=
            state.commit.rawValue &* 31 &+ state.lastIndex.rawValue &* 17 &+ state.term.rawValue
    }

    /// Handles a process that was killed during a call: drops its outputs, except for truncations
    /// of the log.
    private mutating func stopInCall(
        _ slot: Int, _ crash: Crash, _ outputs: Outputs
    ) throws(Violation) {
        marks.insert(.crashedInCall)
        for output in outputs {
            switch output {
            case .wrote(let index, truncates: true): try oracle.cut(slot, from: index)
            case .reset: oracle.logs[slot].promised = .zero
            default: break
            }
        }
        try stop(slot, crash)
    }

    mutating func start(_ slot: Int) throws(Violation) {
        guard !slots[slot].node.isUp, !slots[slot].isOut else { return }
        slots[slot].processEpoch += 1
        let processEpoch = slots[slot].processEpoch
        note { "node \(slot + 1) starts" }
        if slots[slot].hasStarted { marks.insert(.restarted) }
        if slots[slot].node.isDamaged { marks.insert(.damagedAtStart) }
        slots[slot].hasStarted = true
        var outputs: Outputs = []
        try slots[slot].node.start(&outputs)
        guard slots[slot].node.isUp else {
            // The process was killed during its start.
            queue.plan(.start(slot: slot), at: now + 50_000)
            return
        }
        let start = try slots[slot].node.logStart()
        let before = oracle.logs[slot]
        let state = slots[slot].node.state
        let members = slots[slot].node.configuration
        let isOnlyVoter = members.voters == [slots[slot].node.id] && !members.isJoint
        if isOnlyVoter { try oracle.commitsAlone(slot, upTo: start.index, in: state.term) }
        try oracle.restarts(slot, at: start, members: startMembers(slot, at: start))
        try readNew(slot)
        try oracle.restarted(slot, state, isOnlyVoter: isOnlyVoter, before: before)
        if state.lastIndex < before.lastIndex { marks.insert(.unsyncedEntriesLost) }
        oracle.logs[slot].configuration = slots[slot].node.configuration
        oracle.logs[slot].report = RoleReport(role: .follower, term: state.term, leader: nil)
        for output in outputs { try perform(output, slot) }
        let first = chanceOfWorld.time(0...slots[slot].tick)
        queue.plan(.tick(slot: slot, processEpoch: processEpoch), at: now + first)
    }

    /// Returns the members as of a log's start: the last configuration before it, or the initial
    /// members.
    private func startMembers(_ slot: Int, at start: LogStart) -> Configuration {
        let configurations = oracle.logs[slot].configurations
        return configurations.last { $0.index <= start.index }?.configuration
            ?? configurations[0].configuration
    }

    mutating func stop(_ slot: Int, _ crash: Crash) throws(Violation) {
        guard slots[slot].node.isUp else { return }
        note { "node \(slot + 1) ends by \(crash)" }
        slots[slot].processEpoch += 1
        slots[slot].pausedUntil = 0
        slots[slot].inbox = []
        slots[slot].hasPlannedProposals = false
        slots[slot].syncFails = false
        slots[slot].isEnding = false
        slots[slot].diskFree = (0, 0)
        slots[slot].node.stop(crash, &chanceOfDisk)
        slots[slot].node.harm(.full(false), &chanceOfDisk)
        let mean = isCalm ? 50_000 : chanceOfWorld.pick([20_000, 300_000, 1_500_000])
        queue.plan(
            .start(slot: slot), at: now + 1_000 + chanceOfWorld.exponential(mean: Int64(mean)))
    }

    // MARK: Event reports

    /// Writes a line if a report was requested.
    func note(_ line: () -> String) {
        guard let report = options.report, events >= options.reportFrom else { return }
        report("\(events) \(Double(now) / 1_000_000)s \(line())")
    }
}
