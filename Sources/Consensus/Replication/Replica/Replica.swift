// SPDX-License-Identifier: Apache-2.0

public import CommitLog
internal import DequeModule
public import Disk
public import RaftCore
public import Records

/// One replica of a partition: a Raft core over a log.
///
/// ```
///  append, message, tick, completions ──▶ Replica ──▶ ReplicaOutput: send, save, read, events …
///                                          │    ▲
///                                    Raft ◀┘    └▶ Log
/// ```
///
/// A ``ReplicaNode`` makes all calls, sequentially, and performs the outputs in order. The replica
/// performs the core's effects on the log immediately, and passes all others to the node. A
/// partition without other replicas is a group of one.
public final class Replica {
    /// The replica's id.
    public let id: ReplicaID
    /// The replica's group.
    public let group: RaftGroupID
    /// The log; the node's owner may read its snapshots, but must write through the node.
    public let log: Log
    /// The core; read-only for the owner.
    public internal(set) var raft: Raft
    /// The number of inputs that the core has processed; without new ones it stays as it is.
    public internal(set) var inputCount: UInt64 = 0
    /// The object that the node's owner keeps for this replica.
    public internal(set) var owner: AnyObject?
    /// Whether the replica begins to lead its new group.
    let leadsFirst: Bool
    /// When the log is synced.
    public private(set) var syncing: SyncPolicy
    /// Whether written entries count as durable before they are synced.
    var isRelaxed: Bool { syncing != .always }

    // State that the node keeps for the replica.

    /// Whether the replica's clock runs.
    var isAwake = true
    /// The other nodes with a replica of the group.
    var peerNodes: [UInt64] = []
    /// The nodes to which it sends no entries that are only in its log.
    var crowded: [UInt64] = []
    /// Whether the replica is among those that keep entries in memory.
    var isCaching = false
    /// Appends without an outcome, in order.
    var waiting: Deque<WaitingAppend> = []
    /// Ticks that they still wait, after a loss of leadership.
    var timeout = 0
    /// Whether the replica is published at the end of the turn.
    var isChanged = false
    /// Whether the next sync waits for its interval.
    var isTimed = false
    /// Whether a sync of the log is under way.
    public internal(set) var isSyncing = false
    /// The time of the last sync, in milliseconds of the monotonic clock.
    var lastSync: Int64 = 0

    /// The log start offset that a leader wants its group to adopt, if that is beyond the present one.
    var wantedStart = Offset.zero

    /// The clean offsets that the other members have told a leader, and the term in which they did.
    var cleanOffsets: (term: Term, members: [ReplicaID: Offset]) = (.zero, [:])
    var archiveSurvey = ArchiveSurvey()
    var purgeGuard: PurgeGuard
    /// Whether the replica has stopped because its log ends below its leader's horizon.
    package internal(set) var hasMissedPurge = false
    /// Whether the replica has stopped because its log contradicts another replica's.
    package internal(set) var hasConflict = false
    var cache: EntryCache
    /// The size by which the log may exceed its retention for a live follower, in bytes.
    let lagBytesMax: UInt64
    /// The epoch of the last append performed.
    var epoch: UInt64 = 0
    /// The epoch at the start of the running sync.
    var syncEpoch: UInt64 = 0
    /// The epoch at the start of the running record of the write-ahead log.
    var recordEpoch: UInt64 = 0
    /// A reusable buffer for the core's effects.
    var effects: [Effect] = []
    /// Inputs to pass to the core before any other.
    var followUps: [Input] = []
    /// A snapshot that could not be installed because the disk was full; each tick retries.
    var unfinished: (snapshot: Snapshot, offset: Offset, states: [[UInt8]])?
    /// Whether the damaged log has committed entries beyond the core's, since it seemed to be alone.
    private(set) var showsAll = false
    /// Whether the core knows that the log or the journal has failed.
    var failureIsTold = false
    /// The extent of the log that the journal records as durable.
    var vouched: DurableExtent
    /// The last of the entries after ``vouched`` that the journal records.
    var vouchedPin: LogIndex
    /// The highest start in the records, such as votes, that were asked for after ``vouched``.
    var askedStart = Offset.zero
    /// A higher start than that of ``vouched``, which counts until a version of the journal is synced.
    var formerStart: (offset: Offset, replacedIn: UInt64)?
    /// The version of the journal that must be synced before a leader may replace the pinned entries;
    /// `nil` unless a leader waits for that.
    var unpinVersion: UInt64?
    /// The part of the log that may lack tombstones, as the journal records it.
    var vouchedPurge: PurgeExtent
    /// Whether the log was opened in place of one with entries that it may lack.
    package let isReplacement: Bool
    /// The commit index that the journal keeps for a log that is being rebuilt.
    let commitFloor: LogIndex
    /// Whether the node has to update ``vouched`` or ``formerStart``, since the log or the journal may
    /// be durable beyond them.
    var isAhead = false
    /// The wall clock's time, as the node sets it before each call.
    var now: Timestamp

