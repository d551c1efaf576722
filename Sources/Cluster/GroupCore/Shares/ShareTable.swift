// SPDX-License-Identifier: Apache-2.0

internal import Participation
internal import Records

/// The durable states of a share group's partitions, and the decisions about their changes.
///
/// Invariant: in the log, the writes of a state epoch follow its load with rising sequences, and none
/// follows another load, a reset or a deletion.
struct ShareTable: Sendable {
    /// Milliseconds between the reminders to leaders that have work without any member.
    static let reminderInterval: Int64 = 5000

    private let group: String
    private(set) var states = SortedMap<GroupPartition, ShareState>()
    private(set) var footprint = 0
    private var reminderTime: Int64?

    init(of group: String) { self.group = group }

    var isEmpty: Bool { states.isEmpty }

    var records: [GroupRecord] {
        zip(states.keys, states.values).map { .shareState(group: group, $0, $1) }
    }

    /// Applies a durable state; `nil` deletes it.
    mutating func set(_ partition: GroupPartition, _ state: ShareState?) {
        let former = if let state { states.set(partition, state) } else { states.remove(partition) }
        footprint += footprint(of: state) - footprint(of: former)
    }

    private func footprint(of state: ShareState?) -> Int {
        state.map { $0.footprint + 2 * group.utf8.count } ?? 0
    }

    /// The group's changes that are on their way to the log, in order.
    private func pending(_ turn: Turn) -> [(partition: GroupPartition, state: ShareState?)] {
        turn.appends.lazy.flatMap(\.records).compactMap { record in
            guard case .shareState(let id, let partition, let state) = record, id.isSame(as: group)
            else { return nil }
            return (partition, state)
        }
    }

    /// The states as they will be once the pending changes are durable.
    func projectedStates(_ turn: Turn) -> [GroupPartition: ShareState] {
        var projected = Dictionary(uniqueKeysWithValues: zip(states.keys, states.values))
        for change in pending(turn) { projected[change.partition] = change.state }
        return projected
    }

    // MARK: Decisions

    /// The state to store for a leader's request.
    ///
    /// - Parameter isAssigned: Whether members consume the partition; only then does it get a state.
    func state(
        after step: ShareStateRequest.Step, of partition: GroupPartition, isAssigned: Bool,
        _ turn: inout Turn
    ) throws(GroupError) -> ShareState {
        let change = pending(turn).last { $0.partition == partition }
        let former = if let change { change.state } else { states[partition] }
        var state: ShareState
        switch step {
        case .load(let term, let start):
            guard former != nil || isAssigned else { throw .unknownMemberID }
            state = former ?? ShareState(start: start)
            guard term >= state.leaderTerm else { throw .fencedState }
            if former == nil { state.term = term }
            state.epoch = turn.generator.next()
            state.leaderTerm = term
            state.sequence = 0
            state.importRound = nil
        case .write(let written):
            guard let former, written.epoch == former.epoch, written.sequence > former.sequence
            else { throw .fencedState }
            state = written
            state.origin = former.origin
        }
        let growth = footprint(of: state) - footprint(of: former)
        guard turn.hasRoom(for: growth, isMember: former != nil) else { throw .groupMaxSizeReached }
        return state
    }

    /// The records of a reset or an import, which forgets the records in flight and keeps the counts.
    func resets(
        to starts: [GroupPartition: Int64], importRound: UInt64? = nil,
        recordsOrigins: Bool = false, _ turn: inout Turn
    ) throws(GroupError) -> [GroupRecord] {
        let size = footprint(of: ShareState(start: 0))
        let newCount = starts.keys.count { !states.contains($0) }
        guard turn.hasRoom(for: newCount * size, isMember: false),
            starts.count * size <= turn.settings.offsetBytesMax
        else { throw .groupMaxSizeReached }
        return starts.sorted { $0.key < $1.key }.map { partition, start in
            var state = states[partition] ?? ShareState(start: start)
            state.epoch = turn.generator.next()
            state.term = nil
            state.end = start
            state.spans = []
            state.importRound = importRound
            if recordsOrigins { state.origin = MirrorOrigin(Offset(start)) }
            // The terms of a partition that has lost all its replicas may have begun again.
            state.leaderTerm = .zero
            return .shareState(group: group, partition, state)
        }
    }

    /// The records that delete the states in some topics, pending ones included.
    func deletions(_ turn: Turn, where isDeleted: (UInt128) -> Bool) -> [GroupRecord] {
        Set(states.keys + pending(turn).map(\.partition)).filter { isDeleted($0.topicID) }.sorted()
            .map { .shareState(group: group, $0, nil) }
    }

    // MARK: Reminders

    mutating func scheduleReminder(after delay: Int64, _ turn: inout Turn) {
        let time = min(reminderTime ?? .max, turn.now + delay)
        reminderTime = time
        turn.wake(at: time)
    }

    /// Asks leaders to load the states that were reset or have dead letters to write, if that is due.
    ///
    /// Otherwise a new leader would learn of them only when a member fetches.
    mutating func remindLeaders(_ turn: inout Turn) {
        guard let time = reminderTime else { return }
        guard time <= turn.now else { return turn.wake(at: time) }
        reminderTime = nil
        for (key, state) in zip(states.keys, states.values) where state.needsLeader {
            turn.tasks.append(
                .resumeShare(group: group, topicID: key.topicID, partition: key.partition))
            scheduleReminder(after: Self.reminderInterval, &turn)
        }
    }
}
