// SPDX-License-Identifier: Apache-2.0

package import CommitLog
package import Disk

/// I/O of a node's write-ahead log, which its owner runs on other threads.
///
/// No kind of work should wait for another, or for a ``SyncRound``.
package enum WALWork: Sendable {
    case batch(WALCommit)
    /// A sync of a log's store, which releases its records.
    case flush(RaftGroupID, SyncTicket)
    case upkeep(WALUpkeep)

    /// The result, for ``ReplicaNode/end(_:)``.
    package enum Outcome: Sendable {
        case batch(Result<Void, FileError>)
        case flush(RaftGroupID, SyncTicket, Result<Void, FileError>)
        case upkeep(WALUpkeep.Outcome)
    }

    /// Blocks.
    package func run() -> Outcome {
        switch self {
        case .batch(let commit): .batch(commit.run())
        case .flush(let group, let ticket): .flush(group, ticket, ticket.run())
        case .upkeep(let upkeep): .upkeep(upkeep.run())
        }
    }
}
