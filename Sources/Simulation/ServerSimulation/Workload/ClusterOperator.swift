// SPDX-License-Identifier: Apache-2.0

internal import ClusterCore
internal import CommitLog
internal import Completions
internal import ControlCore
internal import Faults
internal import HostCore
internal import RaftCore
internal import Records
internal import Replication
internal import SimulationCore

/// Moves replicas, and adds, drains, replaces and restarts servers.
final class ClusterOperator {
    private unowned let world: World
    private var random: SplitMix64
    /// The members whose disks were lost together with a majority.
    private var lost: Set<UInt32> = []
    /// The members that had never started at the last attempt of a recovery.
    private var unstarted: Set<UInt32> = []
    /// The successors of damaged stores that were given up; one may have been admitted just then.
    private var abandoned: [StoreID] = []
    /// The time before which each kind of repair is not asked for again.
    private var nextRepair: [String: Int64] = [:]

    init(in world: World) {
        self.world = world
        random = world.random.fork()
    }

    private var state: ClusterState { world.history.state }
    private var timeline: Timeline { world.timeline }

    // MARK: Replicas

    func move(_ random: inout SplitMix64, mayResize: Bool) {
        guard !state.topics.isEmpty, state.servers.count > 1 else { return }
        let topic = random.pick(
            state.topics.flatMap { $0.id == GroupsTopic.id ? [$0] : [$0, $0, $0] })
        let number = random.pick(0...(topic.partitionCount - 1))
        let count =
            mayResize && topic.id != GroupsTopic.id
            ? random.pick(1...state.servers.count) : topic.placements[number].wanted.servers.count
        let servers = Array(state.servers.map(\.number).shuffled(using: &random).prefix(count))
        world.request("move \(topic.name)-\(number) to \(servers)", &random) {
            node, done throws(Fault) in
            try node.moves.move(topic.name, number, to: servers, mayResize: mayResize, then: done)
        }
    }

    func balance(_ random: inout SplitMix64) {
        world.request("balance", &random) { node, done throws(Fault) in
            try node.servers.checkSupportsReassignment()
            let moves = BalancePlan.moves(of: node.view.state, on: node.view.loads) { _, _ in 0 }
            node.servers.startRebalancing(moves, then: done)
        } reply: { [timeline] (result: Result<Int, Fault>) in
            if case .success(1...) = result { timeline.mark(.balanced) }
        }
    }

    // MARK: Servers

    func setMode(_ mode: ServerMode, _ random: inout SplitMix64) {
        guard state.servers.count > 1 else { return }
        let number = random.pick(state.servers).number
        setMode(mode, of: number, &random)
        // A drain is usually carried through.
        guard mode == .maintenance || random.happens(percent: 25) else { return }
        var later = random.fork()
        timeline.after(random.time(200...4000)) { [self] in setMode(.open, of: number, &later) }
    }

    private func setMode(_ mode: ServerMode, of number: UInt32, _ random: inout SplitMix64) {
        world.request("set server \(number) to \(mode)", &random) { node, done in
            node.servers.setMode(mode, of: number, then: done)
        }
    }

    /// Starts a new server; returns whether there is a machine for one.
    @discardableResult
    func join(_ random: inout SplitMix64) -> Bool {
        guard state.clusterID != nil, world.machines.count(where: \.isWanted) < 6,
            let machine = world.machines.first(where: { !$0.isWanted && !$0.isLost })
        else { return false }
        machine.replaceDisk(seed: random.next())
        world.switchOn(machine)
        return true
    }

    /// Restarts the servers one after the other, without a limit of the feature level.
    func restartAll(_ random: inout SplitMix64) {
        var delay: Int64 = 0
        for machine in world.machines {
            let pause = random.time(10...400)
            timeline.after(delay) { [self] in
                guard !world.isCalm, let process = machine.process else { return }
                if machine.featureLevelMax != .max { timeline.mark(.levelReleased) }
                machine.featureLevelMax = .max
                process.stop(downFor: pause)
            }
            if machine.isWanted { delay += random.time(300...1500) }
        }
    }

    // MARK: Lost disks

    /// Whether the members run and know each other, so that the loss of some leaves a cluster.
    private var isWhole: Bool {
        let numbers = state.servers.map(\.number)
        return numbers.count > 1 && lost.isEmpty && !world.machines.contains(where: \.isLost)
            && numbers == world.running.map(\.number).sorted()
            && world.running.allSatisfy { process in
                process.isReady && !process.coordinators.isMoving
                    && process.control.node?.lacksEvents == false
                    && process.shards.failures.isEmpty
                    && process.control.node?.view.state.servers.map(\.number) == numbers
            }
    }

