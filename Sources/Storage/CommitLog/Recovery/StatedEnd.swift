// SPDX-License-Identifier: Apache-2.0

internal import Disk
internal import Records

/// A position in a store at which another file says that a frame ends: the next store's header, or the
/// checkpoint.
///
/// A truncation replaces a store's last entries in place, so an older copy of the file may have other
/// entries, all with valid checksums. Its frames then end elsewhere.
struct StatedEnd {
    var position: UInt64
    var nextIndex: LogIndex
    var nextOffset: Offset
    /// The checkpoint's term; `nil` if the store is closed there.
    var term: Term?
    /// Whether a later frame contradicts the statement, although a failed write may leave one.
    var excludesMore = false

    /// How a store compares with the statement.
    enum Finding {
        /// The frames end there, or damage hides where they end.
        case possible
        /// The frames end before the position.
        case shorter
        /// A frame crosses the position, another entry ends there, or an excluded one follows.
        case different
    }

    /// Reads the frame headers from the store's last index entry up to the position.
    func compare(
        with store: LogSurvey.Store, in survey: LogSurvey
    ) throws(FileError) -> Finding {
        guard store.fileSize != position else { return .possible }
        let index = try IndexBuilder.load(
            header: store.header, of: store.file, end: min(position, store.fileSize),
            in: survey.directory, on: survey.fileSystem
        ).index
        let from = index.last.map { Int($0.position) } ?? StoreHeader.size
        let scanner = StoreScanner(
            store.file, group: survey.group, salt: store.header.salt, from: UInt64(from),
            end: store.fileSize)
        var last: FrameHeader?
        while scanner.position < position {
            switch try scanner.next(checkingPayloads: false) {
            case .end: return finding(endingEarlyWith: last)
            case .flaw: return .possible
            case .frame(let frame):
                guard frame.kind != .gap else { return .possible }
                if frame.kind.isEntry { last = frame }
            }
        }
        if excludesMore, case .frame = try scanner.next(checkingPayloads: false) {
            return .different
        }
        let matches = last.map { $0.nextIndex == nextIndex && $0.endOffset == nextOffset } ?? true
        return matches && scanner.position == position ? .possible : .different
    }

    private func finding(endingEarlyWith last: FrameHeader?) -> Finding {
        guard let last else { return .shorter }
        // Entries that were rewritten since the checkpoint take less room without their marks.
        if let term { return last.term >= term ? .possible : .shorter }
        // A crash may keep a repair in place from stating the store's new size.
        if last.nextIndex == nextIndex, last.endOffset == nextOffset { return .possible }
        return last.nextIndex > nextIndex || last.endOffset > nextOffset ? .different : .shorter
    }
}

extension LogSurvey {
    /// Whether the checkpoint's position is one in a lost store, whose replacement has the same name.
    func hasReplacedStore(of checkpoint: Checkpoint?) throws(LogError) -> Bool {
        guard let checkpoint,
            let store = stores.first(where: { $0.header.baseOffset == checkpoint.segment }),
            store.header.baseIndex >= checkpoint.nextIndex
        else { return false }
        let scanner = StoreScanner(
            store.file, group: group, salt: store.header.salt,
            from: UInt64(StoreHeader.size), end: store.fileSize)
        // The checkpoint covers no entry of this store, so none can lie before its position.
        return try onDisk { () throws(FileError) in
            while scanner.position < checkpoint.position,
                case .frame(let frame) = try scanner.next(checkingPayloads: false)
            {
                if frame.kind.isEntry { return true }
            }
            return false
        }
    }

    /// Whether the store after one is known to be durable, so that its header tells where that one ends.
    func isClosedDurably(_ index: Int, by checkpoint: Checkpoint?, _ vouched: DurableExtent) -> Bool
    {
        guard index + 1 < stores.count else { return false }
        return stores[index].header.baseOffset < checkpoint?.segment ?? .zero
            || stores[index + 1].header.baseIndex <= vouched.index
    }

    /// The first store that may have entries which a truncation has replaced.
    ///
    /// - Parameters:
    ///   - first: The place of the log's first store.
    ///   - hasGaps: Whether the scan has found entries missing, which explains a store that is too short.
    func outdatedStore(
        from first: Int, by checkpoint: Checkpoint?, _ vouched: DurableExtent, hasGaps: Bool
    ) throws(FileError) -> String? {
        for index in stores.indices.dropFirst(first) where !stores[index].header.isCleaned {
            let (store, base) = (stores[index], stores[index].header.baseOffset)
            let next = stores.dropFirst(index + 1).first?.header
            var ends: [(StatedEnd, isDurable: Bool)] = []
            // Until the next store is durable, a power failure may undo any write to a closed one.
            if let end = next.flatMap(store.header.end),
                checkpoint == nil || isClosedDurably(index, by: checkpoint, vouched)
            {
                if let checkpoint, checkpoint.segment == base, checkpoint.nextIndex > end.nextIndex
                {
                    return store.path
                }
                let stated = StatedEnd(
                    position: end.size, nextIndex: end.nextIndex, nextOffset: end.nextOffset,
                    excludesMore: checkpoint == nil)
                ends.append((stated, base < checkpoint?.segment ?? .zero))
            }
            if let checkpoint, checkpoint.segment == base {
                let stated = StatedEnd(
                    position: checkpoint.position, nextIndex: checkpoint.nextIndex,
                    nextOffset: checkpoint.nextOffset, term: checkpoint.term)
                ends.append((stated, true))
            }
            for (end, isDurable) in ends {
                let finding = try end.compare(with: store, in: self)
                if finding == .different || finding == .shorter && isDurable && !hasGaps {
                    return store.path
                }
            }
            // The store reaches into a missing one, which had the entries of the checkpoint.
            if let checkpoint, next == nil, base < checkpoint.segment, !hasGaps,
                checkpoint.position > UInt64(StoreHeader.size)
            {
                return store.path
            }
        }
        return nil
    }
}
