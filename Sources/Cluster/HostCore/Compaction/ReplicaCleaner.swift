// SPDX-License-Identifier: Apache-2.0

internal import Bytes
package import CommitLog
internal import RaftCore
internal import Records
package import Replication

/// Compacts the logs of a shard at a limited rate, one log at a time and the most urgent log first.
///
/// The shard's thread calls ``nextStep()`` in each iteration of its event loop, and ``end(_:_:)``
/// when a step has run.
///
/// Invariant: compaction never removes a record under outdated topic settings. The settings must
/// have been current at some moment after the record was committed. Retention follows the same
/// rule.
package final class ReplicaCleaner {
    private enum Phase: Equatable {
        /// The compaction pass waits for the control plane to confirm that the topic's settings are
        /// current.
        case unconfirmed(deadline: Int64)
        /// The next step may run.
        case ready
        /// A step runs on another thread.
        case running
        /// The compaction pass waits for its replica's log.
        ///
        /// The log must apply the result of the last step, or check the pass against the confirmed
        /// topic settings.
        case awaitingLog
    }

    /// The compaction pass in progress.
    private struct ActivePass {
        let replica: Replica
        let pass: CleaningPass
        var phase = Phase.ready
        /// Whether the compaction pass was abandoned, so that its next step only removes its
        /// temporary file.
        var isAbandoned = false
        /// The bytes that the earlier steps have read and written.
        var readBytes = 0
        var writtenBytes = 0
    }

    /// Milliseconds between polls while compaction waits for a commit, or for another shard to
    /// finish compacting.
    private static let pollInterval: Int64 = 50
    /// Milliseconds for which a compaction pass waits for the control plane to confirm the topic's
    /// settings.
    private static let confirmationTimeout: Int64 = 5000
    /// The number of scan intervals for which a log is skipped after its compaction has failed.
    private static let intervalsAfterFailure: Int64 = 4
    /// The number of scan intervals after which a replica that delays the removal of tombstones is
    /// reported as late.
    private static let intervalsUntilLate: Int64 = 8

    private var settings = CleanerSettings()
    private let node: ReplicaNode
    private let repairs: ReplicaRepairs
    private let reconciler: RaftGroupReconciler
    private var random = SplitMix64(seed: 0)
    private var current: ActivePass?
    /// The number of compaction passes for which the control plane was asked to confirm the topic's
    /// settings.
    private var passCount: UInt64 = 0
    /// The planned compaction pass that has yet to be reported to the control plane.
    ///
    /// The control plane then confirms that the topic's settings are current.
    private var unreportedPass: PlannedCompaction?
    /// Whether this shard has, or waits for, the right to compact; only one shard of a server
    /// compacts at a time.
    private var wantsCleaningTurn = false
    /// The Raft groups whose logs needed compaction at the last scan, sorted by rising urgency.
    private var due: [RaftGroupID] = []
    private var failures: [RaftGroupID: (error: LogError, time: Int64)] = [:]
    /// The time of the next scan for logs that need compaction; `nil` before the first scan.
    private var nextScanTime: Int64?
    /// The earliest time at which the rate limit allows the next compaction step.
    private var nextStepTime: Int64 = 0
    private var events: [(RaftGroupID, CleaningEvent)] = []

    init(_ node: ReplicaNode, repairs: ReplicaRepairs, reconciler: RaftGroupReconciler) {
        self.node = node
        self.repairs = repairs
        self.reconciler = reconciler
    }

    /// Applies the settings, and seeds the random numbers of compaction.
    ///
    /// These numbers are used for hash keys, and for the salts of compacted segment files.
    package func configure(_ settings: CleanerSettings, seed: UInt64) {
        self.settings = settings
        random = SplitMix64(seed: seed)
    }

    private var now: Int64 { node.now.milliseconds }

    /// The time at which ``nextStep()`` must be called even if nothing else happens.
    package var wakeTime: Int64 {
        guard let nextScanTime else { return now }
        switch current?.phase {
        case nil: return due.isEmpty ? nextScanTime : min(nextScanTime, nextStepTime)
        case .unconfirmed(let deadline): return min(nextScanTime, deadline)
        case .ready, .awaitingLog: return min(nextScanTime, nextStepTime)
        case .running: return nextScanTime
        }
    }

    /// The compaction state of each replica of a compacted topic.
    package var statuses: [CleaningStatus] {
        compactedReplicas.map { replica in
            let isLate = replica.log.horizonWait >= Self.intervalsUntilLate * settings.interval
            return CleaningStatus(
                group: replica.group, dirtySize: replica.log.dirtySize,
                horizonWait: replica.log.horizonWait,
                failure: failures[replica.group].map { "\($0.error)" },
                lateServers: isLate ? replica.membersBehindInCleaning.map(\.server) : [])
        }
    }

    /// The replicas whose logs have compaction enabled.
    private var compactedReplicas: [Replica] {
        node.sortedReplicas.filter { $0.log.settings.compaction != nil }
    }

    /// Removes and returns the events since the last call.
    package func takeEvents() -> [(RaftGroupID, CleaningEvent)] {
        guard !events.isEmpty else { return [] }
        defer { events = [] }
        return events
    }

    /// Removes and returns the planned compaction pass whose topic settings the control plane must
    /// confirm.
    func takePlannedCompaction() -> PlannedCompaction? { unreportedPass.take() }

    /// Lets a planned compaction pass run, after the control plane has confirmed the topic's
    /// settings.
    ///
    /// The log now has the current settings, and checks each segment replacement against them.
    func confirm(_ pass: PlannedCompaction) {
        guard pass.number == passCount, case .unconfirmed = current?.phase else { return }
        current?.phase = .awaitingLog
    }

    /// Forgets a removed replica; the result of its running compaction step is discarded.
    func remove(_ group: RaftGroupID) {
        failures[group] = nil
        guard current?.replica.group == group else { return }
        current?.isAbandoned = true
        // Do not touch the replica's folder, because another log may be created there. The
        // temporary file of the compaction pass is removed when this log is reopened.
        if current?.phase != .running { endPass() }
    }

    /// Returns the compaction step to run now, if any.
    package func nextStep() -> CleaningStep? {
        if now >= nextScanTime ?? now { findLogsToCompact() }
        if case .unconfirmed(let deadline) = current?.phase, now >= deadline { endPass() }
        guard now >= nextStepTime else { return nil }
        if current == nil { beginPass() }
        if current?.phase == .awaitingLog { applyLastStep() }
        guard let next = current, next.phase == .ready else { return nil }
        current?.phase = .running
        nextStepTime = now
        return CleaningStep(group: next.replica.group, pass: next.pass, discards: next.isAbandoned)
    }

    /// Handles the result of a compaction step.
    package func end(_ step: CleaningStep, _ error: LogError?) {
        guard let ended = current, ended.pass === step.pass, ended.phase == .running else {
            preconditionFailure("no step of this pass is running")
        }
        let read = step.pass.readBytes - ended.readBytes
        let written = step.pass.writtenBytes - ended.writtenBytes
        if read + written > 0 {
            events.append((step.group, .progressed(read: read, written: written)))
        }
        if let rate = settings.bytesPerSecond {
            nextStepTime += Int64((read + written) * 1000 / rate)
        }
        current?.readBytes = step.pass.readBytes
        current?.writtenBytes = step.pass.writtenBytes
        current?.phase = .ready
        if let error, !ended.isAbandoned { recordFailure(step.group, error) }
        if ended.isAbandoned || error != nil { endPass() } else { applyLastStep() }
    }

    /// Finds the logs that need compaction, and sorts them by urgency.
    private func findLogsToCompact() {
        nextScanTime = now + settings.interval
        var needs: [(need: Log.CleaningNeed, group: RaftGroupID)] = []
        let groupsAwaitingRebuild = repairs.groupsAwaitingRebuild
        for replica in compactedReplicas {
            node.tickCleaning(
                of: replica, allReplicasAreMembers: reconciler.confirmNoReassignment(replica))
            // Skip a log that waits for its rebuild: compaction would treat outdated segment files
            // as current.
            if replica.log.mayHaveOlderStores, groupsAwaitingRebuild.contains(replica.group) {
                continue
            }
            let failed = failures[replica.group]?.time
            guard
                failed.map({ now - $0 >= Self.intervalsAfterFailure * settings.interval }) ?? true,
                let need = replica.log.cleaningNeed(now: node.now.wall)
            else { continue }
            needs.append((need, replica.group))
        }
        failures = failures.filter { node.replica(of: $0.key)?.log.settings.compaction != nil }
        due = needs.sorted { ($0.need, $0.group) < ($1.need, $1.group) }.map(\.group)
    }

    /// Starts a compaction pass on the most urgent log, unless another shard is compacting.
    private func beginPass() {
        if !due.isEmpty {
            wantsCleaningTurn = true
            guard node.takeCleaningTurn() else {
                nextStepTime = now + Self.pollInterval
                return
            }
        }
        while let group = due.popLast() {
            guard let replica = node.replica(of: group), mayTrustClock(for: replica),
                let pass = replica.log.beginCleaning(
                    now: node.now.wall, limits: settings.limits, seed: random.next())
            else { continue }
            current = ActivePass(replica: replica, pass: pass)
            guard node.settings.confirmsRetention else { return }
            passCount += 1
            current?.phase = .unconfirmed(deadline: now + Self.confirmationTimeout)
            unreportedPass = PlannedCompaction(group: group, number: passCount)
            return
        }
        endPass()
    }

    /// Whether compaction of the log may rely on the wall clock.
    ///
    /// A wrong clock could shorten the minimum compaction lag. So a log with such a lag is
    /// compacted only while the clock is known to be right.
    private func mayTrustClock(for replica: Replica) -> Bool {
        replica.log.settings.compaction?.lagMin == 0 || node.now.countsAge
    }

    /// Forgets the current compaction pass, and lets another shard compact.
    private func endPass() {
        if wantsCleaningTurn { node.endCleaningTurn() }
        current = nil
        wantsCleaningTurn = false
    }

    /// Applies the result of the last compaction step to the log, and decides whether the
    /// compaction pass continues.
    private func applyLastStep() {
        guard let replica = current?.replica, let pass = current?.pass else { return }
        current?.phase = .ready
        do throws(LogError) {
            switch try node.advance(pass, of: replica) {
            case .continuing, .swapped: break
            case .waiting: waitForCommit(of: replica)
            case .obsolete: current?.isAbandoned = true
            case .finished:
                endPass()
                failures[replica.group] = nil
                events.append(
                    (replica.group, .finished(cleanOffset: replica.log.cleanOffset.rawValue)))
                // Check whether the log needs another compaction pass: the offset map may have been
                // too small to cover all uncompacted segments.
                due.insert(replica.group, at: 0)
            }
        } catch {
            current?.isAbandoned = true
            recordFailure(replica.group, error)
        }
    }

    /// Pauses the compaction pass until the log commits more entries.
    ///
    /// If the partition has no leader, the pass is abandoned instead, so that other logs can be
    /// compacted.
    private func waitForCommit(of replica: Replica) {
        guard replica.raft.leader != nil else {
            current?.isAbandoned = true
            return
        }
        current?.phase = .awaitingLog
        nextStepTime = max(nextStepTime, now + Self.pollInterval)
    }

    private func recordFailure(_ group: RaftGroupID, _ error: LogError) {
        failures[group] = (error, now)
        due.removeAll { $0 == group }
        events.append((group, .failed(error)))
        if case .damaged(let damage) = error {
            repairs.reportDamage(in: group, segmentPath: damage.path)
        }
    }
}
