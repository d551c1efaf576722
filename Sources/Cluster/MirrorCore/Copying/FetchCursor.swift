// SPDX-License-Identifier: Apache-2.0

internal import Records

/// The leader at the source from which a partition is fetched, and the offset to fetch next.
struct FetchCursor: Equatable {
    /// The leader that passed the ``HistoryCheck``.
    let leader: SourceMetadata.Leader
    /// The leader's log start offset at the history check, until the copy has skipped to it.
    var sourceStart: Offset
    /// The offset after the last fetched batch.
    var nextOffset: Offset
    /// Whether the local log has copied nothing yet, so that it may begin at any offset.
    var isLogNew: Bool

    /// The offset for the next fetch request.
    var fetchOffset: Offset { max(nextOffset, sourceStart) }
}
