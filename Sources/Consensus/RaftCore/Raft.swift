// SPDX-License-Identifier: Apache-2.0

internal import Bytes
internal import DequeModule
public import Positions

/// One replica of a Raft group, which keeps one log on several disks.
///
/// ```
///              ┌──────────── election timeout: asks for pre-votes ───────────┐
///              ▼                                                             │
///        preCandidate ──majority──▶ candidate ──majority──▶ leader           │
///              │                        │                     │              │
///              └── leader or refusals ──┴── higher term, ─────┴──▶ follower ─┘
///                                           no quorum, slow disk
/// ```
///
/// A value with one owner, which passes each input to ``receive(_:into:)`` and performs the effects
/// in order. The core reads no clock, draws random numbers from its seed, and knows entries only by
/// term, size and kind, so equal inputs give equal effects. The owner holds the entries' content,
/// the files, the clock and the network.
///
/// The algorithm is Raft (Ongaro and Ousterhout, 2014; Ongaro's thesis) with pre-vote (9.6),
/// check-quorum (6.2), leadership transfer (3.10), joint consensus (4.3) that leaves the joint
/// configuration by itself, learners (4.2.1), reads by index (6.4), and asynchronous storage.
/// Differences: a follower commits only entries that it has synced, a snapshot carries no content,
/// and quiet groups stop their clocks.
///
/// Invariants, asserted where they could break:
/// - a term has at most one leader; a replica votes once a term, and saves its vote before it
///   replies;
/// - an acknowledged entry is durable on the follower and equal to the leader's;
/// - the commit index never falls, and no conflict removes an entry at or before it.
public struct Raft: Sendable {
    /// The replica's id.
    public let id: ReplicaID
    /// The settings, which may change at any time.
    public var settings: RaftSettings
    var random: SplitMix64

    /// The current term and vote, perhaps not saved yet.
    public internal(set) var hardState: HardState
    /// Incremented with each change of the hard state.
    var version: UInt64 = 0
    /// The latest version that is durable.
    var savedVersion: UInt64 = 0
    /// Whether the hard state changed at startup and its save has not been requested yet.
    private var owesSave = false

    var entries: EntryTable
    /// The last durable entry; all entries before it are durable too.
    public internal(set) var durableIndex: LogIndex
    /// Incremented with each truncation.
    var epoch: UInt64 = 0
    /// The last entry known to be committed.
    public internal(set) var commit: LogIndex
    /// The last entry that a leader has told to be committed; this replica may lack it yet.
    public internal(set) var announcedCommit = LogIndex.zero
    /// The last entry that was committed before it came here, by the latest message with such entries.
    public internal(set) var lateIndex = LogIndex.zero
    var members: MemberHistory

    var state: State
    /// Read it through ``leadership``; as a payload of the state, each read would copy it.
    var latestLeadership = Leadership(firstIndex: .zero, progress: [])
    /// The leader of this term, if known.
    public internal(set) var leader: ReplicaID?
    var clock = ElectionClock()
    /// Whether the shell has to call ``sendDeferredEntries(into:)`` soon.
    package internal(set) var hasDeferredEntries = false

    // A follower's view of its leader's log, reset when the term changes.

    /// The last entry known to match the leader's log.
    var verified: LogIndex
    /// The last entry that the leader has committed and that matches its log.
    var commitLimit = LogIndex.zero
    /// Whether the leader waits for an acknowledgement.
    var owesAck = false
    /// The last entry acknowledged to the leader.
    var acked = LogIndex.zero
    /// The last entry that the leader has shown it takes for acknowledged.
    var claimed = LogIndex.zero