    /// Whether a group may need servers for its majority.
    private func needs(_ servers: Set<UInt32>, _ group: RaftGroupID) -> Bool {
        var sets: [[UInt32]] = []
        for process in world.running {
            guard let members = process.shards.replica(of: group)?.raft.configuration
            else {
                continue
            }
            sets += [members.voters.map(\.server), members.outgoing.map(\.server)]
        }
        if let placement = state.placement(of: group) {
            // The replicas that a move has added know no members until a leader reaches them.
            if sets.allSatisfy(\.isEmpty) { sets.append(placement.settledServers) }
            sets.append(placement.wanted.voters)
        }
        return sets.contains { !$0.isEmpty && 2 * $0.count(where: servers.contains) >= $0.count }
    }

    private var groups: [RaftGroupID] {
        [.metadata]
            + state.topics.flatMap { topic in
                topic.placements.indices.map { RaftGroupID(topic: topic.id, partition: $0) }
            }
    }

    /// Replaces the disk of a server that no group needs; nothing acknowledged may be lost.
    func wipe(_ random: inout SplitMix64) {
        guard isWhole, state.movingCount == 0 else { return }
        let process = random.pick(world.running)
        guard !groups.contains(where: { needs([process.number], $0) }) else { return }
        process.trace("is wiped")
        // The new server takes the place of the old one, unless that is drained first.
        nextRepair["drain"] = timeline.now + random.pick([0, 0, 0, 40_000])
        world.crash(process.machine, .powerCut, downFor: random.time(10...2000))
        process.machine.replaceDisk(seed: random.next())
    }

    /// Loses any servers but one, with what only they had.
    func loseServers(_ random: inout SplitMix64) {
        // A last server has no other clock to tell that its own is wrong.
        guard isWhole, world.areClocksRight else { return }
        let order = world.running.shuffled(using: &random)
        let count = random.pick(1...(order.count - 1))
        let victims = order.prefix(count)
        lose(
            Set(victims.map(\.number)), on: victims.map(\.machine),
            survivors: Array(order.dropFirst(count)))
    }

    /// Gives up a damaged server that may not rejoin, as the guide says.
    ///
    /// A topic that was being created during the damage may have put an only replica on it.
    private func giveUpIrreplaceable() {
        guard world.isCalm, isIdle,
            let machine = world.machines.first(where: { $0.isDamaged && $0.isRefused }),
            let number = state.servers.first(where: { $0.store == machine.store })?.number,
            (try? state.checkReplaceable(number, without: [number])) == nil
        else { return }
        abandoned += [machine.store?.successor].compactMap(\.self)
        lose([number], on: [machine], survivors: world.running)
    }

    private func lose(_ servers: Set<UInt32>, on machines: [Machine], survivors: [ServerProcess]) {
        lost = servers
        timeline.trace("servers \(lost.sorted()) are lost")
        world.transactions.mayHaveLost = true
        world.ownership.mayHaveLost = true
        world.archives?.noteLoss()
        for group in groups where needs(lost, group) {
            guard let placement = state.placement(of: group) else {
                world.history.noteLoss(survivors: survivors)
                continue
            }
            let kept = survivors.filter { placement.wanted.servers.contains($0.number) }
                .compactMap { $0.shards.replica(of: group)?.log.highWatermark }
            world.records.noteLoss(of: group, from: kept.max() ?? .zero)
            world.copies?.noteLostMajority(of: group, survivingBefore: kept.max() ?? .zero)
            world.offsets.noteLoss(of: group)
            if lost.isSuperset(of: placement.wanted.voters) {
                world.replicas.noteLossOfTerms(of: group.topic)
            }
        }
        // The deletion of a topic may be lost with the servers, so that the topic comes back.
        for replica in survivors.flatMap(\.shards.replicas)
        where replica.group != .metadata && state.placement(of: replica.group) == nil {
            world.records.noteLoss(of: replica.group, from: replica.log.highWatermark)
        }
        for topic in world.history.deletedTopics {
            for (number, placement) in topic.placements.enumerated() {
                let (group, voters) = (
                    RaftGroupID(topic: topic.id, partition: number), placement.wanted.voters
                )
                // As above, a replica that has been moved away does not count.
                let keepers = survivors.filter { placement.wanted.servers.contains($0.number) }
                guard 2 * voters.count(where: lost.contains) >= voters.count,
                    keepers.allSatisfy({ $0.shards.replica(of: group) == nil })
                else { continue }
                world.records.noteLoss(of: group, from: .zero)
            }
        }
        for machine in machines {
            machine.isLost = true
            machine.isWanted = false
            world.crash(machine, .powerCut, downFor: 0)
        }
    }

    // MARK: Repairs

