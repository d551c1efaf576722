// SPDX-License-Identifier: Apache-2.0

internal import Bytes

/// Decides which files of a disk are synced together, and when.
///
/// ```
/// dirty   a b ──▶ round: a b ─────────────▶ round: c a d ──▶
///             c, a, d get dirty meanwhile ──┘
/// ```
///
/// At most one round is in flight. Files that become dirty meanwhile wait for the next round, which
/// begins when the current one ends. This gives group commit at the disk's own pace, without a
/// timer: an idle disk syncs at once, a busy one syncs many logs together.
///
/// The journal goes first, because votes wait for it. Logs are synced in the order in which they
/// became dirty, and a log that becomes dirty again goes to the end of the queue. With a limit on
/// the logs of a round, a log therefore waits for at most one round after the logs ahead of it,
/// however busy they are.
///
/// The scheduler does no I/O: its owner begins the tickets, runs them on threads, and reports their
/// completion.
public struct SyncScheduler: Sendable {
    /// A file or log that is synced separately.
    public enum Target: Hashable, Comparable, Sendable {
        case journal
        case log(RaftGroupID)
    }

    /// A set of targets to sync now.
    public struct Round: Sendable, Equatable {
        /// The targets to sync in parallel; the journal first.
        public var targets: [Target]
        /// Whether to sync the whole file system first, so that each file's own sync finds its
        /// pages clean.
        ///
        /// With many files this takes a fraction of the time. Each file is still synced separately,
        /// because only that reports whether its pages were lost.
        public var isWide: Bool
    }

    /// The number of targets from which the whole file system is synced first.
    ///
    /// A few files sync as fast in parallel, and a file system sync also writes unrelated data.
    public static let wideCount = 16

    /// The maximum number of targets in one round.
    public let roundMax: Int
    /// Dirty targets, in the order of syncing.
    private var waiting: [Target] = []
    /// The same targets, for lookups only.
    private var isWaiting: Set<Target> = []
    /// The targets of the current round that have not completed, sorted.
    private var inFlight: [Target] = []

    /// Creates a scheduler for one disk.
    ///
    /// - Parameter roundMax: The maximum number of targets in one round.
    public init(roundMax: Int = 1024) {
        precondition(roundMax > 0, "rounds of nothing")
        self.roundMax = roundMax
    }

    /// Whether a round is in flight.
    public var isBusy: Bool { !inFlight.isEmpty }
    /// Whether targets wait for a round.
    public var hasWork: Bool { !waiting.isEmpty }

    /// Marks a target as dirty, even if it is being synced, since that sync may not cover the
    /// write.
    public mutating func markDirty(_ target: Target) {
        guard isWaiting.insert(target).inserted else { return }
        if target == .journal {
            waiting.insert(target, at: 0)
        } else {
            waiting.append(target)
        }
    }

    /// Begins the next round, if none is in flight and targets are waiting.
    ///
    /// Pass each of its targets to ``end(_:)``, including those that turn out to be clean.
    public mutating func beginRound() -> Round? {
        guard !isBusy, !waiting.isEmpty else { return nil }
        let targets = Array(waiting.prefix(roundMax))
        waiting.removeFirst(targets.count)
        inFlight = targets.sorted()
        for target in targets { isWaiting.remove(target) }
        return Round(targets: targets, isWide: targets.count >= Self.wideCount)
    }

    /// Reports that a target of the round was synced or skipped.
    ///
    /// - Returns: Whether the round has ended.
    @discardableResult
    public mutating func end(_ target: Target) -> Bool {
        let index = Self.index(of: target, in: inFlight)
        precondition(
            index < inFlight.count && inFlight[index] == target, "\(target) is not being synced")
        inFlight.remove(at: index)
        return inFlight.isEmpty
    }

    /// Removes a waiting target; one in flight must still be passed to ``end(_:)``.
    public mutating func remove(_ target: Target) {
        guard isWaiting.remove(target) != nil else { return }
        waiting.removeAll { $0 == target }
    }

    /// Returns the first position in a sorted list whose element is not less than the target.
    private static func index(of target: Target, in list: [Target]) -> Int {
        list.partitionPoint { $0 < target }
    }
}