    /// Opens a replica whose log directory exists.
    ///
    /// Blocks while the log is recovered. The replica is passive until it is added to a node.
    ///
    /// - Parameters:
    ///   - logGroup: The hash that identifies the log in its frames.
    ///   - record: The journal's record of the group.
    ///   - seed: A random seed; different for each replica and each start.
    public init(
        _ settings: ReplicaSettings, directory: String, logGroup: UInt64,
        on fileSystem: any FileSystem, record: HardStateRecord?, now: Timestamp, seed: UInt64
    ) throws(LogError) {
        id = settings.id
        group = settings.group
        syncing = settings.syncing
        self.now = now
        cache = EntryCache(bytesMax: settings.cacheBytesMax)
        lagBytesMax = settings.lagBytesMax
        vouched = record?.durable ?? .none
        vouchedPurge = record?.purge ?? .none
        isReplacement = settings.isRebuilding || settings.mayHaveLostEntries
        // The journal describes the earlier copy, until the new one has more.
        commitFloor = settings.isRebuilding ? record?.commit ?? .zero : .zero
        let known = settings.isRebuilding ? nil : record
        vouchedPin = known?.pinnedIndex ?? .zero
        log = try Log(
            directory: directory, group: logGroup, on: fileSystem, settings: settings.log, now: now,
            seed: seed, committedHint: known?.commit ?? .zero, vouched: known?.durable ?? .none)
        try known?.lastEntry.check(log)
        try log.resumeCleaning(from: vouchedPurge)
        purgeGuard = PurgeGuard(hasRecords: log.nextOffset > log.startOffset)
        var start = try Self.start(of: log, settings, record)
        if start.isOnlyVoter(settings.id), !log.isReadOnly, log.damagedEntries.isEmpty {
            // Recovery has synced the whole log, and no other replica can have another entry.
            log.commit(upTo: log.lastIndex)
            // This may have removed segments.
            start = try Self.start(of: log, settings, record)
        }
        var raftSettings = settings.raft
        raftSettings.isRelaxed = settings.syncing != .always
        raft = Raft(id: settings.id, settings: raftSettings, start: start, seed: seed ^ 0x5261_6674)
        leadsFirst =
            settings.leadsFirst && raft.term == settings.initialTerm && raft.lastIndex == .zero
        if isDamaged { commitAllOfDamaged() }
    }

