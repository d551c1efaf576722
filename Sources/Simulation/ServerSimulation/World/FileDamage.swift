// SPDX-License-Identifier: Apache-2.0

internal import ClusterCore
internal import CommitLog
internal import ControlCore
internal import Disk
internal import HostCore
internal import RaftCore
internal import Records
internal import Replication
internal import SimulatedDisk
internal import SimulationCore

/// Damages the files of one server, while it runs, after a kill or after a stop.
///
/// No other server gets damage until that one has healed.
struct FileDamage {
    private enum Fault: CaseIterable {
        case bitInClosed, bitInActive, bitInOtherFile, cutClosed, cutActive
        case deleteClosed, deleteActive, deleteFolder, deleteVotes
    }

    private enum Moment: CaseIterable { case running, afterKill, afterStop }

    let world: World
    var random: SplitMix64

    private var state: ClusterState { world.history.state }

    mutating func cause() {
        for machine in world.machines where machine.isDamaged && world.isHealed(machine) {
            machine.isDamaged = false
        }
        let damaged = world.machines.first(where: \.isDamaged)
        let processes = world.running.filter { damaged == nil || $0.machine === damaged }
        guard !processes.isEmpty else { return }
        let process = random.pick(processes)
        let replicas = process.shards.replicas.filter(isDispensable)
        guard process.isReady, !replicas.isEmpty else { return }
        // A replica whose disk has failed is no sound copy either.
        let others = world.running.filter { $0 !== process }
        guard others.allSatisfy(\.shards.failures.isEmpty) else {
            return
        }
        if world.plan.wal != nil, random.happens(percent: 25), damageWAL(of: process) { return }
        // Most logs are those of the groups, and few of them have records.
        let replica = random.pick(
            replicas.flatMap { Array(repeating: $0, count: $0.log.nextOffset > .zero ? 6 : 1) })
        let (fault, moment) = (random.pick(Fault.allCases), random.pick(Moment.allCases))
        // A crash hides the loss of entries that the journal does not know of yet.
        guard process.shards.isVouched(replica), process.shards.isSynced,
            fault != .deleteVotes || moment != .running && isReplaceable(process),
            replica.group != .metadata || isReplaceable(process)
        else { return }
        mark(moment, replica)
        process.trace("\(fault) \(moment): \(replica.name)")
        let (machine, folder) = (process.machine, replica.log.directory)
        machine.isDamaged = true
        var later = self
        switch moment {
        case .running: apply(fault, to: folder, on: machine.disk)
        case .afterKill:
            world.crash(machine, .kill, downFor: random.time(10...1500))
            apply(fault, to: folder, on: machine.disk)
        case .afterStop:
            process.stop(downFor: random.time(10...1500)) {
                // Another act may have found the server sound meanwhile, and damaged the next one.
                guard machine.isDamaged else { return }
                later.apply(fault, to: folder, on: machine.disk)
            }
        }
    }

    /// Cuts the power, and damages a file of the write-ahead log; returns whether that was possible.
    private mutating func damageWAL(of process: ServerProcess) -> Bool {
        let (machine, folder) = (process.machine, process.directory.wal.path)
        // As in a store, damage at the end hides entries that the journal does not know of yet.
        let shards = process.shards
        guard shards.isSynced, isReplaceable(process), shards.hasWALRecords,
            shards.replicas.allSatisfy({ isDispensable($0) && shards.isVouched($0) })
        else { return false }
        machine.isDamaged = true
        world.timeline.mark(.walDamaged)
        world.crash(machine, .powerCut, downFor: random.time(10...1500))
        let paths = ((try? machine.disk.list(folder)) ?? []).map { folder + "/" + $0 }
        guard !paths.isEmpty else { return true }
        let path = random.pick(paths)
        process.trace("damage in \(path)")
        if random.happens(percent: 20) {
            remove([path], from: folder, on: machine.disk)
        } else {
            for _ in 0..<random.pick([1, 20, 200]) { flipBit(of: path, on: machine.disk) }
        }
        return true
    }

