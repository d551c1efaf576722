// SPDX-License-Identifier: Apache-2.0

internal import BrokerRuntime
internal import CommitLog
internal import Faults
internal import KafkaProtocol
internal import NIOCore
internal import Records

// Decides whether this server may serve a position, and whether records follow it.
//
//              │ before the log      │ in the log │ beyond the high watermark
//     leader   │ out of range        │ read       │ out of range, once others confirm that it leads
//     elected  │ out of range        │ read       │ wait: it may know less than the last leader
//     follower │ back to the leader  │ read       │ wait; back to the leader when the time is over
//
// Clients begin anew after "out of range", so only a leader may say that of records that may come.
extension FetchCall {
    /// Visits a row: returns whether its partition may have records to read, or sets its error.
    func examine(_ row: inout FetchRow, at index: Int) -> Bool {
        (row.batches, row.preferredReplica) = (nil, nil)
        (row.isPassedOver, row.isIdle, row.shortage) = (false, false, 0)
        guard let partition = row.partition else { return false }
        var state = partition.readState
        let role = state.isLeading ? .leader : connection.handlers.role(in: partition)
        // A leader's state must not be older than the knowledge that it leads.
        if !state.isLeading { state = partition.readState }
        row.version = state.version
        let isNearby = nearby?.includesThisServer == true && state.isFollowingClosely
        guard role != .follower || isNearby else {
            row.errorCode = .notLeaderOrFollower
            return false
        }
        let bounds: Range<Offset>
        do throws(Fault) {
            bounds = if let known = state.bounds { known } else { try partition.bounds }
        } catch {
            row.fail(error)
            return false
        }
        row.highWatermark = bounds.upperBound.rawValue
        row.logStart = bounds.lowerBound.rawValue
        (row.lastStable, row.isolation) = (state.lastStableOffset.rawValue, isolation)
        row.errorCode = Self.compare(row.item.leaderEpoch, with: state.term)
        guard row.errorCode == .none else { return false }
        if row.item.offset < row.logStart {
            row.errorCode = role == .follower ? .offsetNotAvailable : .offsetOutOfRange
        } else if row.item.offset > row.highWatermark {
            examineBeyond(&row, at: index, as: role)
        } else if role == .leader, let replica = nearby?.replica(of: partition) {
            row.preferredReplica = replica
        } else if row.item.offset < row.end {
            return true
        } else {
            // Any other role depends on the cluster's view, which notifies nobody.
            row.isIdle = (state.isLeading || isNearby) && row.confirmation == .none
        }
        return false
    }

    /// Compares the client's leader epoch with the partition's term (KIP-320).
    static func compare(_ epoch: Int32, with term: Term) -> KafkaErrorCode {
        if epoch < 0 || UInt64(epoch) == term.rawValue { return .none }
        return UInt64(epoch) < term.rawValue ? .fencedLeaderEpoch : .unknownLeaderEpoch
    }

    /// Handles a position beyond the high watermark.
    private func examineBeyond(_ row: inout FetchRow, at index: Int, as role: PartitionRole) {
        switch (role, row.confirmation) {
        case (.newLeader, _), (.leader, .underWay): break
        // The consumer has its offset from the source.
        case (.leader, _) where row.partition?.isMirror == true: break
        case (.follower, _): if isLate { row.errorCode = .offsetNotAvailable }
        case (.leader, .done): row.errorCode = .offsetOutOfRange
        case (.leader, .none):
            // The other replicas confirm that this server leads; then the row is visited again.
            row.confirmation = .underWay
            let (loop, connection, id) = (answer.loop, answer.connection, answer.id)
            row.partition?.confirmLeadership { result in
                loop.execute { connection.value.fetches[id]?.endConfirmation(at: index, result) }
            }
        }
    }

    private func endConfirmation(at index: Int, _ result: Result<Void, Fault>) {
        session.rows[index].confirmation = .done
        if case .failure(let fault) = result {
            // The client looks for the leader.
            session.rows[index].partition = nil
            session.rows[index].fail(fault)
        }
        session.markDue(index)
        look()
    }
}
