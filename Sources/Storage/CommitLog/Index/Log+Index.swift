// SPDX-License-Identifier: Apache-2.0

internal import Disk
public import Records

extension Log {
    /// Rebuilds the index files of a segment from its store.
    ///
    /// Used after a read has found them missing or damaged. Does nothing if the segment was
    /// removed.
    public func rebuildIndex(of baseOffset: Offset) throws(LogError) {
        guard state == .open else { return }
        guard baseOffset != active.baseOffset else {
            return try onDisk { () throws(FileError) in try rebuildActiveIndex() }
        }
        guard let segment = closed.first(where: { $0.baseOffset == baseOffset }) else { return }
        try onDisk { () throws(FileError) in
            var builder = IndexBuilder(
                baseOffset: baseOffset, baseIndex: segment.header.baseIndex)
            let scanner = StoreScanner(
                segment.store, group: group, salt: segment.header.salt,
                from: UInt64(StoreHeader.size), end: segment.size)
            while case .frame(let frame) = try scanner.next(checkingPayloads: false) {
                builder.note(
                    frame, at: scanner.position - UInt64(frame.frameLength),
                    interval: settings.indexInterval)
            }
            try builder.save(in: directory, of: segment.header.salt, on: fileSystem)
        }
    }

    private func rebuildActiveIndex() throws(FileError) {
        var builder = IndexBuilder(
            baseOffset: active.baseOffset, baseIndex: active.header.baseIndex)
        builder.cut(to: 0)
        try builder.catchUp(
            with: active.store, header: active.header, end: active.size,
            interval: settings.indexInterval)
        builder.restore(maxTimestamp: active.builder.maxTimestampOrNone)
        active.builder = builder
        try active.builder.save(in: directory, of: active.header.salt, on: fileSystem)
        active.builder.trim(committedBefore: highWatermark)
    }

    /// Moves older entries of the active segment's index from memory to its files.
    func spillIndex(committedBefore offset: Offset) {
        guard state == .open else { return }
        active.builder.saveIfDue(in: directory, of: active.header.salt, on: fileSystem)
        active.builder.trim(committedBefore: offset)
    }
}