    /// Messages held back until the hard state is saved.
    var outbox: [Message] = []
    /// Ticks since the disk last completed a write, while writes are pending.
    var stalledTicks = 0
    /// Whether the disk has refused entries for lack of space, and has stored none since.
    var lacksRoom = false
    /// Whether the replica has stopped, because of its disk or a contradiction.
    public internal(set) var hasFailed = false
    /// Whether a leader has replied that this replica is not a member.
    var isRemoved = false
    /// Whether entries that were reported durable may be lost.
    var mayHaveLostEntries: Bool
    /// Whether the log is a new copy that has not caught up yet.
    public internal(set) var isRebuilding: Bool
    /// Replicas to wake that the configuration may not name.
    var formerMembers: [ReplicaID]
    /// The last entry that no leader may replace: see ``pinDurable()``.
    var pinnedIndex: LogIndex
    /// Whether a leader waits for ``unpin()``.
    package internal(set) var isPinBlocking = false
    var damaged: RepairQueue
    /// The snapshot being installed.
    var installing: Snapshot?
    /// Whether the group is quiet: the replica's clock is stopped.
    public internal(set) var isQuiet = false
    /// The code paths that this replica has taken, for tests.
    public internal(set) var marks = Marks()

    /// The role, with the ballot of an election.
    enum State: Sendable {
        case follower
        case preCandidate(Ballot)
        /// `preVotes` is the ballot for the next term, once this term's election has timed out.
        case candidate(Ballot, preVotes: Ballot? = nil)
        case leader
    }

    /// Restores a replica from disk, as a follower.
    ///
    /// - Parameters:
    ///   - start: The state found on disk.
    ///   - seed: The seed for election timeouts; different for each replica.
    public init(id: ReplicaID, settings: RaftSettings, start: RaftStart, seed: UInt64) {
        self.id = id
        self.settings = settings
        random = SplitMix64(seed: seed)
        hardState = start.hardState
        entries = EntryTable(start)
        durableIndex = start.lastIndex
        commit = max(start.startIndex, min(start.commit, start.lastIndex))
        members = MemberHistory(start)
        state = .follower
        verified = start.startIndex
        damaged = RepairQueue(start.damaged)
        isRebuilding = start.isRebuilding
        formerMembers = start.formerMembers
        pinnedIndex = start.pinnedIndex
        mayHaveLostEntries = start.mayHaveLostEntries || start.isRebuilding
        if pinnedIndex > lastIndex, mayAbstain { mayHaveLostEntries = true }
        // Damage can take the term of the last entry from a log that retention has emptied. Every
        // candidate would then seem to be up to date.
        if lastIndex > .zero, entries.lastTerm == .zero, mayAbstain, !isAlone {
            mayHaveLostEntries = true
        }
        // The log may have been synced before the journal. This replica cast no vote in a term that
        // only the log knows; save that term before sending any message in it.
        if entries.lastTerm > hardState.term {
            hardState = HardState(term: entries.lastTerm, vote: nil)
            version = 1
            owesSave = true
        }
        // No leader may count on the acknowledgements of lost entries.
        if mayHaveLostEntries, !isAlone, term < .max {
            hardState = HardState(term: Term(term.rawValue + 1), vote: nil)
            version = 1
            owesSave = true
        }
        resetClock()
    }

    // MARK: State for callers

    /// The current role.
    public var role: RoleReport.Role {
        switch state {
        case .follower: .follower
        case .preCandidate: .preCandidate
        case .candidate: .candidate
        case .leader: .leader
        }
    }

    /// The latest term known to the replica.
    public var term: Term { hardState.term }
    /// The last entry of the log.
    public var lastIndex: LogIndex { entries.lastIndex }
    /// The last entry that retention has removed from the front of the log.
    public var startIndex: LogIndex { entries.startIndex }
    /// The members as of the last entry; a configuration takes effect when appended.
    public var configuration: Configuration { members.latest }
    /// Whether the members are committed, and no change of them is under way.
    public var membersAreSettled: Bool {
        !configuration.isJoint && members.latestIndex <= commit
    }
    /// Whether the replica leads and has committed an entry of its own term.
    ///
    /// Only then does a leader know the commit index.
    public var isReady: Bool { leads && commit >= leadership.firstIndex }
    /// Returns the term of an entry, if known.
    public func term(at index: LogIndex) -> Term? { entries.term(at: index) }

    /// Whether the group has no other members.
    public var followersAreNone: Bool {
        guard leads else { return isOnlyMember }
        return leadership.progress.isEmpty
    }

