// SPDX-License-Identifier: Apache-2.0

internal import Faults
internal import HostCore
internal import Replication

/// Lets a cluster member delete expired or superseded records only after it has caught up with the
/// controller.
///
/// A server that was down or cut off can lead a partition before it learns that retention was raised.
final class RetentionGate {
    /// The number of consecutive failures before a warning is logged; an election causes one or
    /// two.
    private static let failuresBeforeWarning = 3

    private let context: ControlContext
    private let proposals: Proposals
    private var isWaiting = false
    /// The records for the next confirmation; a confirmation that is already running began too
    /// early for them.
    private var submitted: [GroupID: ExpiredRecords] = [:]
    private var passes: [GroupID: PlannedPass] = [:]
    private var failureCount = 0

    init(_ context: ControlContext, _ proposals: Proposals) {
        self.context = context
        self.proposals = proposals
    }

    /// Deletes expired records once the controller has confirmed the settings.
    ///
    /// If the confirmation fails, the next retention check submits the records again.
    func submit(_ expired: [ExpiredRecords]) {
        for records in expired { submitted[records.group] = records }
        confirm()
    }

    /// Runs a compaction pass once the controller has confirmed the settings; otherwise the pass is
    /// planned again.
    func submit(_ pass: PlannedPass) {
        passes[pass.group] = pass
        confirm()
    }

    private func confirm() {
        guard !isWaiting, !submitted.isEmpty || !passes.isEmpty else { return }
        let expired = submitted.values.sorted { $0.group < $1.group }
        let planned = passes.values.sorted { $0.group < $1.group }
        isWaiting = true
        submitted = [:]
        passes = [:]
        proposals.catchUp { [self] result in
            isWaiting = false
            defer { confirm() }
            switch result {
            case .success:
                guard context.now.verdict.isCompared else { return }
                if !expired.isEmpty { context.command(.applyRetention(expired)) }
                for pass in planned { context.command(.clean(pass)) }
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
