// SPDX-License-Identifier: Apache-2.0

internal import Records

/// A sequence of contiguous valid frames found by a scan.
struct FrameRun: Sendable, Equatable {
    /// The numbers of the segments in which the run begins and ends.
    var firstSegment: Int
    var lastSegment: Int
    /// The start position in the store of the first segment.
    var start: UInt64
    /// The end position in the store of the last segment.
    var end: UInt64
    var firstIndex: LogIndex
    var firstOffset: Offset
    /// The index and offset that follow the run.
    var nextIndex: LogIndex
    var nextOffset: Offset
    /// The highest durable index stated by its frames.
    var durableIndex: LogIndex
    /// The highest term of its frames.
    var term: Term
    /// Invalid bytes precede the run.
    var followsFlaw = false
    /// The run begins at or before the checkpoint's position, so the bytes before it were synced.
    var followsSyncedBytes = false
    /// The term of its first frame.
    var firstTerm = Term.zero
}

/// Decides which frames of a scan belong to the log, without any I/O.
///
/// A break at index `i` is damage if the checkpoint or the durable index of a later frame shows
/// that `i` was durable. Otherwise no entry from `i` on was acknowledged, since entries are synced
/// before they are acknowledged, and the log ends there: the rest is a torn tail, or unsynced
/// writes that reached the disk out of order. See Alagappan et al., "Protocol-Aware Recovery for
/// Consensus-Based Storage", FAST '18, section 3.3.
struct RecoveryVerdict: Sendable, Equatable {
    /// A break caused by damage: acknowledged offsets are missing.
    struct Gap: Sendable, Equatable {
        /// The run before the break, or -1 if the scan began with the break.
        var afterRun: Int
        /// The run after the break; `nil` if none follows.
        var beforeRun: Int?
        var offsets: Range<Int64>
        /// The first missing entry, and the first entry after the gap.
        var first = LogIndex.zero
        var next = LogIndex.zero
    }

    /// The runs that belong to the log, in order.
    var kept: [Int]
    var gaps: [Gap]
    /// The runs to discard: stale bytes and everything after the end of the log.
    var discarded: [Int]
    /// The index and offset after the last kept frame.
    var nextIndex: LogIndex
    var nextOffset: Offset
    /// The highest durable index that the checkpoint, the owner or a kept frame states.
    var durableIndex: LogIndex

    /// Evaluates the runs of a scan.
    ///
    /// - Parameters:
    ///   - runs: The runs in file order.
    ///   - nextIndex: The index expected at the start of the scan.
    ///   - nextOffset: The offset expected at the start of the scan.
    ///   - durableIndex: The highest index known to be durable from the checkpoint or the owner.
    ///   - durableOffset: The offset after that entry.
    init(
        runs: [FrameRun], nextIndex: LogIndex, nextOffset: Offset, durableIndex: LogIndex,
        durableOffset: Offset
    ) {
        kept = []
        gaps = []
        discarded = []
        self.nextIndex = nextIndex
        self.nextOffset = nextOffset
        self.durableIndex = durableIndex
        // The highest durable index stated by each run or any later one.
        var evidence = [LogIndex](repeating: durableIndex, count: runs.count + 1)
        for number in runs.indices.reversed() {
            evidence[number] = max(evidence[number + 1], runs[number].durableIndex)
        }
        for (number, run) in runs.enumerated() {
            if run.firstIndex == self.nextIndex, run.firstOffset == self.nextOffset {
                if run.followsFlaw {
                    // The invalid bytes contain no offsets: they were a mark or a head. If this
                    // frame was durable, so were they, and this is damage; otherwise a power
                    // failure may have caused it.
                    guard evidence[number] >= run.firstIndex || run.followsSyncedBytes else {
                        discarded.append(contentsOf: number..<runs.count)
                        break
                    }
                    let here = self.nextOffset.rawValue
                    gaps.append(
                        Gap(
                            afterRun: kept.last ?? -1, beforeRun: number, offsets: here..<here,
                            first: run.firstIndex, next: run.firstIndex))
                }
                keep(number, run)
            } else if run.firstIndex < self.nextIndex || run.firstOffset < self.nextOffset {
                // Stale bytes that later writes have replaced.
                discarded.append(number)
            } else if evidence[number] >= self.nextIndex {
                gaps.append(
                    Gap(
                        afterRun: kept.last ?? -1, beforeRun: number,
                        offsets: self.nextOffset.rawValue..<run.firstOffset.rawValue,
                        first: self.nextIndex, next: run.firstIndex))
                keep(number, run)
            } else {
                discarded.append(contentsOf: number..<runs.count)
                break
            }
        }
        if durableIndex >= self.nextIndex {
            let durableOffset = max(durableOffset, self.nextOffset)
            gaps.append(
                Gap(
                    afterRun: kept.last ?? -1, beforeRun: nil,
                    offsets: self.nextOffset.rawValue..<durableOffset.rawValue,
                    first: self.nextIndex, next: durableIndex.next))
            self.nextIndex = durableIndex.next
            self.nextOffset = durableOffset
        }
        assert(kept.count + discarded.count == runs.count, "each run is kept or discarded")
    }

    private mutating func keep(_ number: Int, _ run: FrameRun) {
        kept.append(number)
        nextIndex = run.nextIndex
        nextOffset = run.nextOffset
        durableIndex = max(durableIndex, run.durableIndex)
    }
}
