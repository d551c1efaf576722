// SPDX-License-Identifier: Apache-2.0

public import CommitLog
public import RaftCore
public import Records

/// An action that the node performs for a replica, in the given order.
///
/// Here and in the events, large and rare cases are boxed: each append copies several of these values.
enum ReplicaOutput {
    /// Send a message to a peer.
    case send(PeerMessage)
    /// Read entries, then call ``Replica/finish(_:with:into:)``.
    indirect case read(StoredRequest, EntryReader)
    /// Save the term and the vote; then call ``Replica/hardStateSaved(version:into:)``.
    case saveHardState(HardState, version: UInt64)
    /// The log has unsynced writes (``Replica/beginSync()``).
    ///
    /// Not reported for ``Replica/append(_:bytes:into:)``, whose caller knows.
    case wrote
    /// Record the log's horizon in the journal.
    case horizonRose
    case event(ReplicaEvent)
}

/// An event of a replica.
public enum ReplicaEvent: Sendable {
    /// All entries up to this index are committed, and the log's snapshot includes their records.
    case committed(LogIndex)
    /// The role, the leader or the term has changed.
    indirect case roleChanged(RoleReport)
    indirect case membersChanged(Configuration)
    case readReady(ReadID, LogIndex)
    case readFailed(ReadID)
    indirect case changeEnded(ChangeRefusal?)
    case transferEnded
    /// The disk is full; the entries were not written.
    indirect case diskFull(LogError)
    /// The log has failed: the replica does nothing until it is reopened.
    indirect case failed(LogError)
    /// A segment could not be begun or removed; the next attempt follows by itself.
    indirect case housekeepingFailed(LogError)
    /// An entry that another replica needs cannot be read.
    case unreadable(LogIndex)
    /// Another replica's copy does not fit a damaged entry, as after compaction; only a rebuild helps.
    case unrepairable(LogIndex)
    /// Damaged entries were rewritten from another replica's copies.
    case repaired
    case observed(Observation)
}

/// When a replica's log is synced.
public enum SyncPolicy: Sendable, Equatable {
    /// Before entries count as durable.
    case always
    /// At this interval; entries count as durable once they are written.
    case interval(milliseconds: Int64)
    /// When the operating system likes; entries count as durable once they are written.
    case never
}

/// The settings with which a replica is opened.
public struct ReplicaSettings: Sendable {
    /// The replica's id.
    public var id: ReplicaID
    /// The replica's group.
    public var group: RaftGroupID
    /// The initial members of the group; configurations in the log take precedence.
    public var bootstrap: Configuration
    /// The log's settings; the replica overrides the commit rule.
    public var log: LogSettings
    /// The core's settings.
    public var raft = RaftSettings()
    /// Whether the replica campaigns at once if its group is new; one of them, so that the group need
    /// not wait for an election timeout.
    public var leadsFirst = false
    /// The term before the group's first election.
    public var initialTerm = Term.zero
    /// The least term at a start; the owner never lowers it.
    package var termMin = Term.zero
    /// When the log is synced.
    public var syncing = SyncPolicy.always
    /// Whether the page cache may have been lost since an unclean shutdown.
    public var mayHaveLostEntries = false
    /// Whether the log is a new copy, which replaces one that was lost or damaged.
    package var isRebuilding = false
    /// Whether that copy began empty and has lost nothing since.
    package var isFreshCopy = false
    /// The members that the earlier copy knew, if any.
    package var formerMembers: [ReplicaID] = []
    package var limits = HistoryLimits()
    /// The maximum size of the cache of recent entries for followers, in bytes.
    public var cacheBytesMax = 8 << 20
    /// The size by which the log may exceed its retention for a live follower that lacks the first
    /// entries, in bytes.
    public var lagBytesMax: UInt64 = 256 << 20

    /// Creates settings with defaults.
    public init(id: ReplicaID, group: RaftGroupID, bootstrap: Configuration, log: LogSettings) {
        self.id = id
        self.group = group
        self.bootstrap = bootstrap
        self.log = log
        self.log.commitRule = .byCaller
        // Other replicas can repair damaged entries.
        self.log.isMended = bootstrap.members != [id]
    }
}
