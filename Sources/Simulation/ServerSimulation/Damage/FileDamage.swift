// SPDX-License-Identifier: Apache-2.0

internal import ClusterCore
internal import CommitLog
internal import ControlCore
internal import HostCore
internal import RaftCore
internal import Records
internal import Replication
internal import SimulatedDisk
internal import SimulationCore

/// Damages one or two files of a server, or rolls its disk back.
///
/// No other server gets damage until that one has healed. Damage waits for a moment at which the other
/// servers have what `docs/durability.md` requires of them.
struct FileDamage {
    private enum Moment { case running, afterKill, afterPowerCut, afterStop }

    let world: World
    var random: SplitMix64

    /// The attempts to find such a moment, and the milliseconds between two.
    private static let (attemptsMax, pause): (Int, Int64) = (20, 50)

    private var state: ClusterState { world.history.state }

    /// The longest time until the damage is done or given up, in milliseconds.
    static let timeout = Int64(attemptsMax) * pause

    mutating func cause() {
        let harms = (0..<random.pick([1, 2, 2, 2])).map { _ in FileHarm(&random) }
        cause(random.happens(percent: 25) ? [.rollback] : harms, attemptsLeft: Self.attemptsMax)
    }

    private mutating func cause(_ harms: [FileHarm], attemptsLeft: Int) {
        guard attemptsLeft > 0, !attempt(harms) else { return }
        var later = self
        let wasCalm = world.isCalm
        world.timeline.after(Self.pause) {
            guard later.world.isCalm == wasCalm else { return }
            later.cause(harms, attemptsLeft: attemptsLeft - 1)
        }
    }

    /// Returns whether the present moment permits the harms.
    private mutating func attempt(_ harms: [FileHarm]) -> Bool {
        guard let process = victim() else { return false }
        let replicas = process.shards.replicas.filter(isDispensable)
        guard !replicas.isEmpty else { return false }
        let weighted = replicas.flatMap { Array(repeating: $0, count: weight(of: $0.log)) }
        var (harms, harmed) = (harms, [Replica]())
        for index in harms.indices where FileHarm.Target.ofLog.contains(harms[index].target) {
            let isSame = random.happens(percent: 85)
            let replica = harmed.first.flatMap { isSame ? $0 : nil } ?? random.pick(weighted)
            harmed.append(replica)
            harms[index].folder = replica.log.directory
        }
        let isServerHarmed = harmed.count < harms.count
        if isServerHarmed { harmed = process.shards.replicas }
        let image = image(of: process, rollsBackVotes: harms.contains(where: \.rollsBackVotes))
        // A crash hides the loss of entries that the journal does not know of yet.
        guard process.shards.isSynced, harmed.allSatisfy(isDispensable),
            !isServerHarmed || areClosedReplicasDispensable(at: process),
            harms.first?.target == .disk || harmed.allSatisfy(process.shards.isVouched),
            !harmed.contains(where: { $0.group == .metadata }) || isReplaceable(process),
            !harms.contains(where: \.rollsBackVotes) || image != nil && mayForget(process)
        else { return false }
        var moment = moment(for: harms)
        // The same goes for the entries that a running server would write to a store that is gone.
        if moment == .running, harmed.contains(where: hasEmptyActiveStore) { moment = .afterKill }
        mark(harms, moment, of: isServerHarmed ? [] : harmed)
        perform(harms, moment, at: process, image: image)
        return true
    }

    private func hasEmptyActiveStore(_ replica: Replica) -> Bool {
        let log = replica.log
        return log.lastIndex < log.firstIndex
            || log.storePath(of: log.lastIndex) != log.storePaths.last
    }

    /// Prefers logs with a past: most are those of the groups, and few of these have records.
    private func weight(of log: Log) -> Int {
        1 + (log.nextOffset > .zero ? 3 : 0) + (log.segmentCount > 1 ? 8 : 0)
            + (log.logStartOffset > .zero ? 4 : 0) + (log.horizon > .zero ? 16 : 0)
    }

    /// The server to damage, if all others are sound.
    private mutating func victim() -> ServerProcess? {
        for machine in world.machines where machine.isDamaged && world.isHealed(machine) {
            machine.damage = nil
        }
        let damaged = world.machines.first(where: \.isDamaged)
        let processes = world.running.filter { damaged == nil || $0.machine === damaged }
        guard !processes.isEmpty else { return nil }
        let process = random.pick(processes)
        // A replica whose disk has failed is no sound copy either.
        let areOthersSound = world.running.allSatisfy {
            $0 === process || $0.shards.failures.isEmpty
        }
        return process.isReady && areOthersSound ? process : nil
    }

    /// An earlier moment of a server's disk; the others notice one from before its last start.
    private mutating func image(of process: ServerProcess, rollsBackVotes: Bool) -> DiskImage? {
        let images = process.machine.images.filter {
            $0.store == process.identity.store && !(rollsBackVotes && $0.hasOnlyVoter)
        }
        let unnoticed = images.filter { $0.start == process.membership?.start }
        guard !images.isEmpty else { return nil }
        return random.pick(unnoticed.isEmpty || random.happens(percent: 25) ? images : unnoticed)
    }

