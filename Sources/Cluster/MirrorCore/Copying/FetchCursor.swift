// SPDX-License-Identifier: Apache-2.0

internal import Records

/// The leader at the source from which a partition is fetched, and the offset to fetch next.
struct FetchCursor: Equatable {
    /// The partition's leader at the source.
    ///
    /// The ``DivergenceCheck`` has compared the local log with this leader's log, and found no
    /// divergence.
    let leader: SourceMetadata.Leader
    /// The source's log start offset or, in a new log, the offset of the mirror's start time.
    ///
    /// A value above `nextOffset` means that the offsets between them still have to be skipped.
    var sourceStart: Offset
    /// The offset after the last fetched batch.
    var nextOffset: Offset
    /// Whether the local log has copied nothing yet, so that it may begin at any offset.
    var isLogNew: Bool

    /// The offset for the next fetch request.
    var fetchOffset: Offset { max(nextOffset, sourceStart) }
}