    /// Returns the state on disk, for the core.
    private static func start(
        of log: Log, _ settings: ReplicaSettings, _ record: HardStateRecord?
    ) throws(LogError) -> RaftStart {
        var start = RaftStart()
        start.hardState = record?.state ?? HardState()
        // A replica that has neither voted nor stored an entry may begin in any term.
        if start.hardState.term == .zero, log.lastIndex == .zero {
            start.hardState.term = settings.initialTerm
        }
        if start.hardState.term < settings.termMin {
            start.hardState = HardState(term: settings.termMin, vote: nil)
        }
        start.startIndex = log.firstIndex.previous
        start.startTerm = log.startTerm
        start.lastIndex = log.lastIndex
        for term in log.termHistory.terms {
            let first = max(term.index, log.firstIndex)
            if let last = start.termStarts.last, last.first >= first {
                start.termStarts.removeLast()
            }
            guard first <= log.lastIndex else { continue }
            start.termStarts.append(RaftStart.TermStart(term: term.term, first: first))
        }
        start.commit = log.commitIndex
        while start.termStarts.count > max(1, settings.limits.termsMax),
            start.termStarts[1].first <= start.commit
        {
            start.termStarts.removeFirst()
            start.startTerm = .zero
        }
        start.configuration = settings.bootstrap
        for entry in log.termHistory.configurations.suffix(settings.limits.configurationsMax) {
            guard let configuration = Configuration(encoded: entry.payload[...]) else {
                throw .unusable(
                    path: log.directory,
                    reason: "has an invalid Raft configuration in entry \(entry.index)")
            }
            start.configurations.append(
                RaftStart.IndexedConfiguration(index: entry.index, configuration: configuration))
        }
        // The log keeps a limited number of configurations. If it has dropped some, the oldest one
        // left is committed, because the next one could not have been appended otherwise.
        // So is that of a snapshot, before which the log has downloaded entries.
        let oldestTerm = log.termHistory.terms.first?.index ?? .zero
        if let oldest = start.configurations.first, oldest.index > start.startIndex,
            start.configurations.count >= settings.limits.configurationsMax
                || oldest.index <= oldestTerm && oldestTerm > LogIndex(1)
        {
            start.configuration = oldest.configuration
        }
        start.damaged = log.damagedEntries.map {
            RaftStart.DamagedRange(
                first: $0.first, last: $0.last, termsAreKnown: $0.termsAreKnown)
        }
        start.mayHaveLostEntries = settings.mayHaveLostEntries
        start.isRebuilding =
            settings.isRebuilding
            && !(settings.isFreshCopy && record?.provesRebuild(of: log) == true)
        start.formerMembers = settings.formerMembers
        start.pinnedIndex = settings.isRebuilding ? .zero : record?.pinnedIndex ?? .zero
        // Entries are pinned only beside other voters, so the lost ones have named those.
        if start.pinnedIndex > log.lastIndex, start.isOnlyVoter(settings.id) {
            start.isRebuilding = true
        }
        return start
    }

    /// Makes all readable entries of a damaged single-replica log visible: no other copy exists.
    private func commitAllOfDamaged() {
        guard raft.configuration.members == [id] else { return }
        showsAll = true
        if log.isReadOnly { log.showAll() } else { log.commit(upTo: log.lastIndex) }
    }

    /// Asks the core a question in place: a call on ``raft`` itself copies it, with all its arrays.
    @inline(__always)
    func ask<Answer>(_ question: (inout Raft) -> Answer) -> Answer { question(&raft) }

    /// Whether the replica leads and knows the commit index.
    public var isReady: Bool { ask { $0.isReady } }

    /// Whether the group is quiet, so that the replica needs no ticks.
    public var isQuiet: Bool { raft.isQuiet }

    /// Whether the log accepts no entries because of damage that no other replica can repair.
    public var isDamaged: Bool { log.isReadOnly || !log.damagedEntries.isEmpty && isAlone }

    /// Whether the log has lost entries that their copies cannot simply replace.
    package var needsRebuild: Bool { log.damagedEntries.contains { !$0.termsAreKnown } }

    /// Whether this is the only voter, which can become leader immediately.
    public var isAlone: Bool { ask { $0.isAlone } }

    /// Checks the invariants of the log and the core, and that both describe the same entries.
    package func checkInvariants() {
        guard !raft.hasFailed, log.failure == nil, !log.isReadOnly else { return }
        log.checkInvariants()
        raft.checkInvariants()
        precondition(
            raft.lastIndex == log.lastIndex,
            "the core ends at entry \(raft.lastIndex), and the log at \(log.lastIndex)")
    }