    /// Whether the configuration names this replica and no other.
    package var isOnlyMember: Bool {
        let configuration = configuration
        func lacksOthers(_ ids: [ReplicaID]) -> Bool { ids.allSatisfy { $0 == id } }
        return lacksOthers(configuration.voters) && lacksOthers(configuration.outgoing)
            && lacksOthers(configuration.learners) && configuration.contains(id)
    }

    /// The leader's view of the other members; empty unless this replica leads.
    public var followers: [FollowerReport] {
        guard leads else { return [] }
        return leadership.progress.map {
            FollowerReport(
                $0, isVoter: configuration.isVoter($0.id),
                isClose: isClose($0.match, leadingFrom: leadership.firstIndex)
                    && $0.stuckTicks < 4 * settings.electionTicks)
        }
    }

    /// Returns why the leader would refuse new entries; `nil` if it accepts them.
    ///
    /// - Parameters:
    ///   - term: The term in which the caller validated the entries.
    ///   - bytes: The size of the entries.
    public func proposalRefusal(expecting term: Term?, bytes: Int) -> ProposalRefusal? {
        if hasFailed { return .storageFailed }
        guard leads else { return .notLeader(leader: leader) }
        if let term, term != self.term { return .staleTerm(self.term) }
        if leadership.transfer != nil { return .transferring }
        let waiting = entries.bytes(upTo: lastIndex) - entries.bytes(upTo: commit)
        guard waiting == 0 || waiting + UInt64(bytes) <= UInt64(settings.uncommittedBytesMax) else {
            return .tooMuchUncommitted
        }
        return nil
    }

    // MARK: Inputs

    /// Processes one input and appends the resulting effects.
    ///
    /// Never blocks; the cost is linear in the number of members and of entries in the message.
    public mutating func receive(_ input: Input, into effects: inout [Effect]) {
        guard !hasFailed else { return refuse(input, into: &effects) }
        if owesSave {
            owesSave = false
            effects.append(.saveHardState(hardState, version: version))
        }
        switch input {
        case .tick: tick(into: &effects)
        case .message(let message): receive(message, into: &effects)
        case .hardStateSaved(let version): hardStateSaved(version, into: &effects)
        case .entriesStored(let index, let epoch):
            entriesStored(through: index, epoch: epoch, into: &effects)
        case .entriesRefused(let last): entriesRefused(last: last, into: &effects)
        case .storageFailed: storageFailed(into: &effects)
        case .appended(let infos): appended(infos, into: &effects)
        case .read(let read): self.read(read, into: &effects)
        case .changeMembers(let voters, let learners):
            changeMembers(voters: voters, learners: learners, into: &effects)
        case .transfer(let target): transfer(to: target, into: &effects)
        case .campaign:
            wake(into: &effects)
            if mayCampaign { campaign(into: &effects) }
        case .restore(let learners, let term):
            restore(learners: learners, in: term, into: &effects)
        case .storedSent(let follower, let first, let last, let term):
            storedSent(to: follower, first: first, last: last, term: term, into: &effects)
        case .snapshotInstalled(let snapshot): snapshotInstalled(snapshot, into: &effects)
        case .logStartMoved(let index): logStartMoved(lastGone: index)
        case .cleaned(let index): entries.trimTail(to: 0, keepingFrom: min(index, commit).next)
        case .damaged(let first, let last): noteDamage(first: first, last: last, into: &effects)
        case .repaired(let first, let last): repaired(first: first, last: last, into: &effects)
        case .nodeLost(let node): nodeLost(node, into: &effects)
        case .nodeSilent(let node): nodeLost(node, isSilent: true, into: &effects)
        case .wake: wake(into: &effects)
        }
    }

    /// Fails the requests of local callers after a disk failure, and keeps the group awake.
    private mutating func refuse(_ input: Input, into effects: inout [Effect]) {
        switch input {
        case .tick:
            clock.elapsed += 1
            guard clock.elapsed >= settings.electionTicks else { return }
            clock.elapsed = 0
            wakeOthers(into: &effects)
        case .read(let read): effects.append(.readFailed(read))
        case .changeMembers: effects.append(.changeEnded(.notLeader(leader: nil)))
        case .transfer: effects.append(.transferEnded)
        default: break
        }
    }

