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
        moved.move(toSegment: end.nextOffset, end.nextIndex)
        return moved
    }

    /// Reports stores that compaction has replaced as damage, and leaves them out of the log.
    ///
    /// They may have values whose tombstones are purged from later stores.
    mutating func rejectOlderStores(from start: Offset) throws(LogError) {
        let state = try onDisk { [self] () throws(FileError) in
            hasCleaningState
                ? try CleaningState.read(in: directory, group: group, on: fileSystem) : nil
        }
        let lastCleaned = stores.lastIndex { $0.header.isCleaned } ?? 0
        for index in stores.indices.dropFirst(firstStore(from: start) ?? 0).reversed() {
            let store = stores[index]
            let isOlder =
                index < lastCleaned && !store.header.isCleaned
                || state?.version(at: store.header.baseOffset)?.replaces(store.header) == true
            guard isOlder, !store.headerIsRebuilt else { continue }
            stores.remove(at: index)
            damage(store.path, "the file is an older copy, which compaction has replaced")
        }
    }

    /// The loss of the store after the last cleaned one, which was durable before that was written.
    func damageAfterCleaned(from start: Offset) -> [Damage] {
        guard let index = stores.lastIndex(where: { $0.header.cleaned != nil }),
            let end = stores[index].header.cleaned
        else { return [] }
        let next = stores.dropFirst(index + 1).first?.header.baseOffset
        // Retention removes stores in any order.
        guard next.map({ $0 != end.nextOffset && $0 > start }) ?? true else { return [] }
        return [
            Damage(
                offsets: end.nextOffset.rawValue..<(next ?? end.nextOffset).rawValue,
                path: stores[index].path, position: end.size, reason: "the next segment is missing")
        ]
    }

    /// Finishes a merge that a crash has interrupted.
    func removeSuperseded() throws(FileError) {
        guard !superseded.isEmpty else { return }
        try SegmentRemoval(directory: directory, fileSystem: fileSystem, bases: superseded)
            .runAfterSwap()
    }
}
