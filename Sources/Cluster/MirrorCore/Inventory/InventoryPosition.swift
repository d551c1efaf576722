// SPDX-License-Identifier: Apache-2.0

internal import GroupCore
internal import Records

/// A group's offsets in one partition at the source and in this cluster.
package struct InventoryPosition: Sendable, Equatable {
    /// The relation of the two offsets, from harmless to harmful.
    package enum State: String, Sendable, CaseIterable {
        /// The offset here is the source's, and imports keep it so.
        case follows
        /// The next import stores the source's offset.
        case behind
        /// Consumers here hold the position, and the source's offset has not changed since.
        case moved
        /// The offset here could not be read.
        case unknown
        /// No import copies the source's offset.
        case leftOut = "left_out"
        /// The source still has records from the offset on, but the copy begins later.
        case cutOff = "cut_off"
        /// Consumers here have advanced and stopped, which a move and a trial run have in common.
        case unconfirmed
        /// The group has gone different ways in the two clusters.
        case conflict
    }

    /// The offset that a coordinator of this cluster has.
    enum Local: Sendable, Equatable {
        case unknown
        case missing
        case stored(StoredPosition)
    }

    package var topic: String
    package var partition: Int32
    /// The offset at the source, limited to the partition's end; `nil` if the group has none there.
    package var sourceOffset: Int64?
    /// The offset in this cluster; `nil` if the group has none, or it is unknown.
    package var offset: Int64?
    package var state: State
    /// Whether the partition is promoted or diverged, so that no import changes the offset here.
    var isBeyondImports = false
    /// Whether an operator has confirmed the move, and the source's offset has not changed since.
    private(set) var isConfirmed = false
    /// When the offset here was stored; `nil` if the group has none, or it is unknown.
    private(set) var commitTime: Timestamp?
    /// In the state `cutOff`, the offsets that the group has yet to consume, and that the copy lacks.
    private(set) var missing: Range<Int64> = 0..<0

    /// Compares the offsets.
    ///
    /// - Parameter isImported: Whether the mirror imports this group's offset in this partition.
    init(_ key: TopicPartition, source: Int64?, here: Local, isImported: Bool) {
        topic = key.topic
        partition = key.partition
        sourceOffset = source
        let pending: State = isImported ? .behind : .leftOut
        switch here {
        case .unknown: state = isImported ? .unknown : .leftOut
        case .missing: state = pending
        case .stored(let stored):
            offset = stored.offset.rawValue
            commitTime = stored.commitTime
            if let origin = stored.origin, origin.isConfirmed {
                isConfirmed = source == nil || source == origin.offset.rawValue
            }
            state = Self.state(of: stored, source: source, pending: pending)
            // An operator can decide only a position that the mirror imports.
            if state == .unconfirmed, !isImported { state = .moved }
        }
    }

    private static func state(of stored: StoredPosition, source: Int64?, pending: State) -> State {
        let offset = stored.offset.rawValue
        guard stored.isHeld else { return offset == source ? .follows : pending }
        let isConfirmed = stored.origin?.isConfirmed == true
        let advanced: State = isConfirmed || stored.hasMembers ? .moved : .unconfirmed
        guard let source else { return offset > 0 ? advanced : .moved }
        guard source != offset else { return .moved }
        guard stored.origin?.offset.rawValue == source else { return .conflict }
        return offset > source || isConfirmed ? advanced : .conflict
    }

    /// Takes the offsets that the source has below the start of the copy.
    mutating func note(omitted: Range<Int64>) {
        guard state == .follows || state == .behind, let sourceOffset, !omitted.isEmpty,
            sourceOffset < omitted.upperBound
        else { return }
        missing = max(sourceOffset, omitted.lowerBound)..<omitted.upperBound
        state = .cutOff
    }

    var key: TopicPartition { TopicPartition(topic: topic, partition: partition) }

    /// The two offsets, as the predicate of a sentence about the group.
    var comparison: String {
        let there = sourceOffset.map { "offset \($0)" } ?? "no offset"
        let here = offset.map { "\($0)" } ?? "none"
        return "has \(there) in \(topic)-\(partition) at the source, and \(here) here"
    }

    /// The harm to a consumer that stops at the source and continues from the offset here.
    var harm: String {
        guard let offset else { return "start where their offset reset policy says" }
        guard let sourceOffset else { return "skip the records before offset \(offset)" }
        let verb = offset > sourceOffset ? "skip" : "repeat"
        let count = max(offset, sourceOffset) - max(0, min(offset, sourceOffset))
        return "\(verb) \(count) \(count == 1 ? "record" : "records")"
    }
}
