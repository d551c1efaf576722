// SPDX-License-Identifier: Apache-2.0

internal import ClusterCore
internal import Faults
internal import GroupCore

/// A group of the source, and what a promotion does to its consumers.
package struct InventoryGroup: Sendable {
    package enum Kind: String, Sendable {
        case consumer, streams, share
        /// A classic group with a protocol of its own, such as the workers of Kafka Connect.
        case other
    }

    /// The sign that a group still consumes the mirror's topics at the source.
    enum Activity: Sendable, Equatable {
        case members(topic: String)
        case commits(InventoryPosition, from: Int64?)
        /// The group has committed at long intervals without members, and the next commit is not overdue.
        case expectedCommit(topic: String, milliseconds: Int64)
    }

    private static let stopHint =
        "Stop the topic's producers and consumers at the source, and try again."

    package var id: String
    package var kind: Kind
    /// The positions in the mirror's topics, sorted by topic and partition.
    package var positions: [InventoryPosition] = []
    /// Whether the mirror imports the group; only such a group can prevent a promotion.
    package var isSelected: Bool
    /// The name of the mirror, for hints.
    var mirror: String
    var activity: Activity?
    /// The reason why offsets or members could not be read.
    var failure: Fault?
    /// Whether this cluster has a group with the same id that cannot take these offsets.
    var hasOtherKindHere = false
    /// Whether the mirror has a start time, rather than only a retention that an operator has shortened.
    var hasStartTime = false
    /// Differences that cost no record, each as the predicate of a sentence about the group.
    var remarks: [String] = []

    init(id: String, kind: Kind, isSelected: Bool, mirror: String) {
        self.id = id
        self.kind = kind
        self.isSelected = isSelected
        self.mirror = mirror
    }

    /// The most harmful state of the group's positions.
    package var state: InventoryPosition.State {
        let states = Set(positions.map(\.state) + (failure == nil ? [] : [.unknown]))
        return InventoryPosition.State.allCases.last(where: states.contains)
            ?? (isSelected ? .follows : .leftOut)
    }

    /// Whether the group is known to consume the mirror's topics at the source.
    package var isActive: Bool { activity != nil }

    /// The sentences that name what does not carry over; empty if the group just continues.
    package var consequences: [String] {
        let cause = failure.map { "cannot be compared: \($0.message)" }
        return ([cause, positionConsequence].compactMap(\.self) + remarks).map { "\(name) \($0)" }
    }

    /// The advice for a group whose position needs a decision.
    package var remedy: String? {
        if hasOtherKindHere, state == .behind {
            return "Delete the group here, or repeat mirror add with --groups that leave it out."
        }
        if state == .cutOff {
            return "Let the group catch up at the source, or repeat mirror add with --groups that "
                + "leave it out."
        }
        if state == .unconfirmed {
            return "If the group has moved here, start its consumers here, or run: \(syncCommand) "
                + "--keep. After a trial run, run: \(syncCommand) --overwrite."
        }
        guard state == .conflict else { return nil }
        // An overwrite would miss these conflicts, and rewind the group in its other topics.
        guard positions.contains(where: { $0.state == .conflict && !$0.isBeyondImports }) else {
            return "Stop the group's consumers at the source. In a promoted or diverged "
                + "partition, only cordwood group reset changes the offset here."
        }
        return "After a trial run, stop the group's consumers here and run: \(syncCommand) "
            + "--overwrite. If the group has moved here for good, use --keep instead."
    }

    private var syncCommand: String {
        let isPlain = id.utf8.allSatisfy { $0 > 0x20 && $0 < 0x7f && $0 != UInt8(ascii: "'") }
        let pattern =
            isPlain && !id.isEmpty && !id.contains("*") && !id.hasPrefix("!")
            ? "'\(id)'" : "PATTERN"
        return "cordwood mirror sync \(mirror) --group \(pattern)"
    }

    /// The reason why the group prevents a promotion that has just imported its offsets.
    var obstacle: Fault? {
        guard isSelected else { return nil }
        if let failure { return failure }
        switch activity {
        case .members(let topic):
            return Fault(
                .invalidArgument, "\(name) still consumes \(topic) at the source",
                hint: Self.stopHint)
        case .commits(let position, let former):
            return Fault(
                .invalidArgument,
                "\(name) still commits in \(position.topic)-\(position.partition) at the source, "
                    + "from \(former.map { "offset \($0)" } ?? "no offset") to \(position.sourceOffset ?? 0)",
                hint: Self.stopHint)
        case .expectedCommit(let topic, let milliseconds):
            return Fault(
                .invalidArgument,
                "\(name) commits in \(topic) at the source at long intervals and without members, "
                    + "so it may still consume there",
                hint: "Stop its consumers at the source. Then run \(syncCommand), or try again in "
                    + "\(milliseconds / 1000 + 1) s.")
        case nil:
            let isRefused = state == .unconfirmed || state == .cutOff && hasStartTime
            if isRefused, let consequence = positionConsequence {
                return Fault(.invalidArgument, "\(name) \(consequence)", hint: remedy)
            }
            guard let position = first(.conflict) ?? first(.behind) else { return nil }
            return Fault(
                .invalidArgument,
                "\(name) \(position.comparison), so its consumers would \(position.harm)",
                hint: remedy
                    ?? "Stop the group's consumers in both clusters, and run cordwood mirror sync.")
        }
    }

    /// Notes the first offset at the source that differs from the group's earlier offsets.
    mutating func noteCommits(since earlier: InventoryGroup?) {
        failure = failure ?? earlier?.failure
        let pairs = (earlier?.positions ?? []).map { ($0.key, $0.sourceOffset) }
        let before = Dictionary(pairs) { first, _ in first }.compactMapValues(\.self)
        guard activity == nil,
            let changed = positions.first(where: {
                $0.sourceOffset != nil && $0.sourceOffset != before[$0.key]
            })
        else { return }
        activity = .commits(changed, from: before[changed.key])
    }

    /// Counts the group as moved if it has committed here since an earlier inventory.
    mutating func noteLocalCommits(since earlier: InventoryGroup?) {
        let pairs = (earlier?.positions ?? []).map { ($0.key, $0.commitTime) }
        let before = Dictionary(pairs) { first, _ in first }.compactMapValues(\.self)
        let unconfirmed = positions.indices.filter { positions[$0].state == .unconfirmed }
        let isRunning = unconfirmed.contains { index in
            before[positions[index].key].map { $0 != positions[index].commitTime } ?? false
        }
        guard isRunning else { return }
        for index in unconfirmed { positions[index].state = .moved }
    }

    /// Extends an operator's confirmation to the partitions in which the group has committed later.
    mutating func extendConfirmation() {
        guard positions.contains(where: \.isConfirmed) else { return }
        for index in positions.indices where positions[index].state == .unconfirmed {
            positions[index].state = .moved
        }
    }

    /// Names the jobs that a share group has finished after its start offsets.
    ///
    /// - Parameter counts: Their number in each partition; `nil` if the source states no lag.
    mutating func noteFinished(_ counts: [Int64?]) {
        let sum = counts.reduce(Int64(0)) { $0 + min(max(0, $1 ?? 0), Int64(Int32.max)) }
        let isKnown = !counts.contains(nil)
        guard sum > 0 || !isKnown else { return }
        let finished = isKnown ? "has finished \(sum) offsets" : "may have finished offsets"
        remarks.append(
            "\(finished) after its start offsets, whose records are delivered again here")
    }

    private var name: String { "\(kind == .share ? "share " : "")group \(TopicName.quoted(id))" }

    private func first(_ state: InventoryPosition.State) -> InventoryPosition? {
        positions.first { $0.state == state }
    }

    /// The consequence of the most harmful position.
    private var positionConsequence: String? {
        if let position = first(.conflict) {
            return "\(position.comparison): it has been used in both clusters, and consumers that "
                + "move here \(position.harm)"
        }
        if let position = first(.unconfirmed) {
            return "\(position.comparison), and does not run here: if the offsets here are from a "
                + "trial run, its consumers would \(position.harm)"
        }
        if let position = first(.cutOff) {
            return "has yet to consume offsets \(position.missing.lowerBound) to "
                + "\(position.missing.upperBound - 1) of \(position.topic)-\(position.partition), "
                + "which the copy lacks, so consumers that move here skip these records"
        }
        if let position = first(.leftOut) {
            return "\(position.comparison): the offset is not imported, so consumers that move "
                + "here \(position.harm)"
        }
        if hasOtherKindHere, first(.behind) != nil {
            return "has the id of another kind of group here, so its offsets are not imported"
        }
        guard
            let position = positions.first(where: {
                $0.state == .moved && $0.offset != $0.sourceOffset
            })
        else { return nil }
        return "\(position.comparison): it counts as moved, and continues from its offsets here; "
            + "if these are from a trial run, its consumers \(position.harm)"
    }
}
