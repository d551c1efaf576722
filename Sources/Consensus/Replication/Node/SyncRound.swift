// SPDX-License-Identifier: Apache-2.0

public import CommitLog
public import Disk

/// The files to sync together, as chosen by the ``SyncScheduler``.
public struct SyncRound: Sendable {
    /// A file or log to sync.
    public enum Part: Sendable {
        /// The journal of terms and votes.
        case journal(HardStateTicket)
        case log(RaftGroupID, SyncTicket)

        /// Syncs the part; blocks.
        public func run() -> Result<Void, FileError> {
            switch self {
            case .journal(let ticket): ticket.run()
            case .log(_, let ticket): ticket.run()
            }
        }
    }

    /// The parts, which may be synced in parallel: one or more, the journal first.
    public let parts: [Part]
    /// Whether to sync the whole file system first (``SyncScheduler/Round/isWide``).
    public let isWide: Bool
    /// The lane that the round occupies; `nil` for a detached log.
    let lane: SyncLanes.Lane?

    /// Whether the round must not wait for a thread that syncs partitions.
    package var isUrgent: Bool { lane == .journal || lane == .metadata }
    /// Whether the round is that of a single log on a slow disk, beside any number of others.
    package var isDetached: Bool { lane == nil }
}