    // MARK: Inputs

    /// Advances the core's clock by one tick.
    func tick(into outputs: inout [ReplicaOutput]) {
        tellFailure(into: &outputs)
        installAgain(into: &outputs)
        step(.tick, into: &outputs)
        stateStart(into: &outputs)
    }

    /// Processes a message from a peer.
    ///
    /// - Throws: If the message is malformed; the replica is unchanged.
    func receive(
        _ message: PeerMessage, into outputs: inout [ReplicaOutput]
    ) throws(PeerMessageError) {
        guard message.group == group, message.message.to == id else { return }
        try check(message)
        if let note = message.archiveNote {
            return receive(note, of: message.message, into: &outputs)
        }
        if case .cleaning(let note) = message.message.body {
            return receive(note, of: message.message, into: &outputs)
        }
        step(.message(message.message), carrying: message, into: &outputs)
    }

    /// Verifies that the message's headers match its entries.
    private func check(_ message: PeerMessage) throws(PeerMessageError) {
        try message.checkSense()
        let infos: [EntryInfo]
        switch message.message.body {
        case .append(let append): infos = append.entries
        case .repair(let repair): infos = repair.entries
        default: return
        }
        guard infos.count == message.entries.count else {
            throw .malformed("the number of entries")
        }
        for (info, entry) in zip(infos, message.entries) {
            // Ignore the size: it is an estimate and may differ between replicas.
            guard info.term == entry.term, info.span == entry.span,
                try entry.info().kind == info.kind
            else {
                throw .malformed("an entry")
            }
            do throws(FrameHeader.Flaw) {
                try entry.check()
            } catch {
                throw .malformed("an entry: \(error)")
            }
        }
    }

    /// Reports that the journal has durably saved a version of the hard state.
    func hardStateSaved(
        version: UInt64, into outputs: inout [ReplicaOutput]
    ) {
        step(.hardStateSaved(version: version), into: &outputs)
    }

    /// Reports that the journal has failed, and with it the store.
    func hardStateFailed(into outputs: inout [ReplicaOutput]) {
        step(.storageFailed, into: &outputs)
    }

    /// Passes any other input to the core: reads, membership changes, transfers, lost nodes.
    func perform(_ input: Input, into outputs: inout [ReplicaOutput]) {
        step(input, into: &outputs)
        // The first entry after those of new members, so that none of them leads without it.
        if case .changeMembers = input { stateStart(into: &outputs) }
    }

    /// Starts an election, unless the log is damaged.
    func campaign(into outputs: inout [ReplicaOutput]) {
        guard !isDamaged else { return }
        step(.campaign, into: &outputs)
    }

    // MARK: Appending

    func proposalRefusal(bytes: Int) -> ProposalRefusal? {
        ask { $0.proposalRefusal(expecting: nil, bytes: bytes) }
    }

    /// Appends batches as the leader, in one write.
    ///
    /// On return they are in the log and being replicated; they are committed once
    /// ``ReplicaEvent/committed(_:)`` reaches them.
    ///
    /// - Parameter bytes: The size of all batches.
    /// - Throws: The reason why the replica refuses the batches.
    func append(
        _ batches: [BatchBuffer], as roles: [TransactionRole?] = [], bytes: Int,
        into outputs: inout [ReplicaOutput]
    ) throws(ProposalRefusal) -> Log.AppendResult {
        if let refusal = proposalRefusal(bytes: bytes) { throw refusal }
        let first = log.nextIndex
        let result = log.append(batches, as: roles, now: now)
        var infos: [EntryInfo] = []
        infos.reserveCapacity(result.outcomes.count)
        let isAlone = ask { $0.followersAreNone }
        var controls = result.controlEntries[...]
        for (number, outcome) in result.outcomes.enumerated() {
            if controls.first?.position == number, let entry = controls.popFirst()?.entry {
                infos.append(
                    EntryInfo(
                        term: raft.term, size: entry.size, kind: entry.kind == .noOp ? .noOp : .data
                    ))
                if !isAlone { cache.add(entry, at: first.advanced(by: infos.count - 1)) }
            }
            guard case .appended = outcome else { continue }
            let batch = batches[number]
            infos.append(EntryInfo(term: raft.term, size: FrameHeader.size + batch.count))
            if !isAlone {
                cache.add(
                    LogEntry(appended: batch), at: first.advanced(by: infos.count - 1))
            }
        }
        if !infos.isEmpty { step(.appended(infos), into: &outputs) }
        if isRelaxed, !infos.isEmpty { tellWritten(into: &outputs) }
        if let failure = result.failure { note(failure, into: &outputs) }
        return result
    }

