// SPDX-License-Identifier: Apache-2.0

package import Records
internal import Synchronization
package import TransactionCore

/// The transactions that a server coordinates, in numbers.
package struct TransactionStats: Sendable, Equatable {
    /// The commits since the server started.
    package var commitCount = 0
    /// The aborts since the server started, by their origin.
    package var abortCounts: [TransactionObservation.Decider: Int] = [:]
    /// The times that a participant had an open transaction which its coordinator did not know.
    package var orphanCount = 0
    package var idCount = 0
    /// The transactions that are open or ending, and the start of the oldest.
    package var openCount = 0
    package var oldestStart: Timestamp?
}

/// Counts the observations of all coordinators of a server; any thread may call.
final class TransactionCounters: Sendable {
    private let counts = Mutex(TransactionStats())

    var stats: TransactionStats { counts.withLock { $0 } }

    func count(_ observation: TransactionObservation) {
        counts.withLock { counts in
            switch observation {
            case .decided(_, .commit, _): counts.commitCount += 1
            case .decided(_, .abort, let decider): counts.abortCounts[decider, default: 0] += 1
            case .orphanEnded: counts.orphanCount += 1
            }
        }
    }
}
