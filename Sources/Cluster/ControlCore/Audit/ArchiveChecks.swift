// SPDX-License-Identifier: Apache-2.0

internal import ArchiveCore
internal import Buckets
internal import ClusterCore
internal import CommitLog
internal import Completions
internal import Faults
internal import HostCore
internal import Records
internal import Replication

/// Checks that the bucket still has the objects that logs have uploaded, and records lost objects
/// in the metadata log.
///
/// ```
/// ask the replicas for their archive states ─▶ inspect the objects of the leader's state
///   ─▶ if objects are lost, confirm that the state is still current ─▶ record the findings
/// ```
final class ArchiveChecks {
    /// The result of checking one log's archive.
    struct Verdict {
        /// Whether the log's objects are intact or lost; a log without a leader is not checked.
        enum Finding {
            case noLeader
            case intact
            case lost(ArchiveLoss)
        }

        let log: LogID
        var finding = Finding.noLeader
        /// The number of objects in the log's archive.
        var objectCount = 0
        /// The number of bytes that the check has read and verified.
        var readSize: UInt64 = 0
        /// The offset at which verification stopped because of its byte limit; `nil` if it was
        /// complete.
        var unverifiedStart: Offset?

        /// Whether the check has inspected the log's objects.
        var isConclusive: Bool {
            if case .noLeader = finding { false } else { true }
        }
    }

    /// The maximum number of logs in one check.
    static let logsMax = 32
    /// Milliseconds to wait for the servers' archive states.
    private static let responseTimeout: Int64 = 2000
    /// The maximum number of times that one check inspects a log whose manifest keeps changing.
    private static let inspectionsMax = 3

    private let context: ControlContext
    private let proposals: Proposals
    /// Tells which features the cluster's feature level allows.
    private let gate: FeatureGate

    init(_ context: ControlContext, _ proposals: Proposals, _ gate: FeatureGate) {
        self.context = context
        self.proposals = proposals
        self.gate = gate
    }

    /// Registers the handler that reports which offsets this server's replicas have on disk and in
    /// the bucket.
    func register(in handlers: inout PeerHandlers) {
        handlers.add(ArchiveStatesCall.self) { [context] call, _, completion in
            context.askReplicas(.listArchives(call.logs.map(\.group))) {
                completion($0.map { ArchiveStatesCall.Response(statuses: $0.archiveStatuses) })
            }
        }
    }

    /// Whether the cluster's feature level allows lost objects to be recorded in the metadata log.
    var canRecord: Bool { gate.level >= ClusterState.lastCopyLevel }

    /// All logs that may have an archive, ascending.
    var allLogs: [LogID] {
        let partitions = context.state.topics.flatMap { topic in
            (0..<UInt32(topic.partitionCount)).map { LogID(topic: topic.id, partition: $0) }
        }
        // A standalone server keeps its consumer groups in a separate log. Include that log even if
        // its directory cannot be read; the check then reports the log as leaderless.
        let hasGroupLog =
            !context.settings.layout.hasPeers
            && (try? ConsumerGroupsFolder(in: context.directory).exists()) != false
        return (partitions + (hasGroupLog ? [.standaloneGroups] : [])).sorted()
    }

    /// Checks the archives of up to ``logsMax`` logs, and records the findings.
    func check(
        _ logs: [LogID], reading: ArchiveInspection.VerificationScope?,
        then completion: @escaping Completion<[Verdict]>
    ) {
        let before = context.state.remote
        var verdicts: [Verdict] = []
        Steps { [self] next in askForArchiveStates(logs) { copies in next(.success(copies)) } }
            .then { [self] (copies: [LogReplicas], next) in
                forEach(zip(logs, copies), then: next) { [self] pair, done in
                    let (log, copies) = pair
                    let damaged = before.loss(of: log)?.damaged ?? []
                    inspect(Verdict(log: log), copies, reading: reading, damaged: damaged, pass: 1)
                    { result in
                        done(result.map { verdicts.append($0) })
                    }
                }
            }
            .then { [self] _, next throws(Fault) in
                try commitFindings(verdicts, since: before, then: next)
            }
            .run(then: completion)
    }

    /// Asks the servers for the local offsets and archive states of their replicas of `logs`.
    private func askForArchiveStates(
        _ logs: [LogID], then resume: @escaping ([LogReplicas]) -> Void
    ) {
        let servers = logs.map(servers(of:))
        let asked = Set(servers.joined()).sorted()
        context.gather(ArchiveStatesCall(logs: logs), from: asked, atMost: Self.responseTimeout) {
            responses in
            resume(
                zip(logs, servers).map { log, servers in
                    let statuses = responses.compactMapValues {
                        $0.statuses.first { $0.log == log }
                    }
                    return LogReplicas(servers: servers, statuses: statuses)
                })
        }
    }

