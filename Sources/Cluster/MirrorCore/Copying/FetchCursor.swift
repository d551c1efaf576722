// SPDX-License-Identifier: Apache-2.0

internal import Records

/// The leader at the source from which a partition is fetched, and the offset to fetch next.
struct FetchCursor: Equatable {
    /// The source's leader, which has passed the ``HistoryCheck``.
    let leader: SourceMetadata.Leader
    /// The leader's log start offset, as read during the ``HistoryCheck``.
    ///
    /// Once copying has skipped the deleted records, it is no longer above `nextOffset`.
    var sourceStart: Offset
    /// The offset after the last fetched batch.
    var nextOffset: Offset
    /// Whether the local log has copied nothing yet, so that it may begin at any offset.
    var isLogNew: Bool

    /// The offset for the next fetch request.
    var fetchOffset: Offset { max(nextOffset, sourceStart) }
}
