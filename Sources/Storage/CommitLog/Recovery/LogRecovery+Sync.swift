// SPDX-License-Identifier: Apache-2.0

internal import Records

// Decides on the syncs that a start needs before the log can be used.
extension LogRecovery.Result {
    /// Whether the log was not closed cleanly, and is usable.
    private var isUnclean: Bool { !report.wasClean && isUsable }

    /// Whether the page cache may show names and checkpoints that the disk does not have.
    var isDoubtful: Bool { isUnclean && !report.isNew }

    /// Whether the recovered state has to be synced before readers may see it.
    ///
    /// A replica's log usually needs no sync, because everything is on the disk:
    ///
    /// - entries covered by a frame, the checkpoint or the owner, and the names of their stores:
    ///   these are only covered after store and directory were synced;
    /// - later entries: ``LogRecovery/renewTail(_:last:end:)`` has secured them;
    /// - new segments and truncated tails: both are synced immediately.
    ///
    /// The exception is the log start offset: it may come from a checkpoint that is only in the
    /// page cache, and must not decrease once readers have seen it.
    func needsSync(_ settings: LogSettings, _ vouched: DurableExtent) -> Bool {
        guard isUnclean else { return false }
        return settings.commitRule != .byCaller || checkpoint == nil || !regions.isEmpty
            || logStartOffset > vouched.start
    }

    /// The highest next index that a checkpoint on the disk may contain.
    ///
    /// If the file is doubtful, the disk may have a checkpoint that covers more than the last one
    /// read.
    func vouchedIndex(_ needsSync: Bool) -> LogIndex {
        isDoubtful && !needsSync ? nextIndex : checkpoint?.nextIndex ?? .zero
    }
}