    /// Whether a replica's group has three voters, so that it goes on without this one.
    private func isDispensable(_ replica: Replica) -> Bool {
        let placement = state.placement(of: replica.group)
        return replica.raft.configuration.voters.count >= 3 && replica.raft.membersAreSettled
            && !replica.raft.hasFailed
            && (placement.map { $0.isSettled && $0.wanted.voters.count >= 3 }
                ?? (replica.group == .metadata))
    }

    /// Whether the cluster would let an empty store take a server's place; topics stay as they are then.
    private func isReplaceable(_ process: ServerProcess) -> Bool {
        state.servers.count >= 3 && state.movingCount == 0
            && (process.control.node?.view.controllers.count ?? 0) >= 3
            && (try? state.checkReplaceable(process.number, without: [process.number])) != nil
    }

    private func mark(_ moment: Moment, _ replica: Replica) {
        let timeline = world.timeline
        switch moment {
        case .running: timeline.mark(.damagedWhileRunning)
        case .afterKill: timeline.mark(.damagedAfterKill)
        case .afterStop: timeline.mark(.damagedAfterStop)
        }
        timeline.mark(replica.raft.role == .leader ? .leaderDamaged : .followerDamaged)
        if replica.group == .metadata { timeline.mark(.metadataDamaged) }
        if replica.group.topic == GroupsTopic.id { timeline.mark(.groupLogDamaged) }
    }

    private mutating func apply(_ fault: Fault, to folder: String, on disk: SimulatedFileSystem) {
        // A stopped disk takes no damage, and neither does a folder that is gone.
        let paths = ((try? disk.list(folder)) ?? []).map { folder + "/" + $0 }
        let stores = paths.filter { $0.hasSuffix(".store") }
        guard let active = stores.last else { return }
        let closed = stores.count > 1 ? random.pick(Array(stores.dropLast())) : active
        switch fault {
        case .bitInClosed: flipBit(of: closed, on: disk)
        case .bitInActive: flipBit(of: active, on: disk)
        case .bitInOtherFile: flipBit(of: random.pick(paths), on: disk)
        case .cutClosed: disk.truncate(closed, to: position(in: closed, on: disk))
        case .cutActive: disk.truncate(active, to: position(in: active, on: disk))
        case .deleteClosed: remove([closed], from: folder, on: disk)
        case .deleteActive: remove([active], from: folder, on: disk)
        case .deleteFolder:
            remove(paths, from: folder, on: disk)
            try? disk.removeDirectory(folder)
        case .deleteVotes: remove(["/data/" + HardStateJournal.name], from: "/data", on: disk)
        }
    }

    /// A position before the zeros at the end of a file.
    private mutating func position(in path: String, on disk: SimulatedFileSystem) -> Int {
        random.pick(0...(disk.contents(path)?.lastIndex { $0 != 0 } ?? 0))
    }

    private mutating func flipBit(of path: String, on disk: SimulatedFileSystem) {
        disk.flipBit(path, at: position(in: path, on: disk), bit: random.pick(0...7))
    }

    private func remove(_ paths: [String], from folder: String, on disk: SimulatedFileSystem) {
        for path in paths { try? disk.remove(path) }
        try? disk.syncDirectory(folder)
    }
}

extension World {
    /// Whether a machine's server runs with its place in the cluster, and all its logs are sound.
    func isHealed(_ machine: Machine) -> Bool {
        guard let process = machine.process, process.isReady else { return false }
        return history.state.movingCount == 0 && deadServers.isEmpty && flaws(of: process).isEmpty
    }

    /// Describes what is wrong with the logs of a server.
    func flaws(of process: ServerProcess) -> [String] {
        let disk = process.machine.disk
        let names = ["/data", "/data/partitions"].flatMap { (try? disk.list($0)) ?? [] }
        return process.shards.failures.map { "\($0)" } + names.filter(DataDirectory.isAside)
            + process.shards.replicas.flatMap { replica in
                let isStopped = replica.raft.hasFailed || replica.raft.hasLostEntries
                return isStopped ? [replica.name] : replica.damagedStores
            }
    }
}

extension Replica {
    /// The stores in which a scrub finds damage.
    var damagedStores: [String] {
        do throws(LogError) {
            return try log.snapshot.scrubAll(from: nil, bytesMax: .max).damages.map(\.path)
        } catch {
            return log.storePaths
        }
    }
}
