// SPDX-License-Identifier: Apache-2.0

internal import ArchiveCore
internal import Buckets
internal import ClusterCore
internal import CommitLog
internal import ControlCore
internal import HostCore
internal import RaftCore
internal import Records
internal import Replication
internal import SimulatedDisk

/// The copies of each archived record, in segment objects and on disks; checks that no server gives up the
/// last one.
///
/// Only the simulation may take the last copy: by losing the object or by destroying the disk. An object
/// that vanishes between its confirmation and the eviction counts as such a loss too, and so does a member
/// that is removed while it is unreachable.
final class CopyLedger {
    /// The offsets that a replica has on its disk.
    private struct LocalCopy {
        let machine: Machine
        let disk: SimulatedFileSystem
        let server: UInt32
        let folder: ReplicaFolder
        var offsets: Range<Offset>

        var isSound: Bool { !machine.isLost && machine.disk === disk }

        func belongs(to replica: Placement.Replica) -> Bool {
            replica.server == server && replica.assignment == folder.assignment
        }
    }

    private struct Copies {
        /// The offsets in each segment object that a committed manifest has listed.
        var objects: [String: Range<Offset>] = [:]
        var manifests: Set<String> = []
        /// The copies by the index of their machine.
        var local: [Int: LocalCopy] = [:]
        /// The replicas that their group has removed, although their folders may still be there.
        var removed: [LocalCopy] = []
        /// The state with the latest manifest.
        var state: ArchiveState?
        /// The offset after the archived records.
        var end = Offset.zero
        /// The offsets whose last copy the simulation has taken.
        var destroyed: [Range<Offset>] = []
    }

    private unowned let world: World
    private let store: BucketService
    private var logs: [LogID: Copies] = [:]

    init(in world: World, _ store: BucketService) { (self.world, self.store) = (world, store) }

    // MARK: Changes

    /// Checks a replica that has changed.
    ///
    /// - Parameter confirmation: The bucket's count of losses at a confirmation that has just ended.
    func check(_ replica: Replica, at process: ServerProcess, confirmation: Int?) {
        guard let folder = replica.callers?.spec.folder else { return }
        let (id, log, machine) = (LogID(replica.group), replica.log, process.machine)
        if replica.isReady { noteMembers(of: replica, at: process) }
        checkAll(of: id)
        guard
            logs[id]?.removed.contains(where: { $0.machine === machine && $0.folder == folder })
                != true
        else { return }
        var copy = LocalCopy(
            machine: machine, disk: machine.disk, server: process.number, folder: folder,
            offsets: log.localStart..<max(log.localStart, log.highWatermark))
        let before = logs[id]?.local[machine.index].flatMap { $0.folder == folder ? $0 : nil }
        if let end = before?.offsets.upperBound {
            // The high watermark is low after a start.
            copy.offsets = log.localStart..<max(copy.offsets.upperBound, min(end, log.nextOffset))
        }
        if before == nil { logs[id, default: Copies()].local[machine.index] = copy }
        logs[id]?.local[machine.index]?.offsets.extend(to: copy.offsets.upperBound)
        noteArchive(of: replica)
        logs[id]?.local[machine.index] = copy
        let isCutShort = copy.offsets.upperBound < before?.offsets.upperBound ?? .zero
        if machine.isDamaged || isCutShort && world.plan.relaxesDurability {
            excuse(id)
        } else if let confirmation {
            excuse(id, lostAfter: confirmation)
        }
        verify(id, after: "\(replica.name) has given up its copy")
    }

    /// Takes the copies of leaving replicas away, once their group has committed members without them.
    private func noteMembers(of leader: Replica, at process: ServerProcess) {
        let (id, members) = (LogID(leader.group), leader.raft.configuration.members.map(\.server))
        guard leader.raft.membersAreSettled,
            let placement = world.history.state.placement(of: leader.group)
        else { return }
        let left = placement.replicas.filter { $0.role == .leaving && !members.contains($0.server) }
        for (index, copy) in logs[id]?.local ?? [:]
        where copy.isSound && left.contains(where: copy.belongs) {
            logs[id]?.removed.append(copy)
            logs[id]?.local[index] = nil
            // A member that does not respond is removed without a check, since it may never return.
            let isReachable = copy.machine.process.map {
                $0 === process || process.peers.isConnected(to: $0)
            }
            if isReachable != true { excuse(id, within: [copy.offsets]) }
        }
    }

    private func noteArchive(of replica: Replica) {
        let id = LogID(replica.group)
        guard let state = replica.log.archive,
            logs[id]?.manifests.insert(ObjectKeys.key(of: state.manifest, .manifest, in: id))
                .inserted == true
        else { return }
        // A sweep may have deleted the manifest of a replica that lags, whose objects are known.
        let rows = try? LogArchive(of: id, state, from: UncachedSource(store.intact)).segments()
        add(rows ?? [], to: id)
        if logs[id]?.state.map({ $0.manifest.serial < state.manifest.serial }) ?? true {
            logs[id]?.state = state
        }
        let (before, end) = (logs[id]?.end ?? .zero, rows?.last?.end.offset ?? .zero)
        logs[id]?.end = max(before, end)
        // The only disk with the records of a dropped write may be destroyed already.
        if before < end { excuse(id, within: [before..<end]) }
    }

