// SPDX-License-Identifier: Apache-2.0

internal import Disk
internal import Records

// Cleaned stores at a start. They come before all others, and are complete and committed.
extension LogSurvey {
    /// A checkpoint without a position in a store that compaction has replaced since.
    func movedPastCleaned(_ checkpoint: Checkpoint) -> Checkpoint {
        guard let end = stores.last(where: { $0.header.cleaned != nil })?.header.cleaned,
            checkpoint.segment < end.nextOffset
        else { return checkpoint }
        var moved = checkpoint
        (moved.segment, moved.position) = (end.nextOffset, UInt64(StoreHeader.size))
        (moved.nextIndex, moved.nextOffset) = (end.nextIndex, end.nextOffset)
        (moved.maxTimestamp, moved.termHistoryChecksum) = (.none, nil)
        (moved.isClean, moved.hasProducers) = (false, true)
        return moved
    }

    /// The loss of the store after the last cleaned one, which was durable before that was written.
    var damageAfterCleaned: [Damage] {
        guard let place = stores.lastIndex(where: { $0.header.cleaned != nil }),
            let end = stores[place].header.cleaned
        else { return [] }
        let next = stores.dropFirst(place + 1).first?.header.baseOffset
        let start =
            if case .checkpoint(let found) = checkpoint { found.logStartOffset } else {
                Offset.zero
            }
        // Retention removes stores in any order.
        guard next.map({ $0 != end.nextOffset && $0 > start }) ?? true else { return [] }
        return [
            Damage(
                offsets: end.nextOffset.rawValue..<(next ?? end.nextOffset).rawValue,
                path: stores[place].path, position: end.size, reason: "the next segment is missing")
        ]
    }

    /// Finishes a merge that a crash has interrupted.
    func removeSuperseded() throws(FileError) {
        guard !superseded.isEmpty else { return }
        try SegmentRemoval(directory: directory, fileSystem: fileSystem, bases: superseded)
            .runAfterSwap()
    }
}
