// SPDX-License-Identifier: Apache-2.0

public import Records

extension Log {
    /// The first offset in the files, which may be below the log start offset; the next offset if
    /// there are no records.
    ///
    /// Replicas start here, since they copy whole segments.
    public var startOffset: Offset { (closed.first?.header ?? active.header).baseOffset }

    /// Commits everything in a damaged, read-only log so that readers can see it.
    ///
    /// For a log without replicas, where no further information on its commits exists.
    public func showAll() {
        precondition(state == .readOnly, "a sound log commits what its owner says")
        commitIndex = lastIndex
        tail.removeThrough(lastIndex)
        settleTransactions()
        highWatermark = max(highWatermark, nextOffset)
    }
}
