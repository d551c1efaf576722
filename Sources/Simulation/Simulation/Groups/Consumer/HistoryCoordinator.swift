// SPDX-License-Identifier: Apache-2.0

internal import GroupCore
internal import Participation
internal import Records

/// One life of the coordinator in a ``ConsumerHistory``, with the duties of its server and a sabotage.
struct HistoryCoordinator {
    private(set) var core: GroupCore
    /// The server's metadata, which may be stale.
    private var topics = HistoryTopics()
    private let sabotage: GroupSabotage?

    init(
        seed: UInt64, replaying records: [GroupRecord], at time: GroupTime,
        _ sabotage: GroupSabotage?
    ) {
        var settings = GroupSettings()
        settings.sessionTimeoutMin = 100
        settings.initialRebalanceDelay = 50
        settings.consumerSessionTimeout = HistoryConsumer.sessionTimeout
        settings.consumerHeartbeatInterval = 400
        settings.reconcilingHeartbeatInterval = 100
        settings.assignmentInterval = 300
        self.sabotage = sabotage
        core = GroupCore(settings: settings, seed: seed)
        for record in records { core.replay(record) }
        core.finishReplay(at: time)
    }

    var overview: GroupOverview? { core.overview(of: ConsumerHistory.group) }
    var snapshot: [GroupRecord] { core.snapshotRecords(from: nil, countMax: .max).records }

    mutating func receive(_ input: GroupCore.Input) -> [GroupCore.Effect] {
        var effects: [GroupCore.Effect] = []
        core.receive(input, into: &effects)
        core.checkInvariants()
        return effects
    }

    mutating func learn(_ topics: HistoryTopics, isConfirmed: Bool, at time: GroupTime)
        -> [GroupCore.Effect]
    {
        self.topics = topics
        let isConfirmed = isConfirmed || sabotage == .trustsStaleTopics
        return receive(.topics(GroupTopics(topics.topics), isConfirmed: isConfirmed, at: time))
    }

    /// Handles a request, and fills in the matches of a pattern that the core has asked for.
    mutating func handle(_ id: RequestID, _ request: GroupRequest, at time: GroupTime) -> [GroupCore
        .Effect]
    {
        guard case .consumerHeartbeat(var beat) = request else {
            return receive(.request(id, request, at: time))
        }
        beat.metadataVersion = topics.version
        beat.resolution?.topics = topics.matches
        if sabotage == .trustsLateHeartbeats, beat.memberEpoch > 0 {
            beat.memberEpoch = epoch(of: beat.memberID) ?? beat.memberEpoch
        }
        if sabotage == .ignoresRebalanceTimeout, beat.rebalanceTimeout != nil {
            beat.rebalanceTimeout = .max
        }
        return receive(.request(id, .consumerHeartbeat(beat), at: time))
    }

    /// Handles a commit in a transaction of its own, which ends at once.
    mutating func transact(_ id: RequestID, _ commit: OffsetCommit, at time: GroupTime)
        -> [GroupCore.Effect]
    {
        let transaction = TransactionIdentity(
            id: TransactionalID("x\(id.rawValue)") ?? .unknown,
            producer: ProducerIdentity(id: Int64(id.rawValue), epoch: 0),
            ticket: TransactionTicket(1))
        var commit = commit
        commit.claim = Claim(
            id: transaction.id, producer: transaction.producer,
            participant: .group(Array(commit.groupID.utf8)), adds: true)
        if sabotage != nil, let current = epoch(of: commit.memberID), commit.generation < current {
            if sabotage == .takesAnyEpoch { commit.generation = current }
            if sabotage == .requiresExactEpoch { commit.generation = .max }
        }
        _ = core.takeParticipantEffects()
        var effects = receive(.request(id, .offsetCommit(commit), at: time))
        for case .call(let call) in core.takeParticipantEffects() {
            core.receive(.replied(call, .granted(transaction.ticket)), at: time, into: &effects)
        }
        core.receive(
            .end(id, transaction, .commit, group: commit.groupID), at: time, into: &effects)
        return effects
    }

    private func epoch(of memberID: String) -> Int32? {
        overview?.members.first { $0.memberID == memberID }?.epoch
    }
}
