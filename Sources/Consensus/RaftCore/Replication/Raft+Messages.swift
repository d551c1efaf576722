// SPDX-License-Identifier: Apache-2.0

internal import Positions

// Receiving messages: compares terms, then dispatches by type.
extension Raft {
    mutating func receive(_ message: Message, into effects: inout [Effect]) {
        guard message.to == id, message.from != id else { return }
        switch message.body {
        case .repairRequest(let request):
            return receive(request, from: message.from, into: &effects)
        case .repair(let repair): return receive(repair, of: message, into: &effects)
        case .cleaning: return
        case .append, .heartbeat, .snapshot:
            if leads, message.term == term { return halt(.twoLeaders, into: &effects) }
        default: break
        }
        if isQuiet, !message.isQuietHeartbeat {
            marks.insert(.wokenByMessage)
            wake(into: &effects)
        }
        if message.term > term {
            guard adopt(message, into: &effects) else { return }
        } else if message.term < term {
            return answerOld(message, into: &effects)
        }
        switch message.body {
        case .voteRequest(let request):
            if tellNotMember(message.from, into: &effects) { return }
            receive(request, of: message, into: &effects)
        case .voteReply(let reply): receive(reply, of: message, into: &effects)
        case .append(let append):
            follow(message.from, into: &effects)
            receive(append, from: message.from, into: &effects)
        case .appendReply(let reply): receive(reply, of: message, into: &effects)
        case .heartbeat(let heartbeat):
            follow(message.from, into: &effects)
            receive(heartbeat, from: message.from, into: &effects)
        case .heartbeatReply(let reply): receive(reply, of: message, into: &effects)
        case .snapshot(let snapshot):
            follow(message.from, into: &effects)
            receive(snapshot, from: message.from, into: &effects)
        case .timeoutNow: receiveTimeoutNow(into: &effects)
        case .notMember: isRemoved = !leads
        case .repairRequest, .repair, .cleaning: break
        }
    }

    /// Processes a message of a higher term, which this replica usually adopts.
    ///
    /// - Returns: Whether to process the message's body.
    private mutating func adopt(_ message: Message, into effects: inout [Effect]) -> Bool {
        switch message.body {
        case .voteRequest(let request) where request.isPreVote:
            // A pre-vote request announces a possible term, not an existing one.
            return true
        case .voteRequest(let request):
            guard request.isTransfer || !hasLease else {
                _ = tellNotMember(message.from, into: &effects)
                return false
            }
            guard !hasLostEntries else {
                marks.insert(.abstained)
                return false
            }
            becomeFollower(in: message.term, of: nil, keepingClock: true, into: &effects)
            return true
        case .voteReply(let reply) where reply.isPreVote && reply.isGranted:
            return true
        case .append, .heartbeat, .snapshot:
            becomeFollower(in: message.term, of: message.from, into: &effects)
            return true
        case .voteReply, .appendReply, .heartbeatReply, .timeoutNow, .notMember, .repairRequest,
            .repair, .cleaning:
            becomeFollower(in: message.term, of: nil, into: &effects)
            return true
        }
    }

    /// Replies to a message of a lower term if its sender has to learn the current term.
    private mutating func answerOld(_ message: Message, into effects: inout [Effect]) {
        switch message.body {
        case .append, .heartbeat, .snapshot:
            send(.heartbeatReply(HeartbeatReply(round: 0)), to: message.from, into: &effects)
        case .voteRequest(let request):
            if tellNotMember(message.from, into: &effects) { return }
            send(
                .voteReply(VoteReply(isPreVote: request.isPreVote, isGranted: false)),
                to: message.from, into: &effects)
        default: break
        }
    }

    /// Follows the leader of the current term.
    private mutating func follow(_ newLeader: ReplicaID, into effects: inout [Effect]) {
        precondition(!leads, "\(newLeader) and \(id) both lead in term \(term)")
        isRemoved = false
        if leader != newLeader || role != .follower {
            becomeFollower(in: term, of: newLeader, into: &effects)
        } else {
            resetClock()
        }
        clock.failedRounds = 0
    }

    /// Tells a removed replica that it is not a member; returns whether that was the case.
    private mutating func tellNotMember(
        _ peer: ReplicaID, into effects: inout [Effect]
    ) -> Bool {
        guard leads, !configuration.contains(peer) else { return false }
        marks.insert(.removedReplicaTold)
        send(.notMember, to: peer, into: &effects)
        return true
    }
}

extension Message {
    /// Whether the message is a heartbeat that stops the clock, and so must not wake the replica.
    fileprivate var isQuietHeartbeat: Bool {
        if case .heartbeat(let heartbeat) = body { heartbeat.quietIndex != .zero } else { false }
    }
}