    private func add(_ segments: [Manifest.Row], to id: LogID) {
        for row in segments {
            let key = ObjectKeys.key(of: row.object, .segment, in: id)
            logs[id]?.objects[key, default: row.offsets].extend(to: row.end.offset)
        }
    }

    /// Adds the objects that a follower has uploaded for lost ones, and that no manifest lists yet.
    private func addRescues(to id: LogID) {
        guard var state = logs[id]?.state, let cluster = world.clusterID else { return }
        state.start = max(state.start, start(of: id))
        let inspection = ArchiveInspection(
            of: id, state, in: world.history.state.remote.ancestors + [cluster], now: .none)
        // The bucket fails only the calls of servers.
        add((try? inspection.run(store.bucket))?.manifest.rows ?? [], to: id)
    }

    /// Takes a loss of objects.
    func noteLoss() {
        for id in logs.keys { excuse(id) }
    }

    /// Takes the loss of a group's majority, whose recovery gives up the records that neither a
    /// surviving replica nor the newest restore point has.
    func noteLostMajority(of group: RaftGroupID, survivingBefore survivorsEnd: Offset) {
        let id = LogID(group)
        guard let end = logs[id]?.end, let cluster = world.clusterID else { return }
        let point = world.history.state.remote.points.last.flatMap {
            try? RestorePoint($0.name, of: cluster, in: store.bucket)
        }
        let kept = max(survivorsEnd, point?.rows.first { $0.log == id }?.end ?? .zero)
        if kept < end { logs[id]?.destroyed.append(kept..<end) }
    }

    /// Checks all logs after a deletion of objects or a change of the committed state.
    func checkAll() {
        for id in logs.keys.sorted() { checkAll(of: id) }
    }

    private func checkAll(of id: LogID) {
        guard let copies = logs[id]?.local else { return }
        let sound = copies.filter { $1.isSound }
        if sound.count < copies.count {
            logs[id]?.local = sound
            excuse(id)
        }
        guard let placement = world.history.state.placement(of: id.group) else { return }
        logs[id]?.local = sound.filter { placement.replicas.contains(where: $1.belongs) }
        verify(id, after: "a replica was removed or an object deleted")
    }

    /// Checks that records which an operator is advised to give up end with one that has no copy.
    func checkAdvice(toDelete id: LogID, before offset: Offset) {
        let last = offset.advanced(by: -1)
        guard let copies = logs[id], last >= start(of: id),
            !copies.destroyed.contains(where: { $0.contains(last) }),
            // Damage may have taken any record of a disk.
            isStored(last, in: copies)
                || copies.local.values.contains(where: {
                    !$0.machine.isDamaged && $0.offsets.contains(last)
                })
        else { return }
        world.timeline.fail(
            "the status advises to give up offset \(last) of \(id.text), which exists")
    }

    // MARK: Counting copies

    private func start(of id: LogID) -> Offset { world.archives?.starts[id] ?? .zero }

    private func isStored(_ offset: Offset, in copies: Copies) -> Bool {
        copies.objects.contains { $1.contains(offset) && store.bucket[$0] != nil }
    }

    /// The retained offsets that were archived and have no copy, unless the simulation has taken that; ascending.
    private func missing(in id: LogID) -> [Range<Offset>] {
        guard let copies = logs[id] else { return [] }
        let ranges =
            copies.local.values.map(\.offsets)
            + copies.objects.filter { store.bucket[$0.key] != nil }.values
        return (min(start(of: id), copies.end)..<copies.end).uncovered(
            by: ranges + copies.destroyed)
    }

    private func excuse(_ id: LogID, within ranges: [Range<Offset>] = [.zero..<Offset(.max)]) {
        let parts = missing(in: id).flatMap { part in
            ranges.filter(part.overlaps).map(part.clamped)
        }
        logs[id]?.destroyed += parts
        if !parts.isEmpty { world.timeline.mark(.lastCopyDestroyed) }
    }

    private func excuse(_ id: LogID, lostAfter count: Int) {
        excuse(id, within: store.lostKeys.dropFirst(count).compactMap { logs[id]?.objects[$0] })
    }

    private func verify(_ id: LogID, after cause: @autoclosure () -> String) {
        guard world.history.state.topic(id: id.topic) != nil, !missing(in: id).isEmpty else {
            return
        }
        addRescues(to: id)
        guard let offset = missing(in: id).first?.lowerBound else { return }
        world.timeline.fail("the last copy of offset \(offset) of \(id.text) is lost: \(cause())")
    }
}