    /// The servers with a replica of a log; empty if the log was deleted.
    private func servers(of log: LogID) -> [UInt32] {
        let placement = context.state.placement(of: log.group)
        guard context.settings.layout.hasPeers else {
            return placement != nil || log == .standaloneGroups ? [context.localServer] : []
        }
        return placement?.replicas.map(\.server).sorted() ?? []
    }

    /// Checks that the bucket has all objects that the log's leader believes to be archived.
    private func inspect(
        _ earlier: Verdict, _ copies: LogReplicas, reading: ArchiveInspection.VerificationScope?,
        damaged: [ArchiveLoss.DamagedObject], pass: Int,
        then completion: @escaping Completion<Verdict>
    ) {
        var verdict = earlier
        verdict.finding = copies.leader == nil && !copies.servers.isEmpty ? .noLeader : .intact
        guard let state = copies.leader?.status.state else { return completion(.success(verdict)) }
        var inspection = ArchiveInspection(
            of: verdict.log, state, in: context.state.remote.ancestors + [context.clusterID],
            now: context.now.wall)
        inspection.verification = reading
        inspection.damaged = damaged
        context.withBucket { [inspection] bucket throws(BucketError) in try inspection.run(bucket) }
            .then { [self] inventory, next in
                verdict.objectCount = inventory.objectCount
                verdict.readSize += inventory.readSize
                verdict.unverifiedStart = verdict.unverifiedStart ?? inventory.unverifiedStart
                guard inventory.firstProblem != nil else { return next(.success(verdict)) }
                confirmLoss(inventory, for: verdict, pass: pass, then: next)
            }
            .run(then: completion)
    }

    /// Confirms that objects are really lost, and were not deleted on purpose during the check.
    ///
    /// The log's leader is asked for its archive state again. If that state has changed since the
    /// inspection, the log is inspected again.
    private func confirmLoss(
        _ inventory: ArchiveInventory, for earlier: Verdict, pass: Int,
        then completion: @escaping Completion<Verdict>
    ) {
        askForArchiveStates([inventory.log]) { [self] copies in
            let state = copies[0].leader?.status.state
            let isCurrent = state == inventory.state || state != nil && pass == Self.inspectionsMax
            guard isCurrent, let loss = copies[0].loss(in: inventory) else {
                return inspect(
                    earlier, copies[0], reading: nil, damaged: inventory.damaged, pass: pass + 1,
                    then: completion)
            }
            var verdict = earlier
            verdict.finding = .lost(loss)
            completion(.success(verdict))
        }
    }

    /// Commits the results of a check to the metadata log, unless the cluster state already agrees
    /// with them.
    private func commitFindings(
        _ verdicts: [Verdict], since before: RemoteState,
        then completion: @escaping Completion<[Verdict]>
    ) throws(Fault) {
        guard canRecord, Self.event(for: verdicts, since: before, in: context.state) != nil else {
            return completion(.success(verdicts))
        }
        try gate.recordLevel(ClusterState.lastCopyLevel)
        proposals.submit(
            { state in Self.event(for: verdicts, since: before, in: state).map { [$0] } ?? [] },
            then: { completion($0.map { _ in verdicts }) })
    }

    /// Returns the event that records the results of a check; `nil` if the cluster state already
    /// agrees with them.
    ///
    /// A concurrent check may have recorded damaged objects that this check did not read. The event
    /// keeps those objects on record.
    private static func event(
        for verdicts: [Verdict], since before: RemoteState, in state: ClusterState
    ) -> ClusterEvent? {
        var losses: [ArchiveLoss] = []
        var intact: [LogID] = []
        for verdict in verdicts {
            let recorded = state.remote.loss(of: verdict.log)
            let hasChangedDuringCheck = recorded != before.loss(of: verdict.log)
            switch verdict.finding {
            case .noLeader: break
            case .intact: if recorded != nil, !hasChangedDuringCheck { intact.append(verdict.log) }
            case .lost(var loss):
                let others = hasChangedDuringCheck ? recorded?.damaged ?? [] : []
                loss.damaged += others.filter { !loss.damaged.contains($0) }
                if loss != recorded { losses.append(loss) }
            }
        }
        return losses.isEmpty && intact.isEmpty
            ? nil : ClusterEvent(.findings(losses, intact: intact))
    }
}