    /// Informs the core of a log failure outside its own appends: when a sync began, or when the
    /// owner closed a segment.
    func tellFailure(into outputs: inout [ReplicaOutput]) {
        guard !failureIsTold, let failure = log.failure else { return }
        note(.failed(failure), into: &outputs)
    }

    func tellWritten(into outputs: inout [ReplicaOutput]) {
        step(.entriesStored(through: log.lastIndex, epoch: epoch), into: &outputs)
    }

    /// Reports a failed write to the owner, and to the core unless the disk is just full.
    func note(_ error: LogError, into outputs: inout [ReplicaOutput]) {
        if case .diskFull = error {
            outputs.append(.event(.diskFull(error)))
            return
        }
        fail(error, into: &outputs)
        step(.storageFailed, into: &outputs)
    }

    /// Ends the log after an error that it may not know of, and reports that to the owner.
    func fail(_ error: LogError, into outputs: inout [ReplicaOutput]) {
        switch error {
        case .failed(let cause), .file(let cause): log.fail(cause)
        default: log.fail(FileError(.write, log.directory, code: 0, reason: .other))
        }
        outputs.append(.event(.failed(error)))
    }

    // MARK: Syncing

    /// Changes when the log is synced.
    func setSyncing(_ syncing: SyncPolicy, into outputs: inout [ReplicaOutput]) {
        self.syncing = syncing
        raft.settings.isRelaxed = isRelaxed
        log.usesRecords = !isRelaxed
        if isRelaxed { tellWritten(into: &outputs) }
    }

    /// Syncs and closes the log of a replica that was removed from its node.
    ///
    /// Blocks. The log's snapshot includes entries committed by this call; peers are not informed.
    public func close() throws(LogError) {
        var outputs: [ReplicaOutput] = []
        if let ticket = try beginSync() {
            endSync(ticket, ticket.run(), into: &outputs)
        }
        try log.close(vouched: vouched)
    }

    /// Whether all entries that count as durable were synced, also those from a time when the log was
    /// not synced always.
    public var isSynced: Bool { log.syncedIndex >= raft.durableIndex }

    /// Whether the log has unsynced writes.
    public var needsSync: Bool { log.needsSync }

    /// Begins a sync of all writes so far; returns `nil` if none are pending or a sync is running.
    ///
    /// If this throws because the log has failed, the next tick informs the core.
    func beginSync() throws(LogError) -> SyncTicket? {
        guard let ticket = try log.beginSync() else { return nil }
        syncEpoch = epoch
        return ticket
    }

    /// Completes a sync.
    func endSync(
        _ ticket: SyncTicket, _ result: Result<Void, FileError>,
        into outputs: inout [ReplicaOutput]
    ) {
        log.endSync(ticket, result)
        if let failure = log.failure {
            return note(.failed(failure), into: &outputs)
        }
        if !isRelaxed {
            step(
                .entriesStored(through: log.syncedIndex, epoch: syncEpoch), into: &outputs)
        }
    }

    /// Informs the core that a record of the write-ahead log is durable.
    func endRecord(into outputs: inout [ReplicaOutput]) {
        guard log.failure == nil, !isRelaxed else { return }
        step(.entriesStored(through: log.syncedIndex, epoch: recordEpoch), into: &outputs)
    }
}
