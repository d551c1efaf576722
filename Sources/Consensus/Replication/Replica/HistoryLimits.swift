// SPDX-License-Identifier: Apache-2.0

internal import CommitLog

/// The most of a log's history that a replica starts with; simulations lower it to that of a long life.
package struct HistoryLimits: Sendable, Equatable {
    /// Terms of committed entries.
    package var termsMax = TermHistory.termsMax
    /// Changes of members; at least 2, since the last one may not be committed.
    package var configurationsMax = TermHistory.configurationsMax

    package init() {}
}
