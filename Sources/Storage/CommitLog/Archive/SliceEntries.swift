// SPDX-License-Identifier: Apache-2.0

package import Disk
package import Records

/// Reads the entries of an object in order, as a leader would send them.
package struct SliceEntries {
    private let scanner: StoreScanner
    private let end: LogPosition
    /// The position after the entries that were read.
    package private(set) var position: LogPosition
    /// The term for gaps, which have none.
    private var term: Term

    /// - Parameter term: The term of the entry before the first one.
    package init(
        _ file: any File, size: UInt64, footer: SliceFooter, entries: Range<LogPosition>,
        after term: Term
    ) {
        scanner = StoreScanner(
            file, group: footer.header.group, salt: footer.header.salt,
            from: UInt64(StoreHeader.size), end: size)
        (position, end) = (entries.lowerBound, entries.upperBound)
        self.term = max(term, Term(1))
    }

    /// The next entries, of about a megabyte; none at the end.
    package mutating func next() throws(LogError) -> [LogEntry] {
        var (entries, size) = ([LogEntry](), 0)
        while position < end, size < SliceFooter.blockSize {
            guard let (frame, after) = try scanner.nextFrame() else { throw damage }
            guard after > position else { continue }
            let entry = try entry(of: frame, upTo: min(after, end))
            entries.append(entry)
            (position, term, size) = (min(after, end), entry.term, size + entry.size)
        }
        return entries
    }

    /// The part of a frame from the present position on.
    private func entry(of frame: FrameHeader, upTo after: LogPosition) throws(LogError) -> LogEntry
    {
        guard frame.index <= position.index, after.offset >= position.offset else { throw damage }
        let start = scanner.position - UInt64(frame.payloadLength)
        var entry: LogEntry?
        if frame.kind == .gap || frame.kind == .skip {
            entry = .skip(
                span: after.index.distance(from: position.index), from: position.offset,
                count: after.offset.distance(from: position.offset),
                term: frame.kind == .gap ? term : frame.term)
        } else {
            entry = try onDisk { () throws(FileError) in
                try unsafe scanner.withBytes(at: start, count: frame.payloadLength) {
                    unsafe LogEntry(frame, payload: EntryBytes(copying: $0))
                }
            }
        }
        guard let entry, entry.baseOffset == position.offset, entry.term >= term,
            (try? entry.check()) != nil
        else { throw damage }
        return entry
    }

    private var damage: LogError {
        .damaged(
            Damage(
                offsets: position.offset.rawValue..<max(position.offset, end.offset).rawValue,
                path: scanner.file.path, position: scanner.position,
                reason: "entry \(position.index) is missing or invalid"))
    }
}