    /// Carries drains and recoveries through, twice a second.
    func tick() {
        timeline.after(500) { [self] in tick() }
        giveUpIrreplaceable()
        // A recovery may have lost the knowledge of the newest points.
        if state.remote.isDisputed, world.archives?.isCopied == false, isIdle,
            isDue("adopt", every: 2000)
        {
            world.request("adopt", &random) { node, done throws(Fault) in
                try node.folders.adopt(.acceptingLoss) { done($0.map { _ in }) }
            }
        }
        // A damaged store comes back as its successor, without an operator.
        let gone = abandoned + world.removedStores + world.refusableStores
        let dead = world.deadServers.filter { number in
            !world.plan.repairs.damagesFiles
                || state.server(number).map { gone.contains($0.store) } == true
        }
        if !lost.isEmpty || groups.contains(where: { !dead.isEmpty && needs(dead, $0) }) {
            return recover(without: lost.union(dead))
        }
        let hasOpen = state.servers.contains { $0.mode == .open && !dead.contains($0.number) }
        for server in state.servers {
            // The controller removes a server whose store was replaced because of damage.
            if state.servers.contains(where: { $0.store == server.store.successor }) { continue }
            let isDead = dead.contains(server.number)
            if server.mode == .draining, isDead || hasOpen {
                // The controller also removes a lost server whose name a new one has taken.
                let heir = state.namesake(of: server.store, named: server.name) ?? 0
                if isDead, heir > server.number { continue }
                guard isDue("remove \(server.number)", every: 1000) else { continue }
                world.request("remove server \(server.number)", &random) { node, done in
                    node.servers.remove(server.number, then: done)
                }
            } else if isDead {
                // As the guide says: if the name cannot be taken over, a server with another one joins.
                let isReplaceable =
                    (try? state.checkReplaceable(server.number, without: dead)) != nil
                    && !world.removedStores.contains(server.store)
                if world.isCalm, !isReplaceable, isDue("join", every: 60_000) { join(&random) }
                if isDue("drain", every: 1000) { setMode(.draining, of: server.number, &random) }
            } else if server.mode != .open, world.isCalm {
                setMode(.open, of: server.number, &random)
            }
        }
        for process in world.running where process.hasPeers && state.clusterID != nil {
            guard state.server(process.number) == nil else { continue }
            // The members tell a removed server to stop, if it finds them.
            if !world.plan.hasGossip, random.happens(percent: 10) {
                world.switchOff(process.machine)
            } else if !world.isCalm, random.happens(percent: 10) {
                world.crash(process.machine, .kill, downFor: 100)
            }
        }
    }

    private func isDue(_ repair: String, every pause: Int64) -> Bool {
        guard timeline.now >= nextRepair[repair] ?? 0 else { return false }
        nextRepair[repair] = timeline.now + pause
        return true
    }

    private func recover(without servers: Set<UInt32>) {
        guard isDue("recover", every: 3000) else { return }
        lost = servers
        if state.remote.restoration?.obstacle != nil { return abortRestore() }
        // The preview also names a server whose admission the loss has interrupted: it cannot start.
        let waiting = state.servers.filter {
            ($0.start?.incarnation ?? 0) == 0 && world.process(of: $0.number) == nil
        }.map(\.number)
        let named = servers.union(world.isCalm ? unstarted.intersection(waiting) : [])
        unstarted = Set(waiting)
        world.request("recover without \(named.sorted())", &random) { node, done throws(Fault) in
            try node.recovery.recover(without: named, then: done)
        } reply: { [self] (result: Result<ClusterLosses, Fault>) in
            if case .failure(let fault) = result,
                fault.hint?.contains(MajorityRecovery.unreadableBucketHint) == true
            {
                // Only a lost identity or point lasts until the faults have ended.
                if world.isCalm, world.copies != nil { setUsesBucket(false) }
            }
            // The result names partitions whose last copy has failed; they need another run.
            guard case .success(let losses) = result, lost == servers,
                !losses.partitions.contains(where: \.isDamaged)
            else { return }
            timeline.mark(.recovered)
            lost = []
            setUsesBucket(true)
            timeline.after(0) { [self] in bringBackLostMachines() }
        }
    }

    /// Ends the restore of a recovery whose point has lost objects, and goes on without the bucket.
    private func abortRestore() {
        world.request("abort the restore", &random) { node, done throws(Fault) in
            try node.restores.abortRestore(then: done)
        } reply: { [self] (result: Result<Bool, Fault>) in
            if case .success = result { setUsesBucket(false) }
        }
    }

    /// Restarts the servers with or without `remote.bucket`.
    private func setUsesBucket(_ usesBucket: Bool) {
        for machine in world.machines where machine.usesBucket != usesBucket {
            timeline.mark(.recoveredWithoutBucket)
            machine.usesBucket = usesBucket
            machine.process?.stop(downFor: 10)
        }
    }

    /// One lost server may come back with its data for a while; then the machines get empty disks.
    private func bringBackLostMachines() {
        let machines = world.machines.filter(\.isLost)
        let returns = !machines.isEmpty && random.happens(percent: 50)
        if returns {
            timeline.mark(.lostServerReturned)
            world.switchOn(random.pick(machines))
        }
        timeline.after(returns ? 2000 : 0) { [self] in
            for machine in machines where machine.isLost {
                world.switchOff(machine)
                machine.replaceDisk(seed: random.next())
                if random.happens(percent: 70) { world.switchOn(machine) }
            }
        }
    }

    /// Whether no recovery is under way.
    var isIdle: Bool { lost.isEmpty && !world.machines.contains(where: \.isLost) }
}
