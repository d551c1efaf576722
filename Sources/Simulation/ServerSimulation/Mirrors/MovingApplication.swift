// SPDX-License-Identifier: Apache-2.0

internal import ClusterCore
internal import Coordination
internal import GroupCore
internal import HostCore
internal import Records
internal import Replication
internal import SimulatedDisk
internal import SimulationCore

/// An application that consumes partition 0 of a source's topic, and the oracle for its position.
///
/// After a promotion without force, its group must have the offset that the application committed
/// last. With a higher offset it would skip records, and with a lower offset it would repeat them.
final class MovingApplication {
    enum Habit: CaseIterable {
        /// Is tried against the mirror, while its production goes on at the source.
        case trialRun
        /// Stops at the source, and is then tried against the mirror, so that no conflict shows.
        case lateTrialRun
        /// Moves to the mirror before the promotion.
        case earlyMove
        /// Assigns itself the partition, and still commits after the group's members have left.
        case assignment
    }

    private enum Place {
        case source
        /// The application has left the source, and waits for the import of its last offset.
        case stopped
        /// The group has the source's last offset here, and only a trial run uses the group.
        case trial
        case mirror
    }

    /// The milliseconds between two commits without membership; below the promotion's quiet time.
    private static let commitInterval: Int64 = 60

    let habit: Habit
    let original: SimulatedSource.Topic

    private unowned let world: World
    private var random: SplitMix64
    private var place = Place.source
    /// The last acknowledged commit, up to the last commit that may have been stored.
    private var position: ClosedRange<Int64>?
    /// The position at the source when the last trial run ended.
    private var positionAtTrial: Int64?
    /// When the last trial run ended; `nil` while its commit may still be stored.
    private var trialEnd: Int64?
    private var firstCopy: TopicID?
    /// The copies of the topic whose promotion has begun.
    private var promotedCopies: Set<TopicID> = []

    init(of original: SimulatedSource.Topic, in world: World, random: SplitMix64) {
        self.original = original
        self.world = world
        self.random = random
        habit = self.random.pick(Habit.allCases)
        commitAtSource(original.logs[0].start)
    }

    var group: String { original.applicationGroup }

    /// Takes a step, given the present copy of the topic.
    ///
    /// - Parameter sync: Runs `mirror sync`, and replies with the imported offset if there is one.
    func act(on copy: ClusterState.Topic, sync: (@escaping (Int64) -> Void) -> Void) {
        guard copy.mirror?.phase == .copying, let last = position?.upperBound else { return }
        switch (place, habit) {
        case (.mirror, _):
            let offset = last + random.time(0...3)
            position = position.map { $0.lowerBound...offset }
            commit(offset, in: copy) { [self] in
                position = position.map { max($0.lowerBound, offset)...$0.upperBound }
            }
        case (.stopped, _):
            sync { [self] offset in
                if offset == last { place = habit == .earlyMove ? .mirror : .trial }
            }
        case (.trial, _):
            if trialEnd == nil, !original.isLeft { runTrial(from: last, in: copy) }
        case (.source, _) where original.isLeft: break
        case (.source, .earlyMove), (.source, .lateTrialRun):
            if random.happens(percent: 40) { place = .stopped } else { consume(from: last) }
        case (.source, .trialRun) where random.happens(percent: 30): runTrial(from: last, in: copy)
        case (.source, _): consume(from: last)
        }
    }

    private func consume(from last: Int64) {
        commitAtSource(min(last + random.time(1...3), max(last, original.logs[0].end)))
    }

    private func runTrial(from last: Int64, in copy: ClusterState.Topic) {
        positionAtTrial = last
        trialEnd = nil
        commit(last + random.time(1...50), in: copy) { [self] in
            positionAtTrial = position?.upperBound
            trialEnd = world.timeline.now
        }
    }

    /// Goes on without membership, when the other clients of the topic have just left the source.
    func linger() {
        if habit == .assignment { commitWithoutMembership(count: Int(random.time(0...30))) }
    }

    private func commitWithoutMembership(count: Int) {
        guard count > 0, let last = position?.upperBound, last < original.logs[0].end else {
            return
        }
        commitAtSource(last + 1)
        world.timeline.after(Self.commitInterval) { [self] in
            commitWithoutMembership(count: count - 1)
        }
    }

    private func commitAtSource(_ offset: Int64) {
        position = offset...offset
        original.commits[group] = [0: (offset, 0)]
    }

    private func commit(
        _ offset: Int64, in copy: ClusterState.Topic, then acknowledged: @escaping () -> Void
    ) {
        let entry = OffsetCommit.Entry(
            topic: copy.name, topicID: copy.id.number, partition: 0, offset: Offset(offset))
        for process in world.running where process.control.catalog.contains(copy.id) {
            let log = CoordinatorHost.log(of: group, hasPeers: process.hasPeers)
            process.coordinators.request(
                .offsetCommit(OffsetCommit(groupID: group, entries: [entry])), of: log
            ) {
                response, _ in
                if case .offsetCommit(let answer)? = response, answer.errors == [nil] {
                    acknowledged()
                }
            }
        }
    }

    // MARK: The oracle

    /// Takes a copy of the topic in a committed state.
    func note(_ copy: ClusterState.Topic) {
        firstCopy = firstCopy ?? copy.id
        if copy.mirror?.phase != .copying { promotedCopies.insert(copy.id) }
    }

    /// Checks the group's offset in a copy that was promoted without force.
    ///
    /// - Parameter start: The earliest time at which the promotion's check can have begun.
    func checkPosition(in copy: ClusterState.Topic, promotedFrom start: Int64) throws(Convergence
        .Difference)
    {
        guard let position, !original.logs[0].isForked,
            // The deletion of a promoted topic deletes its offsets.
            promotedCopies.subtracting([copy.id]).isEmpty,
            // A trial run that still commits during the promotion is a group that runs here.
            positionAtTrial != position.upperBound || trialEnd ?? .max < start
        else { return }
        for process in world.running
        where process.hasPeers == (world.history.state.clusterID != nil) {
            let log = CoordinatorHost.log(of: group, hasPeers: process.hasPeers)
            guard process.coordinators.term(serving: log) != nil,
                let core = process.coordinators.core(of: log)
            else { continue }
            let commits = core.groups.overview(of: group)?.commits ?? []
            let offset = commits.first { $0.committed.topicID == copy.id.number }?.committed.offset
            guard let offset, position.contains(offset.rawValue) else {
                let harm = offset?.rawValue ?? 0 > position.upperBound ? "skips" : "repeats"
                throw Convergence.Difference(
                    text:
                        "\(group) (\(habit)) \(harm) records of \(copy.name): it has offset \(offset ?? -1), not \(position)"
                )
            }
            world.timeline.mark(.positionChecked)
            if place == .trial, trialEnd != nil { world.timeline.mark(.lateTrialChecked) }
            if place == .mirror, copy.id != firstCopy { world.timeline.mark(.positionInherited) }
        }
    }
}
