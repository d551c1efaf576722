// SPDX-License-Identifier: Apache-2.0

internal import Bytes
internal import Disk
internal import Records

/// Writes the store that precedes a log's first one, from archived entries.
///
/// ```
/// Log.beginDownload ──▶ add … finish, on any thread ──▶ Log.install
/// ```
///
/// The store states its own end, like a cleaned one, so the log's other stores stay as they are. The
/// writer only uses its open file, and may outlive the log.
package struct SegmentDownload {
    /// The archive, with the log start offset of the moment.
    package let archive: ArchiveState
    /// The position of the log's first entry, before which the store ends.
    package let end: LogPosition
    let file: any File
    /// The header of the log's first store.
    let successor: StoreHeader
    let salt: UInt64
    let indexInterval: Int

    private(set) var writer: CleanedStoreWriter?
    /// The position after the entries so far.
    private(set) var position: LogPosition?
    private(set) var lastTerm = Term.zero
    /// The aborted transactions with records in the store.
    private(set) var aborted: [AbortedRanges.Range] = []
    /// The offset after the last marker of a transaction; 0 without any.
    private(set) var markersEnd = Offset.zero
    private var created = Timestamp.none

    init(
        _ archive: ArchiveState, into file: any File, before successor: StoreHeader, salt: UInt64,
        indexInterval: Int
    ) {
        (self.archive, self.file, self.successor) = (archive, file, successor)
        (end, self.salt, self.indexInterval) = (successor.start, salt, indexInterval)
    }

    /// Continues with an object whose entries begin at a position.
    package mutating func begin(objectWith footer: SliceFooter, at first: LogPosition)
        throws(LogError)
    {
        guard position ?? first == first else { throw mismatch }
        (position, created) = (first, footer.header.created)
        aborted += footer.aborted.all.filter { $0.first < end.offset }
    }

    /// Writes the next entries of the object, which were checked; blocks.
    package mutating func add(_ entries: [LogEntry], pacing: any Pacing = NoPacing())
        throws(LogError)
    {
        for entry in entries { try add(entry) }
        try onDisk { () throws(FileError) in try writer?.flush(pacing: pacing) }
    }

    private mutating func add(_ entry: LogEntry) throws(LogError) {
        guard let first = position, entry.baseOffset == first.offset, entry.term >= lastTerm
        else { throw mismatch }
        let next = LogPosition(index: first.index.advanced(by: entry.span), offset: entry.endOffset)
        (position, lastTerm) = (next, entry.term)
        if writer == nil {
            // Followers need the term before the store. An entry that may begin a term does not
            // tell it, so that entry is left to the next download.
            let mayBeginTerm = entry.kind == .noOp || entry.kind == .configuration
            if mayBeginTerm, first.index > LogIndex(1) { return beginStore(at: next) }
            beginStore(at: first)
        }
        if entry.kind == .batch,
            unsafe BatchHeader(reading: entry.payload.bytes).attributes.isControl
        {
            markersEnd = entry.endOffset
        }
        let frame = FrameHeader(
            kind: entry.kind, payloadLength: entry.payload.count, recordCount: entry.recordCount,
            group: successor.group, salt: salt, index: first.index, term: entry.term,
            baseOffset: entry.baseOffset, maxTimestamp: entry.maxTimestamp, durableIndex: .zero,
            payloadChecksum: entry.payloadChecksum)
        unsafe writer?.copy(frame, entry.payload.bytes)
    }

    private mutating func beginStore(at first: LogPosition) {
        var header = StoreHeader(
            group: successor.group, salt: salt, baseOffset: first.offset, baseIndex: first.index,
            previous: nil, created: created)
        header.isDownloaded = true
        writer = CleanedStoreWriter(header, into: file, indexInterval: indexInterval)
        guard first.index > LogIndex(1) else { return }
        let payload = TermHistory(
            after: first.index.previous, term: lastTerm, offset: first.offset, configuration: []
        ).encoded
        let head = FrameHeader(
            kind: .head, payloadLength: payload.count, recordCount: 0, group: header.group,
            salt: salt, index: first.index.previous, term: lastTerm, baseOffset: first.offset,
            maxTimestamp: .none, durableIndex: .zero, payloadChecksum: CRC32C.checksum(payload))
        unsafe payload.withUnsafeBytes { unsafe writer?.copy(head, $0) }
    }

    /// Makes the store durable; blocks.
    ///
    /// - Throws: ``LogError/damaged(_:)`` unless the entries have records and reach the log's first one.
    package mutating func finish(pacing: any Pacing = NoPacing()) throws(LogError) {
        guard position == end, writer?.header.baseOffset ?? end.offset < end.offset else {
            throw mismatch
        }
        try onDisk { [end] () throws(FileError) in try writer?.finish(before: end, pacing: pacing) }
    }

    private var mismatch: LogError {
        .damaged(
            Damage(
                offsets: archive.start.rawValue..<end.offset.rawValue, path: file.path,
                position: 0, reason: "the archived entries do not lead to entry \(end.index)"))
    }
}
