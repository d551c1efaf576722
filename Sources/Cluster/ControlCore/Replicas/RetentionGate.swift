// SPDX-License-Identifier: Apache-2.0

internal import Faults
internal import HostCore
internal import Replication

/// Lets a cluster member delete records by retention or compaction only after it has caught up with
/// the controller's metadata.
///
/// A server that was down or cut off can lead a partition before it learns that the topic's
/// retention was extended. Without this gate, the server would delete records too early.
final class RetentionGate {
    /// The number of consecutive failures to catch up with the controller before a warning is
    /// logged.
    ///
    /// An election causes one or two failures.
    private static let failuresBeforeWarning = 3

    private let context: ControlContext
    private let proposals: Proposals
    /// Whether a catch-up with the controller is in progress.
    private var isCatchingUp = false
    /// The expired records to delete once this server has next caught up with the controller's
    /// metadata.
    ///
    /// A catch-up that is already running is not enough, because it began before these records were
    /// reported.
    private var pendingDeletions: [RaftGroupID: ExpiredRecords] = [:]
    /// The planned compactions to run once this server has next caught up with the controller's
    /// metadata.
    private var pendingCompactions: [RaftGroupID: PlannedCompaction] = [:]
    private var failureCount = 0

    init(_ context: ControlContext, _ proposals: Proposals) {
        self.context = context
        self.proposals = proposals
    }

    /// Deletes expired records once this server has caught up with the controller's topic settings.
    ///
    /// If catching up fails, the next retention check submits the records again.
    func deleteAfterCatchUp(_ expired: [ExpiredRecords]) {
        for records in expired { pendingDeletions[records.group] = records }
        catchUpAndRun()
    }

    /// Runs a planned compaction once this server has caught up with the controller's topic
    /// settings.
    ///
    /// If catching up fails, the replica plans the compaction again.
    func compactAfterCatchUp(_ pass: PlannedCompaction) {
        pendingCompactions[pass.group] = pass
        catchUpAndRun()
    }

    /// Catches up with the controller, and then runs the waiting deletions and compactions.
    private func catchUpAndRun() {
        guard !isCatchingUp, !pendingDeletions.isEmpty || !pendingCompactions.isEmpty else {
            return
        }
        let expired = pendingDeletions.values.sorted { $0.group < $1.group }
        let planned = pendingCompactions.values.sorted { $0.group < $1.group }
        isCatchingUp = true
        pendingDeletions = [:]
        pendingCompactions = [:]
        proposals.catchUp { [self] result in
            isCatchingUp = false
            defer { catchUpAndRun() }
            switch result {
            case .success:
                // Delete nothing before this server's clock has been compared with the clocks of
                // other servers, because the machine may have booted with a wrong time.
                guard context.now.verdict.isCompared else { return }
                if !expired.isEmpty { context.tellReplicas(.applyRetention(expired)) }
                for pass in planned { context.tellReplicas(.runCompaction(pass)) }
                if failureCount >= Self.failuresBeforeWarning {
                    context.log(.notice, "retention has resumed")
                }
                failureCount = 0
            case .failure(let fault):
                failureCount += 1
                guard failureCount == Self.failuresBeforeWarning else { return }
                context.log(
                    .warning,
                    "retention is paused until the controller confirms the topics' settings",
                    ["reason": fault.message])
            }
        }
    }
}
