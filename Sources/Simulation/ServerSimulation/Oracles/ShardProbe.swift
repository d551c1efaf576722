// SPDX-License-Identifier: Apache-2.0

internal import ClusterCore
internal import CommitLog
internal import ControlCore
internal import Disk
internal import Faults
internal import HostCore
internal import RaftCore
internal import Records
internal import Replication
internal import SimulationCore

/// Checks the replicas of a log shard as they change, and their failures against the planned faults.
struct ShardProbe {
    unowned let process: ServerProcess

    private var world: World { process.world }
    private var machine: Machine { process.machine }
    private var timeline: Timeline { process.timeline }

    /// Checks the invariants after a turn.
    func check(_ loop: ShardLoop<ReplicaCallers>) {
        loop.checkInvariants()
        for replica in loop.node.sortedReplicas {
            replica.callers?.confirmation = nil
            guard let callers = replica.callers, callers.checkedInputs != replica.inputCount else {
                continue
            }
            callers.checkedInputs = replica.inputCount
            replica.checkInvariants()
            if loop.node.journalFailure != nil, !callers.hasFailed {
                timeline.fail("\(replica.name) serves, although the journal has failed")
            }
        }
    }

    /// Checks a replica that has changed, before its callers learn of that.
    func check(_ callers: ReplicaCallers, publishing next: ReplicaPublisher.Publication) {
        let replica = callers.replica
        // The log also changes without an input of the core.
        (callers.checkedInputs, callers.hasFailed) = (nil, next.failure != nil)
        // A log without other voters may have lost records that were not synced.
        if next.snapshot != .oldLog, replica.log.highWatermark < callers.partition.end,
            next.snapshot == .currentLog || !replica.isAlone
        {
            timeline.fail("the readers of \(replica.name) lose committed records")
        }
        guard replica.group != .metadata, !machine.isLost else { return }
        guard !MirrorWorkload.owns(callers.spec.name) else {
            return checkArchive(of: callers)
        }
        // A follower whose state entries are lost takes its local start for the log start, until it is repaired.
        let mayLackState = world.store != nil && machine.isDamaged && !replica.isReady
        if replica.log.logStartOffset != callers.start, !mayLackState {
            world.records.checkStart(of: replica)
        }
        callers.start = replica.log.logStartOffset
        world.records.noteStart(of: replica)
        checkArchive(of: callers)
        let isOfTopic = replica.group.topic != GroupsTopic.id
        if world.plan.compaction != nil || world.store != nil, callers.spec.topicSettings != nil,
            isOfTopic
        {
            let mayDiffer =
                world.records.mayHaveLostRecords(replica.group) || world.plan.relaxesDurability
            callers.readEnd = world.compactions.read(
                replica, from: callers.readEnd, mayDiffer: mayDiffer)
            // A replica that knows of its damage is stopped, or is about to be.
            if !replica.raft.hasFailed, !replica.log.mayHaveOlderStores {
                world.compactions.check(replica, mayHaveLost: mayDiffer)
            }
        }
        if world.plan.hasTransactions, isOfTopic {
            callers.stableEnd = world.transactions.read(replica, from: callers.stableEnd)
        }
        if next.term != nil, next.term != callers.leadingTerm {
            world.records.checkLeader(replica)
            world.replicas.checkEpoch(of: replica)
        }
    }

    private func checkArchive(of callers: ReplicaCallers) {
        if !machine.isDamaged || callers.replica.isReady { world.archives?.check(callers.replica) }
        world.copies?.check(callers.replica, at: process, confirmation: callers.confirmation)
    }