    private mutating func moment(for harms: [FileHarm]) -> Moment {
        // A stop takes time, and removes the write-ahead log.
        if harms.contains(where: { $0.rollsBackVotes || $0.target == .wal }) {
            return random.pick([.afterKill, .afterPowerCut])
        }
        // A running server reads only its stores, so other damage would surface while the next one is damaged.
        let stores: [FileHarm.Target] = [.oldestStore, .anyStore, .activeStore]
        let isNoticed = harms.allSatisfy {
            stores.contains($0.target) || $0.effect == .flipped && $0.target == .anyOfLog
                || $0.effect == .deleted && $0.target == .logFolder
        }
        return isNoticed && random.happens(percent: 50)
            ? .running : random.pick([.afterKill, .afterPowerCut, .afterStop, .afterStop])
    }

    private mutating func perform(
        _ harms: [FileHarm], _ moment: Moment, at process: ServerProcess, image: DiskImage?
    ) {
        let (world, machine, pause) = (world, process.machine, random.time(10...1500))
        var damage = machine.damage ?? Machine.Damage()
        for replica in process.shards.replicas {
            damage.commits[replica.group] = max(
                replica.raft.commit, damage.commits[replica.group] ?? .zero)
        }
        if harms.contains(where: { $0.target == .identity || $0.target == .disk }) {
            damage.mayBeRefused = true
            world.refusableStores.append(process.identity.store)
        }
        if harms.contains(where: \.rollsBackVotes) { world.replicas.noteRollback(of: process) }
        (machine.damage, machine.wasDamaged) = (damage, true)
        var random = random.fork()
        let apply = { [damage] in
            guard !world.isRebuilding(beside: machine) else { return }
            // Another act may have found the server sound meanwhile, and damaged it or the next one.
            if damage.mayBeRefused { machine.damage?.mayBeRefused = true }
            for harm in harms where machine.isDamaged {
                let path = harm.apply(to: machine.disk, image: image?.disk, &random)
                process.trace("\(harm) \(moment): \(path ?? "no such file")")
            }
        }
        switch moment {
        case .running: break
        case .afterKill: world.crash(machine, .kill, downFor: pause)
        case .afterPowerCut: world.crash(machine, .powerCut, downFor: pause)
        case .afterStop: return process.stop(downFor: pause, then: apply)
        }
        apply()
    }

    /// Whether a replica's group has three voters, so that it goes on without this one.
    private func isDispensable(_ replica: Replica) -> Bool {
        let placement = state.placement(of: replica.group)
        return replica.raft.configuration.voters.count >= 3 && replica.raft.membersAreSettled
            && !replica.raft.hasFailed
            && (placement.map(hasThreeVoters) ?? (replica.group == .metadata))
    }

    /// Whether the placements alone show that the groups go on without a server's closed replicas.
    ///
    /// The metadata log has no placement, so its replica must be open.
    private func areClosedReplicasDispensable(at process: ServerProcess) -> Bool {
        process.shards.replica(of: .metadata) != nil
            && process.shards.placementsOfClosedReplicas(in: state).allSatisfy(hasThreeVoters)
    }

    private func hasThreeVoters(_ placement: Placement) -> Bool {
        placement.isSettled && placement.wanted.voters.count >= 3
    }

    /// Whether the cluster would let an empty store take a server's place; topics stay as they are then.
    private func isReplaceable(_ process: ServerProcess) -> Bool {
        state.servers.count >= 3 && state.movingCount == 0
            && (process.control.node?.view.controllers.count ?? 0) >= 3
            && (try? state.checkReplaceable(process.number, without: [process.number])) != nil
    }

    /// Whether a server's votes and acknowledgements no longer matter: all other members have its terms
    /// and entries.
    private func mayForget(_ process: ServerProcess) -> Bool {
        process.shards.replicas.allSatisfy { own in
            own.raft.term == own.log.lastTerm
                && own.raft.configuration.members.allSatisfy { member in
                    let other = world.process(of: member.server)?.shards.replica(of: own.group)
                    return other?.log.lastTerm == own.log.lastTerm
                        && other?.raft.durableIndex ?? .zero >= own.log.lastIndex
                }
        }
    }

    private func mark(_ harms: [FileHarm], _ moment: Moment, of replicas: [Replica]) {
        let timeline = world.timeline
        switch moment {
        case .running: timeline.mark(.damagedWhileRunning)
        case .afterKill, .afterPowerCut: timeline.mark(.damagedAfterKill)
        case .afterStop: timeline.mark(.damagedAfterStop)
        }
        if harms.count == 2 { timeline.mark(.pairDamaged) }
        if harms.first?.target == .disk { timeline.mark(.diskRolledBack) }
        if harms.contains(where: { $0.target == .wal }) { timeline.mark(.walDamaged) }
        for replica in replicas {
            timeline.mark(replica.raft.role == .leader ? .leaderDamaged : .followerDamaged)
            if replica.group == .metadata { timeline.mark(.metadataDamaged) }
            if replica.group.topic == GroupsTopic.id { timeline.mark(.groupLogDamaged) }
        }
    }
}
