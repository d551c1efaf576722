// SPDX-License-Identifier: Apache-2.0

internal import Bytes
internal import DequeModule
internal import Positions

/// The terms of all entries in the log, and the sizes and kinds of the latest ones.
///
/// ```
///             startIndex                    tailFirst        lastIndex
/// ─ removed ──────┤├──── terms only ───────────┤├── sizes too ──┤
/// ```
struct EntryTable: Sendable {
    /// The number of sizes to keep although no member needs them.
    static let tailCountMin = 32

    /// The last entry removed from the front of the log.
    private(set) var startIndex: LogIndex
    private(set) var startTerm: Term
    private(set) var lastIndex: LogIndex
    /// The first entry of each term, ascending by term and by index.
    private(set) var termStarts: [RaftStart.TermStart]
    private var tail: Deque<EntryInfo> = []
    /// The cumulative size up to and including each entry of the tail, since the replica started.
    private var ends: Deque<UInt64> = []
    /// The cumulative size before the tail's first entry.
    private var bytesBeforeTail: UInt64 = 0
    /// The highest number of entries in the tail since its memory was last released.
    private(set) var tailCountPeak = 0

    init(_ start: RaftStart) {
        startIndex = start.startIndex
        startTerm = start.startTerm
        lastIndex = start.lastIndex
        termStarts = start.termStarts
        precondition(startIndex <= lastIndex, "the log ends at \(lastIndex) before it begins")
        checkInvariants()
    }

    /// The first entry whose size is known.
    var tailFirst: LogIndex { LogIndex(lastIndex.rawValue + 1 - UInt64(tail.count)) }

    /// The last entry's term.
    var lastTerm: Term { lastIndex == startIndex ? startTerm : termStarts.last?.term ?? startTerm }

    /// Returns an entry's term; `nil` before the start, after the end, or if unknown.
    func term(at index: LogIndex) -> Term? {
        if index == startIndex { return startTerm }
        guard index > startIndex, index <= lastIndex else { return nil }
        if let last = termStarts.last, index >= last.first { return last.term }
        let number = termNumber(at: index)
        return number < 0 ? nil : termStarts[number].term
    }

    /// Returns the position in ``termStarts`` of the last term that begins at or before an entry,
    /// or -1.
    private func termNumber(at index: LogIndex) -> Int {
        termStarts.partitionPoint { $0.first <= index } - 1
    }

    /// Returns the last entry at or before `index` whose term is at most `term`.
    ///
    /// Returns the start if no entry qualifies, and `index` itself if it lies before the start.
    func lastIndex(upTo index: LogIndex, ofTermUpTo term: Term) -> LogIndex {
        guard index > startIndex else { return index }
        var result = min(index, lastIndex)
        while result > startIndex {
            let number = termNumber(at: result)
            // Entries of unknown term cannot be compared.
            guard number >= 0 else { return startIndex }
            if termStarts[number].term <= term { return result }
            result = termStarts[number].first.previous
        }
        return startIndex
    }

    /// Returns an entry if it is in the tail.
    func entry(at index: LogIndex) -> EntryInfo? {
        guard index >= tailFirst, index <= lastIndex else { return nil }
        return tail[Int(index.rawValue - tailFirst.rawValue)]
    }

    /// Returns the cumulative size up to an entry, since the replica started; entries before the
    /// tail count 0.
    func bytes(upTo index: LogIndex) -> UInt64 {
        guard index >= tailFirst else { return bytesBeforeTail }
        guard let last = ends.last else { return bytesBeforeTail }
        return index >= lastIndex ? last : ends[Int(index.rawValue - tailFirst.rawValue)]
    }

    // MARK: Changes

    mutating func append(_ entry: EntryInfo) {
        precondition(entry.term >= lastTerm, "term \(entry.term) behind term \(lastTerm)")
        let before = ends.last ?? bytesBeforeTail
        lastIndex = lastIndex.next
        if termStarts.last?.term != entry.term {
            termStarts.append(RaftStart.TermStart(term: entry.term, first: lastIndex))
        }
        guard entry.span == 1 else {
            // The tail has one element for each index.
            (tail, ends, bytesBeforeTail) = ([], [], before)
            lastIndex = lastIndex.advanced(by: entry.span - 1)
            return
        }
        tail.append(entry)
        tailCountPeak = max(tailCountPeak, tail.count)
        // Count some overhead, so that empty entries have a cost.
        ends.append(before + UInt64(max(0, entry.size)) + 32)
    }

    /// Removes an entry and all later ones.
    mutating func truncate(from index: LogIndex) {
        precondition(index > startIndex, "the log begins behind \(index)")
        guard index <= lastIndex else { return }
        let count = Int(lastIndex.rawValue - index.rawValue) + 1
        if count >= tail.count {
            tail.removeAll(keepingCapacity: true)
            ends.removeAll(keepingCapacity: true)
        } else {
            tail.removeLast(count)
            ends.removeLast(count)
        }
        lastIndex = index.previous
        while let last = termStarts.last, last.first > lastIndex { termStarts.removeLast() }
    }

    /// Removes entries from the front of the tail, so that their sizes are unknown.
    mutating func trimTail(to count: Int, keepingFrom index: LogIndex) {
        while tail.count > count, tailFirst < index {
            tail.removeFirst()
            bytesBeforeTail = ends.removeFirst()
        }
        // A deque keeps its capacity, so each burst would leave memory behind.
        guard tailCountPeak >= 4 * max(tail.count, Self.tailCountMin) else { return }
        tail = Deque(tail[...])
        ends = Deque(ends[...])
        tailCountPeak = tail.count
    }

    /// Removes entries up to `index`, which retention has removed from the log.
    mutating func removeFirst(upTo index: LogIndex) {
        guard index > startIndex else { return }
        precondition(index <= lastIndex, "entries up to \(index) of \(lastIndex) gone")
        // Zero has the shell read the term from the log.
        startTerm = term(at: index) ?? .zero
        startIndex = index
        let number = termNumber(at: index.next)
        if number >= 0 {
            termStarts.removeFirst(number)
            termStarts[0].first = max(termStarts[0].first, index.next)
        }
        if let last = termStarts.last, last.first > lastIndex { termStarts.removeAll() }
        while tailFirst <= startIndex, !tail.isEmpty {
            tail.removeFirst()
            bytesBeforeTail = ends.removeFirst()
        }
    }

    /// Adds the entries after an index to the front; the shell reads their terms from the log.
    mutating func extend(backTo index: LogIndex) {
        precondition(
            index < startIndex && startIndex < lastIndex, "no entries before \(startIndex)")
        (startIndex, startTerm) = (index, .zero)
    }

    /// Resets the table to begin after an entry.
    mutating func reset(after index: LogIndex, term: Term) {
        startIndex = index
        startTerm = term
        lastIndex = index
        termStarts = []
        tail = []
        ends = []
    }

    func checkInvariants() {
        precondition(tail.count == ends.count, "sizes of other entries")
        precondition(
            tail.isEmpty || tailFirst > startIndex, "the tail begins in front of the log")
        if let first = termStarts.first {
            precondition(first.first > startIndex, "term \(first.term) begins before the log")
            precondition(first.term >= startTerm, "term \(first.term) behind \(startTerm)")
        }
        if let last = termStarts.last {
            precondition(last.first <= lastIndex, "term \(last.term) begins behind the log")
        }
        for (left, right) in zip(termStarts, termStarts.dropFirst()) {
            precondition(left.term < right.term, "terms ascend")
            precondition(left.first < right.first, "terms begin one behind the other")
        }
    }
}
