// SPDX-License-Identifier: Apache-2.0

internal import CommitLog
internal import RaftCore
internal import Records

extension HardStateRecord {
    /// Whether the fresh copy of a rebuild had caught up before the server stopped.
    ///
    /// Its mark is removed some time later, and meanwhile a change of members can make the replica's
    /// vote indispensable. A rebuild saves a new term without a vote before it asks for entries. So an
    /// entry of the saved term or a later one follows all that the earlier copy helped to commit, and a
    /// vote was cast after the rebuild.
    func provesRebuild(of log: Log) -> Bool {
        guard log.lastIndex > .zero, log.lastIndex >= max(commit, durable.index),
            log.recovery.damages.isEmpty, !log.hasDamagedEntries
        else { return false }
        return log.lastTerm >= state.term || state.vote != nil
    }
}