    /// Runs the processing of a message, from which a stopping shard must take no records.
    func checkReceiving(
        _ message: NodeMessage, at loop: ShardLoop<ReplicaCallers>, _ receive: () -> Void
    ) {
        guard !loop.isRunning else { return receive() }
        let logs = message.messages.filter { !$0.entries.isEmpty }
            .compactMap { loop.node.replica(of: $0.group)?.log }
        let before = logs.map { (start: $0.firstIndex, end: $0.nextOffset) }
        receive()
        // A snapshot moves both ends of a log.
        if zip(logs, before).contains(where: { $0.firstIndex == $1.start && $0.nextOffset > $1.end }
        ) {
            timeline.fail("\(process.name) takes entries while it stops")
        }
    }

    func check(_ event: ReplicaEvent, of callers: ReplicaCallers) {
        let (replica, name) = (callers.replica, callers.spec.name)
        switch event {
        case .diskFull: timeline.mark(.diskWasFull)
        case .observed(.installedSnapshot): timeline.mark(.snapshotInstalled)
        case .observed(.halted), .observed(.lostEntries):
            process.trace("\(name): \(event)")
            guard !machine.isDamaged, !machine.isLost else { return }
            timeline.fail("\(replica.name) has sound files, and \(event)")
        case .failed where replica.hasMissedPurge:
            process.trace("\(name): \(event)")
            timeline.mark(.purgeMissed)
            // A copy that a restart has interrupted begins again.
            guard !machine.wasDamaged, !machine.isLost, callers.spec.folder?.assignment == 1
            else { return }
            timeline.fail("\(replica.name) has sound files, and ends below the horizon")
        case .roleChanged, .membersChanged, .failed: process.trace("\(name): \(event)")
        default: break
        }
    }

    func check(_ event: ShardEvent, of spec: ReplicaCallers.Readers) {
        switch event {
        case .reopened: timeline.mark(.logReopened)
        case .reopeningFailed(let fault): checkOpening(of: spec.name, failedWith: fault)
        case .settingsFailed, .cleaning(.progressed): break
        case .download(let event): process.trace("\(spec.name): \(event)")
        case .archive(let event):
            process.trace("\(spec.name): \(event)")
            if case .fenced = event { timeline.mark(.uploadFenced) }
        case .repair(let event):
            process.trace("\(spec.name): \(event)")
            if event == .repaired { timeline.mark(.rangeRepaired) }
            guard event == .rebuilt else { return }
            timeline.mark(spec.group == .metadata ? .metadataRebuilt : .replicaRebuilt)
        case .cleaning(let event):
            process.trace("\(spec.name): \(event)")
            guard case .failed(let error) = event, hasSoundDisk else { return }
            if case .diskFull = error { return }
            if case .file(let cause) = error, cause.reason == .noSpace { return }
            timeline.fail("\(process.name) has sound files, and cannot compact: \(error)")
        }
    }

    /// Only a planned fault of the disk may keep a log from opening.
    func checkOpening(of name: String, failedWith fault: Fault) {
        guard hasSoundDisk, fault.code != .diskFull else { return }
        timeline.fail("\(process.name) cannot open \(name): \(fault)")
    }

    /// The failure of a shard that only a restart ends; only a planned fault of the disk may cause one.
    func lastingFailure(of node: ReplicaNode) -> FileError? {
        let failures = node.sortedReplicas.compactMap { replica -> FileError? in
            guard let failure = replica.log.failure, !failure.isPassing else { return nil }
            let isPlanned = machine.isDamaged || machine.isDiskFailing || replica.hasMissedPurge
            // A damaged log may have lost the entries that name the other members.
            let placed = world.history.state.placement(of: replica.group)?.replicas.count ?? 0
            return (replica.hasCopies || placed > 1) && isPlanned ? nil : failure
        }
        guard let failure = node.journalFailure ?? failures.first else { return nil }
        if process.isAlive, failure.reason != .noSpace, !machine.isDiskFailing {
            timeline.fail("\(process.name) has failed: \(failure)")
        }
        return failure
    }

    private var hasSoundDisk: Bool {
        process.isAlive && !machine.isDamaged && !machine.isDiskFailing && !machine.isLost
    }
}
