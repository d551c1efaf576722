// SPDX-License-Identifier: Apache-2.0

/// The sync schedulers of a node, whose rounds run independently of each other.
///
/// A round of partitions lasts as long as its slowest log, and a log that has begun a segment needs
/// up to eight syncs in a row. On a slow disk, a vote or a metadata event that waited for such a
/// round would outlast every election timeout. So the journal and the metadata log can each have a
/// lane of their own. On a slow disk the node also detaches the partitions from their round, so
/// that they do not wait for each other.
struct SyncLanes {
    /// The targets that a lane syncs.
    enum Lane: Int, CaseIterable {
        case journal, metadata, partitions
    }

    /// Whether the journal and the metadata log have their own lanes.
    private let areSeparate: Bool
    /// One scheduler for each lane, in the order of the lanes.
    private var schedulers = Lane.allCases.map { _ in SyncScheduler() }
    /// The targets that are being synced outside any round, and whether each is dirty again.
    private var detached: [SyncScheduler.Target: Bool] = [:]

    init(areSeparate: Bool) { self.areSeparate = areSeparate }

    /// Whether any target is being synced.
    var isBusy: Bool { !detached.isEmpty || schedulers.contains(where: \.isBusy) }
    /// Whether targets wait for a round.
    var hasWork: Bool { schedulers.contains(where: \.hasWork) }
    /// Whether ``beginRound()`` would begin a round.
    var canBeginRound: Bool { schedulers.contains { $0.hasWork && !$0.isBusy } }

    /// Whether a lane has a round in flight.
    func hasRound(in lane: Lane) -> Bool { schedulers[lane.rawValue].isBusy }

    mutating func markDirty(_ target: SyncScheduler.Target) {
        if detached[target] == nil {
            schedulers[lane(of: target).rawValue].markDirty(target)
        } else {
            detached[target] = true
        }
    }

    /// Begins a round in the first lane that has waiting targets and no round in flight.
    mutating func beginRound() -> (round: SyncScheduler.Round, lane: Lane)? {
        for number in schedulers.indices {
            guard let round = schedulers[number].beginRound() else { continue }
            return (round, lane(of: round.targets[0]))
        }
        return nil
    }

    /// Takes a target out of the round in flight; it must still be passed to ``end(_:)``.
    mutating func detach(_ target: SyncScheduler.Target) {
        end(target)
        detached[target] = false
    }

    /// Reports that a target was synced or skipped.
    mutating func end(_ target: SyncScheduler.Target) {
        if let isDirty = detached.removeValue(forKey: target) {
            if isDirty { markDirty(target) }
        } else {
            schedulers[lane(of: target).rawValue].end(target)
        }
    }

    /// Removes a waiting target; a target in flight must still be passed to ``end(_:)``.
    mutating func remove(_ target: SyncScheduler.Target) {
        schedulers[lane(of: target).rawValue].remove(target)
    }

    private func lane(of target: SyncScheduler.Target) -> Lane {
        guard areSeparate else { return .partitions }
        switch target {
        case .journal: return .journal
        case .log(let group): return group == .metadata ? .metadata : .partitions
        }
    }
}
