// SPDX-License-Identifier: Apache-2.0

internal import CommitLog
package import RaftCore
internal import Records

/// The knowledge of a replica while its group leaves object storage.
struct ArchiveSurvey {
    /// The demand of a leader that a follower downloads its evicted records.
    struct Order {
        var leaderStart: Offset
        /// Whether it came with the entry that ends the archive.
        var isFinal: Bool
        /// The rounds for which it holds without being repeated.
        var roundsLeft = 10
    }

    /// The rounds for which a leader waits for more answers than a majority's, before it deletes.
    static let timeoutRounds = 3

    /// The term in which this replica has asked as the leader, how often, and the answers.
    var term = Term.zero
    var roundCount = 0
    var localStarts: [ReplicaID: Offset] = [:]
    var order: Order?
}

// Leaving object storage. In each round the leader asks the members for their local starts.
//
//     deleting:     the log start rises to the lowest local start ──┐
//     downloading:  ────────────────────────────────────────────────┴─▶ all download ─▶ the archive ends
//
// The answers only choose the moment. Safety rests on the followers, which refuse the entry that ends the
// archive until they have the records.
extension Replica {
    /// The highest start that the journal may have after a crash.
    var journalStart: Offset { max(vouched.start, askedStart, formerStart?.offset ?? .zero) }

    /// The local start that holds after a crash too: recovery takes the journal's, if that is higher.
    var recordedLocalStart: Offset { max(log.localStart, journalStart) }

    /// Whether the journal has a start that would remove records which no archive may have.
    package var hasOutdatedStart: Bool { log.archive != nil && journalStart > log.localStart }

    /// Takes the next round.
    ///
    /// - Parameter mayAsk: Whether all servers know the question.
    func tickArchiveEnding(mayAsk: Bool, into outputs: inout [ReplicaOutput]) {
        let leadsEnding = raft.isReady && log.settings.archive.mode.endsArchive && log.hasObjects
        guard leadsEnding else {
            var order = archiveSurvey.order
            order?.roundsLeft -= 1
            if order?.roundsLeft == 0 || !log.hasArchivedRecords { order = nil }
            archiveSurvey = ArchiveSurvey(order: order)
            log.archiveEnding = order == nil ? .none : .downloading
            return
        }
        if archiveSurvey.term != raft.term { archiveSurvey = ArchiveSurvey(term: raft.term) }
        archiveSurvey.roundCount += 1
        let ending = leadersEnding
        log.archiveEnding = ending
        guard mayAsk, log.hasArchivedRecords else { return }
        let question = ArchiveNote.question(
            localStart: log.localStart, ordersDownload: ending != .none)
        for member in raft.configuration.members where member != id {
            send(question, to: member, into: &outputs)
        }
    }

    private var leadersEnding: Log.ArchiveEnding {
        guard log.hasArchivedRecords else { return .due }
        let start = log.logStartOffset
        // Nobody downloads records that are about to be deleted.
        if log.settings.archive.mode == .deleting, evictedEnd.map({ $0 > start }) ?? true {
            return .none
        }
        let areAllLocal = raft.configuration.members.allSatisfy { member in
            localStart(of: member).map { $0 <= start } ?? false
        }
        return areAllLocal && raft.membersAreSettled ? .due : .downloading
    }

    private func localStart(of member: ReplicaID) -> Offset? {
        if member == id { return recordedLocalStart }
        return archiveSurvey.term == raft.term ? archiveSurvey.localStarts[member] : nil
    }

    /// The offset after the records that a leader deletes with the archive; `nil` until it knows.
    ///
    /// Records stay if any member that answers has them, so a later leader with a higher local start
    /// deletes no more.
    var evictedEnd: Offset? {
        guard log.settings.archive.mode == .deleting, raft.isReady, log.hasArchivedRecords else {
            return nil
        }
        let (members, voters) = (raft.configuration.members, raft.configuration.voters)
        let starts = members.compactMap(localStart)
        let hasWaited =
            archiveSurvey.term == raft.term
            && archiveSurvey.roundCount > ArchiveSurvey.timeoutRounds
        let hasMajority = 2 * voters.count { localStart(of: $0) != nil } > voters.count
        guard starts.count == members.count || hasWaited && hasMajority else { return nil }
        return starts.reduce(log.localStart, min)
    }

    /// Whether the leader has ended the archive, from which this follower still has to download.
    package var hasRefusedArchiveEnd: Bool { archiveSurvey.order?.isFinal == true }

    /// Whether this follower's leader has records on disk that it lacks.
    package var lacksLeadersRecords: Bool {
        raft.role != .leader && archiveSurvey.order.map { $0.leaderStart < log.localStart } ?? false
    }

    /// The voter with the most records on disk that this leader lacks, if there is one.
    package var voterWithOlderRecords: ReplicaID? {
        let starts = raft.configuration.voters.compactMap { voter in
            localStart(of: voter).map { (start: $0, voter: voter) }
        }
        return starts.filter { $0.start < log.localStart }.min { $0.start < $1.start }?.voter
    }

    func receive(_ note: ArchiveNote, of message: Message, into outputs: inout [ReplicaOutput]) {
        guard message.term == raft.term, !raft.hasFailed, !log.isReadOnly else { return }
        switch note {
        case .question(let start, let ordersDownload):
            if ordersDownload { obey(.init(leaderStart: start, isFinal: false)) }
            send(.answer(localStart: recordedLocalStart), to: message.from, into: &outputs)
        case .answer(let start):
            // A member that is still copying lacks archived records after its local start.
            guard archiveSurvey.term == raft.term, let end = log.archive?.end.index,
                raft.followers.contains(where: { $0.id == message.from && $0.match.next >= end })
            else { return }
            archiveSurvey.localStarts[message.from] = start
        }
    }

    /// The number of a leader's entries that the log may take before it has downloaded its records.
    func countBeforeArchiveEnds(in entries: [LogEntry]) -> Int {
        guard let index = entries.firstIndex(where: log.wouldLoseRecords) else {
            return entries.count
        }
        // The leader has all records, or a later archive.
        obey(.init(leaderStart: log.logStartOffset, isFinal: true))
        return index
    }

    private func obey(_ order: ArchiveSurvey.Order) {
        archiveSurvey.order = order
        log.archiveEnding = .downloading
    }

    private func send(
        _ note: ArchiveNote, to member: ReplicaID, into outputs: inout [ReplicaOutput]
    ) {
        let message = Message(from: id, to: member, term: raft.term, body: PeerMessage.noteBody)
        var peer = PeerMessage(group: group, message: message)
        peer.archiveNote = note
        outputs.append(.send(peer))
    }
}
