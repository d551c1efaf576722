// SPDX-License-Identifier: Apache-2.0

internal import Records

/// A range of one segment with durable entries that cannot be read.
///
/// Its bytes are reserved for rewriting these entries.
struct DamagedRegion: Sendable, Equatable {
    /// The segment's base offset.
    var segment: Offset
    /// The position of its first entry.
    var start: UInt64
    /// The position of the next valid frame, or the end of the segment.
    var end: UInt64
    var first: LogIndex
    var last: LogIndex
    /// The base offset of its first entry.
    var offset: Offset
    /// The offset after its last entry.
    var endOffset: Offset
    /// Whether the terms of all entries are known from their frame headers or their neighbours.
    var termsAreKnown: Bool
    /// Whether the damage was found after the log was opened.
    var isLate = false
    /// Whether only later frames state that its entries were durable, and not the checkpoint or the owner.
    var needsLaterFrame = false

    /// Whether marks can fill its bytes exactly.
    var holdsWholeMarks: Bool { (end - start) % UInt64(FrameHeader.size) == 0 }
}

extension LogRecovery {
    /// The regions of all gaps; `nil` if one cannot be repaired in place, or if no other replica has
    /// the entries.
    func regions(of verdict: RecoveryVerdict) -> [DamagedRegion]? {
        guard !verdict.gaps.isEmpty else { return [] }
        guard settings.commitRule == .byCaller, settings.isMended else { return nil }
        var regions: [DamagedRegion] = []
        for gap in verdict.gaps {
            guard staysEvident(gap, in: verdict), let found = self.regions(of: gap) else {
                return nil
            }
            regions += found
        }
        return regions
    }

    /// Whether a start at any stage of the repair can tell the rest of a gap from a torn tail.
    ///
    /// Discarded frames are gone by then, and each rewritten entry moves the break to the next one.
    private func staysEvident(_ gap: RecoveryVerdict.Gap, in verdict: RecoveryVerdict) -> Bool {
        guard durable.index < gap.next else { return true }
        // A damaged mark or head outside of all regions stays, as a break before the next entry.
        let after = gap.beforeRun.map { runs[$0] }
        if after?.followsSyncedBytes == true { return true }
        let endsInHead = (after.map { found[$0.firstSegment] } ?? found.last).map {
            $0.store.header.baseIndex == gap.next
                && after?.start ?? $0.tailEnd > UInt64(StoreHeader.size)
        }
        return gap.first < gap.next && endsInHead != true
            && verdict.durableIndex >= gap.next.previous
    }

    private func regions(of gap: RecoveryVerdict.Gap) -> [DamagedRegion]? {
        let before = gap.afterRun >= 0 ? runs[gap.afterRun] : nil
        let after = gap.beforeRun.map { runs[$0] }
        let firstSegment = before?.lastSegment ?? startSegment
        let lastSegment = after?.firstSegment ?? found.count - 1
        guard found.indices.contains(firstSegment), firstSegment <= lastSegment else { return nil }
        let isKnown = termsAreKnown(in: gap, before: before, after: after)
        var regions: [DamagedRegion] = []
        for number in firstSegment...lastSegment {
            let store = found[number].store
            // A copy from a replica that has cleaned less could bring back a deleted value.
            guard !store.headerIsRebuilt, store.header.cleaned == nil else { return nil }
            let isFirst = number == firstSegment
            let isLast = number == lastSegment
            let next = isLast ? nil : found[number + 1].store.header
            let first = isFirst ? gap.first : store.header.baseIndex
            let behind = next?.baseIndex ?? gap.next
            guard first < behind else { continue }
            let start =
                isFirst ? before?.end ?? startPosition : UInt64(StoreHeader.size)
            // Without its head the frames would move, and the producers' snapshot has their position.
            guard start > UInt64(StoreHeader.size) || first == LogIndex(1) else { return nil }
            let end = isLast ? after?.start ?? found[number].tailEnd : store.fileSize
            regions.append(
                DamagedRegion(
                    segment: store.header.baseOffset, start: min(start, end), end: end,
                    first: first, last: behind.previous,
                    offset: isFirst ? Offset(gap.offsets.lowerBound) : store.header.baseOffset,
                    endOffset: next?.baseOffset ?? Offset(gap.offsets.upperBound),
                    termsAreKnown: isKnown, needsLaterFrame: durable.index < behind.previous))
        }
        return regions
    }

    /// Whether the neighbours of a gap leave only one possible term, or all its frame headers are
    /// valid.
    ///
    /// The checkpoint's term bounds nothing: later terms may have been lost with the end of the log.
    private func termsAreKnown(
        in gap: RecoveryVerdict.Gap, before: FrameRun?, after: FrameRun?
    ) -> Bool {
        if let before, let after, before.term == after.firstTerm { return true }
        var next = gap.first
        for header in flawedHeaders where header.index == next { next = next.next }
        return next >= gap.next
    }
}
