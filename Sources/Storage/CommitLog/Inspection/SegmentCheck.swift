// SPDX-License-Identifier: Apache-2.0

internal import Disk
internal import Records

/// Finds out which entries of one segment of an open log have to be rewritten.
///
/// Any thread may run it while the log continues; ``Log/apply(_:)`` takes the result.
package struct SegmentCheck: Sendable {
    /// The findings of a check.
    package struct Result: Sendable {
        let check: SegmentCheck
        var regions: [DamagedRegion] = []
        var isHeaderDamaged = false
        /// The first entry that the segment lacks, if it ends early with a sound frame.
        var firstMissing: LogIndex?
        /// The error for damage that copies of entries cannot repair, or of a read.
        var failure: FileError?
    }

    let segment: Segment
    /// The entry and the offset after the segment.
    let endIndex: LogIndex
    let endOffset: Offset
    let termHistory: TermHistory
    /// The log's counts of truncations and rewrites; after another one the result is void.
    let version: UInt64

    /// Reads the whole segment; blocks.
    package func run() -> Result {
        var result = Result(check: self)
        do throws(FileError) {
            guard segment.store.isInPlace else { throw error(.replaced) }
            result.isHeaderDamaged = try segment.isHeaderDamaged
            (result.regions, result.firstMissing) = try scan()
        } catch {
            result.failure = error
        }
        return result
    }

    private func error(_ reason: FileError.Reason) -> FileError {
        FileError(.read, segment.store.path, code: 0, reason: reason)
    }

    private func scan() throws(FileError) -> ([DamagedRegion], firstMissing: LogIndex?) {
        let header = segment.header
        let scanner = StoreScanner(
            segment.store, group: header.group, salt: header.salt, from: UInt64(StoreHeader.size),
            end: segment.size)
        var regions: [DamagedRegion] = []
        var (index, offset) = (header.baseIndex, header.baseOffset)
        while scanner.position < segment.size {
            let start = scanner.position
            if case .frame(let frame) = try scanner.next() {
                // Only a repair by hand writes gaps, into a log that no replica can copy.
                guard frame.kind != .gap else { return ([], nil) }
                // An older copy of the file may have entries that a leader has replaced.
                let term = frame.kind.isEntry ? termHistory.term(at: frame.index) : nil
                guard frame.firstIndex == index, term ?? frame.term == frame.term else {
                    throw error(.inputOutput)
                }
                (index, offset) = (frame.nextIndex, frame.endOffset)
                continue
            }
            let next = try scanner.seekFrame(from: start + 1)
            let (nextIndex, nextOffset) = (
                next?.firstIndex ?? endIndex, next?.baseOffset ?? endOffset
            )
            // No other replica has the head, which differs with the segment's first entry.
            let mayHoldHead = start == UInt64(StoreHeader.size) && header.baseIndex > LogIndex(1)
            guard !mayHoldHead, nextIndex >= index, nextOffset >= offset else {
                throw error(.inputOutput)
            }
            regions.append(
                DamagedRegion(
                    segment: header.baseOffset, start: start,
                    end: next == nil ? segment.size : scanner.position, first: index,
                    last: nextIndex.previous, offset: offset, endOffset: nextOffset,
                    termsAreKnown: true, isLate: true))
            guard next != nil else { return (regions, nil) }
            (index, offset) = (nextIndex, nextOffset)
        }
        return (regions, index < endIndex ? index : nil)
    }
}

extension Segment {
    /// Whether the file's header differs from the one that was read or written; blocks.
    var isHeaderDamaged: Bool {
        get throws(FileError) {
            let bytes = try store.bytes(at: 0, count: StoreHeader.size)
            // A truncation may have raised the generation since.
            var expected = header
            expected.generation = (try? StoreHeader(checking: bytes, group: nil))?.generation ?? 0
            return bytes != expected.encoded
        }
    }
}
