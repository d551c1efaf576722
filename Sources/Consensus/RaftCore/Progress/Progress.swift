// SPDX-License-Identifier: Apache-2.0

internal import DequeModule
public import Positions

/// The leader's view of one follower or learner.
///
/// ```
///          match                next                 last
/// ───────────┤──── in flight ──────┤── not sent yet ────┤
/// ```
struct Progress: Sendable, Equatable {
    /// How the leader sends entries.
    enum State: Sendable, Equatable {
        /// The position where the logs diverge is unknown: one message at a time.
        case probe
        /// Several messages in flight, as far as the window allows.
        case replicate
        /// The follower's log ends before the leader's begins; a snapshot at this index was sent.
        case snapshot(LogIndex)
    }

    let id: ReplicaID
    /// The last entry that the follower has acknowledged as durable.
    var match = LogIndex.zero
    /// The next entry to send.
    var next: LogIndex
    var state = State.probe
    /// Whether a probe awaits its reply.
    var probeIsOut = false
    /// Whether the entries from ``next`` on wait for later ones.
    var isDeferred = false
    /// Whether the follower was heard since the last quorum check.
    var isActive = true
    /// Whether the follower was heard between the last two quorum checks.
    var wasActive = true
    /// The last heartbeat round that the follower has answered.
    var round: UInt64 = 0
    /// Whether the shell is reading entries for this follower.
    var storedIsOut = false
    /// The value of ``match`` when the leader last checked whether messages were lost.
    var matchAtCheck = LogIndex.zero
    /// The leader's tick in which it did.
    var checkedTick = -1
    /// The leader's tick in which it last contradicted an acknowledgement beyond its log.
    var contradictedTick = -1
    /// Consecutive ticks in which the follower was close to the end of the log.
    var closeTicks = 0
    /// Consecutive ticks in which the follower lacked committed entries and acknowledged none.
    var stuckTicks = 0
    /// Ticks since a snapshot was sent.
    var snapshotTicks = 0

    /// The maximum number of messages in flight.
    ///
    /// Small after the logs diverged, and doubled with each acknowledgement, so that a network that
    /// reorders messages is not flooded with resends.
    private(set) var window = Self.windowLeast
    private static let windowLeast = 2

    private(set) var inflight: Deque<Inflight> = []
    private(set) var inflightBytes = 0

    struct Inflight: Sendable, Equatable {
        var last: LogIndex
        var bytes: Int
    }

    init(id: ReplicaID, next: LogIndex) {
        self.id = id
        self.next = next
    }

    mutating func note(sent last: LogIndex, bytes: Int) {
        inflight.append(Inflight(last: last, bytes: bytes))
        inflightBytes += bytes
    }

    /// Removes acknowledged messages from the window.
    mutating func release(upTo index: LogIndex) {
        while let first = inflight.first, first.last <= index { releaseFirst() }
    }

    mutating func releaseFirst() {
        guard let first = inflight.popFirst() else { return }
        inflightBytes -= first.bytes
    }

    mutating func widenWindow() { window = min(window * 2, 1 << 16) }

    /// Resets the window to its smallest size, with no messages in flight.
    mutating func narrowWindow() {
        window = Self.windowLeast
        releaseAll()
    }

    mutating func releaseAll() {
        inflight.removeAll(keepingCapacity: true)
        inflightBytes = 0
    }

    func isFull(_ settings: RaftSettings) -> Bool {
        inflight.count >= max(1, min(window, settings.inflightMessagesMax))
            || (inflightBytes >= settings.inflightBytesMax && !inflight.isEmpty)
    }
}

/// The progress of one follower, for callers.
public struct FollowerReport: Sendable, Equatable {
    public var id: ReplicaID
    public var isVoter: Bool
    /// The last entry that the follower has acknowledged as durable.
    public var match: LogIndex
    /// The next entry to send.
    public var next: LogIndex
    public var state: String
    /// Whether the follower was heard since the last quorum check.
    public var isActive: Bool
    /// Consecutive ticks in which the follower was close to the end of the log.
    public var closeTicks: Int
    /// Whether the follower answers, advances, and lacks at most the entries that may be in flight.
    public var isInSync: Bool
    public var messagesInFlight: Int

    init(_ progress: Progress, isVoter: Bool, isClose: Bool) {
        id = progress.id
        self.isVoter = isVoter
        match = progress.match
        next = progress.next
        isActive = progress.isActive
        closeTicks = progress.closeTicks
        isInSync = isClose && (progress.isActive || progress.wasActive)
        messagesInFlight = progress.inflight.count
        state =
            switch progress.state {
            case .probe: "probe"
            case .replicate: "replicate"
            case .snapshot: "snapshot"
            }
    }
}
