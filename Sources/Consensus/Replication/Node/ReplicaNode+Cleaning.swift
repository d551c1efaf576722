// SPDX-License-Identifier: Apache-2.0

package import CommitLog
internal import RaftCore
internal import Sharing

// The calls of a cleaner, which compacts the replicas' logs one after the other.
extension ReplicaNode {
    /// Exchanges clean offsets for a compacted replica, and prepares its log for the next pass.
    ///
    /// - Parameter allReplicasAreMembers: Whether no removed member can return with its log.
    package func tickCleaning(of replica: Replica, allReplicasAreMembers: Bool) {
        replica.log.ageHorizons(at: now.milliseconds)
        call(replica) {
            $0.askForCleanOffsets(allReplicasAreMembers: allReplicasAreMembers, into: &$1)
        }
        do throws(LogError) {
            try replica.log.prepareCleaning(now: now.wall)
        } catch {
            outputs.append(.event(replica, .housekeepingFailed(error)))
            call(replica) { $0.tellFailure(into: &$1) }
        }
        if replica.log.needsBackgroundSync { schedule(replica) }
    }

    /// Queues this node for a pass, and returns whether it may begin one.
    package func takeCleaningTurn() -> Bool { commons.cleaningTurns.with { $0.take(by: shard) } }

    /// Lets other nodes of the server run their passes.
    package func endCleaningTurn() { commons.cleaningTurns.with { $0.end(of: shard) } }

    /// Takes the result of a pass's step; after a swap, no follower gets the removed records any more.
    package func advance(
        _ pass: CleaningPass, of replica: Replica
    ) throws(LogError) -> Log.CleaningProgress {
        // After a crash the replica has to tell its followers how far it may have purged.
        guard hasRecorded(horizon: pass.pendingPurge, of: replica) else {
            noteProgress(of: replica)
            return .waiting
        }
        defer { if replica.log.failure != nil { call(replica) { $0.tellFailure(into: &$1) } } }
        let progress = try replica.log.advance(pass)
        if case .swapped(let index) = progress {
            call(replica) { replica, outputs in
                replica.cache.removeFirst(through: index)
                replica.step(.cleaned(through: index), into: &outputs)
            }
        }
        if progress != .continuing, progress != .waiting { noteChanged(replica) }
        if progress == .finished { noteProgress(of: replica) }
        return progress
    }
}
