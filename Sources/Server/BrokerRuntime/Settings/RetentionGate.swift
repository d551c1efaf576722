// SPDX-License-Identifier: Apache-2.0

internal import Faults
internal import Logging
internal import Replication
internal import Synchronization

/// Lets a cluster member delete expired records only after it has caught up with the controller.
///
/// A server that was down or cut off can lead a partition before it learns that retention was raised.
/// Any thread may call.
final class RetentionGate: Sendable {
    /// Returns once the log thread's queue holds every change of settings acknowledged before the call.
    typealias CatchUp = @Sendable () async -> Result<Void, Fault>

    private struct State {
        var link: (catchUp: CatchUp, logger: Logger)?
        var isWaiting = false
        var failureCount = 0
    }

    /// Failures in a row after which the log reports the pause: an election causes one or two.
    private static let patience = 3

    private let state = Mutex(State())

    /// Opens the gate; retention waits until then.
    func open(logger: Logger, catchUp: @escaping CatchUp) {
        state.withLock { $0.link = (catchUp, logger) }
    }

    /// Has expired records deleted once the settings are confirmed.
    ///
    /// Records that do not pass are submitted again by the next retention check.
    func submit(_ expired: [ExpiredRecords], thenTelling queue: BlockingQueue<LogThread.Command>) {
        let link = state.withLock { state -> (catchUp: CatchUp, logger: Logger)? in
            // A running confirmation began too early for these records.
            guard !state.isWaiting, let link = state.link else { return nil }
            state.isWaiting = true
            return link
        }
        guard let link else { return }
        // Unstructured: the log thread never waits for another server.
        Task {
            let result = await link.catchUp()
            if case .success = result { queue.push(.run { $0.node.applyRetention(to: expired) }) }
            finish(result, link.logger)
        }
    }

    private func finish(_ result: Result<Void, Fault>, _ logger: Logger) {
        let earlierFailures = state.withLock { state in
            state.isWaiting = false
            let count = state.failureCount
            if case .success = result { state.failureCount = 0 } else { state.failureCount += 1 }
            return count
        }
        switch result {
        case .success where earlierFailures >= Self.patience:
            logger.notice("retention has resumed")
        case .failure(let fault) where earlierFailures + 1 == Self.patience:
            logger.warning(
                "retention is paused until the controller confirms the topics' settings",
                metadata: ["reason": "\(fault.message)"])
        case .success, .failure: break
        }
    }
}
