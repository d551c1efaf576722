// SPDX-License-Identifier: Apache-2.0

internal import Disk
internal import Records

/// Handles the part of the log that may not be on the disk.
extension LogRecovery {
    /// Makes the stores with entries above the last durable one durable, whatever has failed before.
    ///
    /// Where the disk cannot be shown to have their end, they are copied: usually just the last segment,
    /// up to `segmentBytes`. A log without such entries is not changed.
    mutating func renewTail(_ verdict: RecoveryVerdict, last: Int, end: UInt64) throws(LogError) {
        let (durable, nextIndex) = (verdict.durableIndex, verdict.nextIndex)
        guard startSegment <= last, last < found.count else { return }
        // A scan from before the checkpoint of a clean stop has found nothing after it.
        if let checkpoint, checkpoint.isClean, checkpoint.nextIndex == nextIndex,
            (checkpoint.segment, checkpoint.position) == (found[last].store.header.baseOffset, end)
        {
            return
        }
        var isRenewed = false
        for number in startSegment...last {
            let header = found[number].store.header
            let isLast = number == last
            let limit = isLast ? end : found[number].end
            let next = isLast ? nextIndex : found[number + 1].store.header.baseIndex
            // A store's header is durable if its first frame is.
            let isNew = header.baseIndex > durable
            guard isNew || next > durable.next || isLast else { continue }
            let from = isNew ? 0 : try unsyncedStart(number, after: durable, end: limit)
            guard from < limit else { continue }
            let source = found[number].store.file
            found[number].store.file = try onDisk { () throws(FileError) in
                try source.secure(Self.ranges(from..<limit, of: source))
                    ? source : try source.renew(upTo: limit, in: directory, on: fileSystem)
            }
            try onDisk { [self] () throws(FileError) in
                try requireScanned(verdict.kept.map { runs[$0] }, in: number, from: from)
            }
            isRenewed = true
        }
        guard isRenewed else { return }
        try onDisk { () throws(FileError) in try fileSystem.syncDirectory(directory) }
    }

    /// Throws unless a secured store still has what the scan has found from a position on.
    ///
    /// After a failed sync, the kernel may drop pages that never reached the disk at any time. The next
    /// start then finds a torn tail.
    private func requireScanned(_ kept: [FrameRun], in number: Int, from: UInt64) throws(FileError)
    {
        let store = found[number].store
        let lost = FileError(.read, store.path, code: 0, reason: .inputOutput)
        if from == 0, !store.headerIsRebuilt {
            let bytes = try store.file.bytes(at: 0, count: StoreHeader.size)
            // The kind of the flaw does not matter.
            guard (try? StoreHeader(checking: bytes, group: survey.group)) != nil else {
                throw lost
            }
        }
        for run in kept where run.firstSegment <= number && number <= run.lastSegment {
            let start = run.firstSegment == number ? run.start : UInt64(StoreHeader.size)
            let scanner = StoreScanner(
                store.file, group: survey.group, salt: store.header.salt, from: max(start, from),
                end: run.lastSegment == number ? run.end : found[number].end)
            while scanner.position < scanner.end {
                guard case .frame = try scanner.next() else { throw lost }
            }
        }
    }

    /// The position of the first frame that may not be durable, or of the marks before it.
    private func unsyncedStart(
        _ number: Int, after durable: LogIndex, end: UInt64
    ) throws(LogError) -> UInt64 {
        let store = found[number].store
        var from = number == startSegment ? startPosition : UInt64(StoreHeader.size)
        let delta = Int64(durable.distance(from: store.header.baseIndex))
        if let entry = found[number].builder.index.view.entry(atOrBeforeIndex: delta) {
            from = max(from, UInt64(entry.position))
        }
        let scanner = StoreScanner(
            store.file, group: survey.group, salt: store.header.salt, from: from, end: end)
        return try onDisk { () throws(FileError) in
            var start = scanner.position
            while case .frame(let frame) = try scanner.next(checkingPayloads: false) {
                guard frame.kind.isEntry else { continue }
                guard frame.index <= durable else { break }
                start = scanner.position
            }
            return start
        }
    }

    /// The bytes that the page cache has of a store, in pieces of at most 1 MiB.
    private static func ranges(
        _ range: Range<UInt64>, of store: any File
    ) throws(FileError) -> [WrittenRange] {
        var ranges: [WrittenRange] = []
        for start in stride(from: range.lowerBound, to: range.upperBound, by: 1 << 20) {
            let count = Int(min(1 << 20, range.upperBound - start))
            ranges.append(WrittenRange(try store.bytes(at: start, count: count), at: start))
        }
        return ranges
    }
}
