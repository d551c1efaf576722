// SPDX-License-Identifier: Apache-2.0

internal import ArchiveCore
internal import Bytes
internal import ClusterCore
internal import Faults
internal import HostCore
internal import Records
internal import Replication

/// Schedules the checks that find lost objects: objects that are missing from the bucket or
/// damaged.
///
/// The audit also tells the local replicas which losses the metadata log has recorded.
///
/// The controller checks all logs periodically, as often as it deletes unreferenced objects. The
/// controller also checks all logs after any sign that the bucket has lost many objects. It
/// rechecks a log with a recorded loss until the loss is repaired. Every server also checks the
/// logs in which its replicas have found a lost object, and all logs after the bucket has lost the
/// cluster's identity.
final class ArchiveAudit {
    /// The parts of the cluster state that trigger a check of all logs when they change.
    private struct AuditTriggers {
        /// The random number that identifies the cluster's bucket.
        let token: UInt64?
        /// The number of retained restore points.
        let pointCount: Int
        /// Whether a restore is in progress.
        let isRestoring: Bool

        init(_ remote: RemoteState) {
            token = remote.token
            pointCount = remote.points.count
            isRestoring = remote.restoration != nil
        }

        /// Whether the bucket has been replaced, restore points have vanished, or a restore has
        /// ended.
        func needsAudit(since earlier: AuditTriggers) -> Bool {
            earlier.token != nil && token != earlier.token || pointCount < earlier.pointCount
                || earlier.isRestoring && !isRestoring
        }
    }

    /// A replica's report that objects of its log are missing or damaged.
    private struct LossReport {
        /// The offsets whose objects must be read to find the damage; `nil` if listing the bucket
        /// is enough.
        var offsets: Range<Offset>?
    }

    /// The first and the longest delay between two checks of the recorded losses, in milliseconds.
    private static let recheckDelays: ClosedRange<Int64> = 1000...15_000

    private let context: ControlContext
    private let metadata: MetadataLog
    private let monitor: BucketMonitor
    private let checks: ArchiveChecks
    /// The cluster state's `AuditTriggers` at the last call of `handleStateChange()`, for detecting
    /// changes.
    private var lastTriggers: AuditTriggers?
    /// The lost objects that this server's replicas were last told about.
    private var lastSentLosses = KnownArchiveLosses()
    /// A copy of the cluster state's list of lost objects, by which `handleStateChange()` detects
    /// changes.
    private var recordedLosses: [ArchiveLoss] = []
    /// For each log, the description of a loss that the metadata log cannot record, because the
    /// cluster's feature level is too low.
    private var unrecorded: [LogID: String] = [:]
    /// The logs that wait for a check, which lists their objects but does not read them.
    ///
    /// The last element is checked next.
    private var queue: [LogID] = []
    /// The logs that had no leader, or whose check has failed; they are checked again at
    /// `nextRecheck`.
    private var postponed: Set<LogID> = []
    /// The logs in which a replica has reported a lost object; they are checked before the queue.
    private var suspects: [LogID: LossReport] = [:]
    /// The logs that were not checked since the bucket last lost the cluster's identity.
    private var unchecked = UncheckedLogs()
    /// Whether a check is in progress.
    private var isRunning = false
    /// When all logs are checked next, in milliseconds of the monotonic clock.
    private var nextAudit: Int64
    /// When the logs with a recorded loss and the postponed logs are checked again.
    private var nextRecheck: Int64
    /// The growing delay before logs with a recorded loss and postponed logs are checked again.
    private var backoff: Backoff<Int64>

    init(
        _ context: ControlContext, _ metadata: MetadataLog, _ monitor: BucketMonitor,
        _ checks: ArchiveChecks
    ) {
        self.context = context
        self.metadata = metadata
        self.monitor = monitor
        self.checks = checks
        let interval = context.settings.bucket?.interval ?? 0
        nextAudit = context.now.milliseconds + interval
        nextRecheck = context.now.milliseconds
        backoff = Backoff(
            first: Self.recheckDelays.lowerBound,
            limit: min(max(interval, Self.recheckDelays.lowerBound), Self.recheckDelays.upperBound))
    }

    /// Reacts to a change of the cluster state: schedules checks, and tells the replicas about lost
    /// objects.
    func handleStateChange() {
        let remote = context.state.remote
        let now = context.now.milliseconds
        let present = AuditTriggers(remote)
        if let lastTriggers, present.needsAudit(since: lastTriggers) { nextAudit = now }
        lastTriggers = present
        let absences = monitor.identity.absenceCount
        if unchecked.observe(token: remote.token, absences: absences, isHolding: remote.isHolding) {
            unchecked.suspect(remote.token == nil ? [] : checks.allLogs)
            nextRecheck = now
            sendKnownLosses()
        }
        guard remote.losses != recordedLosses || remote.ancestors != lastSentLosses.ancestors else {
            return
        }
        for loss in remote.losses
        where lastSentLosses.byGroup[loss.log.group]?.reason != loss.reason {
            let fields: KeyValuePairs = [
                "log": context.state.name(of: loss.log) ?? loss.log.text, "reason": loss.reason,
            ]
            context.log(.error, "an object in the bucket is missing or damaged", fields)
        }
        recordedLosses = remote.losses
        backoff.reset()
        nextRecheck = now + backoff.pause
        sendKnownLosses()
    }