    private mutating func tick(into effects: inout [Effect]) {
        noteStall()
        guard !isQuiet else { return }
        clock.elapsed += 1
        if leader == nil, savedVersion < version { backOffForSlowSave() }
        damaged.tick()
        requestRepair(into: &effects)
        switch state {
        case .leader: tickLeader(into: &effects)
        case .follower, .preCandidate, .candidate:
            let grace = leader == nil ? 0 : settings.graceTicks
            guard clock.elapsed >= clock.timeout + grace else { return }
            if mayCampaign {
                clock.failedRounds += 1
                campaign(into: &effects)
            } else {
                loseLeader(into: &effects)
            }
        }
    }

    /// Forgets a leader that has not been heard for an election timeout, so that others may be
    /// elected.
    private mutating func loseLeader(into effects: inout [Effect]) {
        resetClock()
        // A compacted log takes the copies of damaged entries only from a leader that it knows.
        if isRebuilding || !damaged.isEmpty { wakeOthers(into: &effects) }
        guard leader != nil else { return }
        leader = nil
        reportRole(into: &effects)
    }

    /// Counts the ticks in which the disk has completed none of its pending writes.
    private mutating func noteStall() {
        let isIdle = durableIndex >= lastIndex && savedVersion == version
        stalledTicks = isIdle ? 0 : stalledTicks + 1
    }

    /// Whether the disk has completed no pending write for an election timeout.
    var isStalled: Bool { stalledTicks >= settings.electionTicks }

    // MARK: Sending

    /// Sends a message, after the current hard state is durable.
    mutating func send(
        _ body: Message.Body, to peer: ReplicaID, term: Term? = nil, into effects: inout [Effect]
    ) {
        let message = Message(from: id, to: peer, term: term ?? self.term, body: body)
        guard savedVersion < version else {
            effects.append(.send(message))
            return
        }
        // Keep only the latest message of each kind for each peer, which bounds the queue.
        outbox.removeAll { $0.to == peer && $0.body.kind == body.kind }
        outbox.append(message)
        if case .voteReply = body { marks.insert(.voteHeldForDisk) }
    }

    /// Changes the term or the vote, and requests a save.
    mutating func setHardState(_ new: HardState, into effects: inout [Effect]) {
        precondition(new.term >= hardState.term, "the term fell")
        guard new != hardState else { return }
        if new.term > hardState.term {
            verified = max(startIndex, min(commit, lastIndex))
            commitLimit = .zero
            acked = .zero
            claimed = .zero
            owesAck = false
            outbox = []
        }
        hardState = new
        version += 1
        effects.append(.saveHardState(new, version: version))
    }

    private mutating func hardStateSaved(_ saved: UInt64, into effects: inout [Effect]) {
        precondition(saved <= version, "version \(saved) was never asked for")
        guard saved > savedVersion else { return }
        savedVersion = saved
        stalledTicks = 0
        guard savedVersion == version else { return }
        for message in outbox { effects.append(.send(message)) }
        outbox = []
        if case .candidate(let ballot, _) = state, ballot.version <= savedVersion {
            countVote(of: id, isGranted: true, into: &effects)
        }
        acknowledge(into: &effects)
    }

    func reportRole(into effects: inout [Effect]) {
        effects.append(.roleChanged(RoleReport(role: role, term: term, leader: leader)))
    }
}

extension Message.Body {
    /// A number that identifies the message's kind.
    var kind: Int {
        switch self {
        case .voteRequest(let request): request.isPreVote ? 0 : 1
        case .voteReply(let reply): reply.isPreVote ? 2 : 3
        case .append: 4
        case .appendReply: 5
        case .heartbeat: 6
        case .heartbeatReply: 7
        case .snapshot: 8
        case .timeoutNow: 9
        case .notMember: 10
        case .repairRequest: 11
        case .repair: 12
        case .cleaning: 13
        }
    }
}
