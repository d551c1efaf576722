// SPDX-License-Identifier: Apache-2.0

package import CommitLog
internal import RaftCore

// The appends of a mirror's leader, whose entries already have their offsets.
extension ReplicaNode {
    /// Whether a replica leads, and takes entries of some size now.
    package func takesCopies(of bytes: Int, for replica: Replica) -> Bool {
        replica.isReady && replica.log.failure == nil
            && replica.proposalRefusal(bytes: bytes) == nil
    }

    /// Appends entries that the log has made for its end, in one write; returns whether it has.
    package func append(copies entries: [LogEntry], to replica: Replica) -> Bool {
        guard takesCopies(of: entries.reduce(0) { $0 + $1.size }, for: replica) else {
            return false
        }
        let error = call(replica) { replica, outputs in
            replica.appendEntries(into: &outputs) { () throws(LogError) in
                try replica.log.append(replicated: entries[...], now: now.wall)
                return entries
            }
        }
        // A mark is synced under any durability.
        if entries.contains(where: \.isMirrorMark) { schedule(replica) }
        return error == nil
    }
}