    /// Schedules a priority check of the logs in which replicas have found a lost object.
    func checkSuspectArchives(_ archives: [SuspectArchive]) {
        for archive in archives {
            let log = LogID(archive.group)
            suspects[log] = LossReport(offsets: archive.offsets ?? suspects[log]?.offsets)
        }
        checkNext()
    }

    /// Queues the logs that are due to be checked for lost objects.
    func tick() {
        handleStateChange()
        guard let settings = context.settings.bucket, !isRunning, queue.isEmpty else {
            return checkNext()
        }
        let now = context.now.milliseconds
        let recorded = metadata.isActiveController ? context.state.remote.losses.map(\.log) : []
        // These logs may have been deleted since, but only a check clears their problems.
        let unresolved = postponed.union(recorded).union(unchecked.logs)
        if metadata.isActiveController, now >= nextAudit {
            nextAudit = now + settings.interval * Int64(settings.pointsPerSweep)
            queue = unresolved.union(checks.allLogs).sorted(by: >)
            postponed = []
        } else if now >= nextRecheck {
            queue = unresolved.sorted(by: >)
            postponed = []
            if !queue.isEmpty { backoff.increase() }
        }
        checkNext()
    }

    /// Checks that the replicas know the recorded losses, and that no log is queued twice.
    func checkInvariants() {
        precondition(
            recordedLosses == context.state.remote.losses,
            "the replicas were not told of a change in the recorded losses")
        precondition(
            zip(queue, queue.dropFirst()).allSatisfy { $0 > $1 },
            "the queue of the audit is not strictly descending")
    }

    /// Starts checking the next logs for lost objects; logs that a replica has reported come first.
    private func checkNext() {
        guard !isRunning, monitor.isVerified, context.state.remote.restoration == nil else {
            return
        }
        if let log = suspects.keys.min(), let report = suspects.removeValue(forKey: log) {
            check([log], reading: report.offsets.flatMap { $0.isEmpty ? nil : .init($0) })
        } else if !queue.isEmpty {
            let logs = queue.suffix(ArchiveChecks.logsMax)
            queue.removeLast(logs.count)
            check(logs.reversed(), reading: nil)
        }
    }

    /// Checks some logs for lost objects, then starts the next check.
    ///
    /// If the check fails, these logs and all queued logs are postponed.
    private func check(_ logs: [LogID], reading: ArchiveInspection.VerificationScope?) {
        isRunning = true
        let sign = unchecked.lastSign
        checks.check(logs, reading: reading) { [self] result in
            isRunning = false
            nextRecheck = context.now.milliseconds + backoff.pause
            guard case .success(let verdicts) = result else {
                monitor.recordOutcome(result, of: .audit)
                postponed.formUnion(logs + queue)
                queue = []
                return
            }
            unchecked.remove(verdicts.filter(\.isConclusive).map(\.log), checkedAfter: sign)
            handleVerdicts(verdicts)
            checkNext()
        }
    }

    /// Handles the results of a check, and postpones each log that has no leader or whose loss
    /// cannot be recorded yet.
    private func handleVerdicts(_ verdicts: [ArchiveChecks.Verdict]) {
        for verdict in verdicts {
            switch verdict.finding {
            case .noLeader: postponed.insert(verdict.log)
            case .lost(let loss) where !checks.canRecord:
                postponed.insert(verdict.log)
                unrecorded[verdict.log] =
                    "\(loss.reason); the servers upload it again from feature level "
                    + "\(ClusterState.lastCopyLevel) on"
            case .intact, .lost: unrecorded[verdict.log] = nil
            }
        }
        monitor.recordOutcome(nil, of: .audit)
        sendKnownLosses()
    }

    /// Sends the known lost objects to this server's replicas, if they have changed.
    private func sendKnownLosses() {
        var known = KnownArchiveLosses(context.state.remote)
        known.unrecorded = unrecorded.sorted { $0.key < $1.key }.map { log, reason in
            ServerReport.Failure(topic: log.topic, partition: log.partition, reason: reason)
        }
        known.isIncomplete = !unchecked.logs.isEmpty
        if exchange(&lastSentLosses, with: known) != known {
            context.tellReplicas(.setArchiveLosses(known))
        }
    }
}
