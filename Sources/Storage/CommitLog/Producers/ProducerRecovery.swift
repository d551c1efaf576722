// SPDX-License-Identifier: Apache-2.0

internal import Bytes
internal import Disk
internal import Records

/// Reconstructs the state of the idempotent producers when a log is opened.
///
/// ```
/// valid snapshot, not ahead of the log      ──▶ the frames after it
/// a checkpoint of a log without producers   ──▶ the frames after it
/// neither                                   ──▶ all frames that are not expired
/// ```
///
/// Reads only frame headers and batch headers; recovery has verified them, or the checkpoint covers
/// them.
struct ProducerRecovery {
    let directory: String
    let group: UInt64
    let fileSystem: any FileSystem
    let segments: [Segment]
    let nextIndex: LogIndex
    let checkpoint: Checkpoint?
    let termHistory: TermHistory
    let limits: ProducerTable.Limits
    /// The last use of all producers in frames, unless there is a snapshot: then its latest one.
    let now: Timestamp
    /// The longest time, in milliseconds, that may pass between two segments.
    ///
    /// A clock that jumps ahead begins a new segment, whose frames may be as young as those before.
    private static let pauseMax: Int64 = 86_400_000

    /// The producers as of the last frame.
    func run() throws(LogError) -> ProducerTable {
        let snapshot = try onDisk { () throws(FileError) in try readSnapshot() }
        if let checkpoint, !checkpoint.hasProducers,
            snapshot.map({ $0.nextIndex < checkpoint.nextIndex }) ?? true
        {
            return try replay(
                onto: ProducerTable(limits: limits), segment: checkpoint.segment,
                position: checkpoint.position)
        }
        if let snapshot {
            return try replay(
                onto: snapshot.table, segment: snapshot.segment, position: snapshot.position)
        }
        return try replay(
            onto: ProducerTable(limits: limits), segment: firstRecentSegment, position: 0)
    }

    /// The first segment with frames that are not expired.
    private var firstRecentSegment: Offset {
        guard var first = segments.indices.last else { return .zero }
        // The time from the end of the segment before `first` to the beginning of the last one.
        var age: Int64 = 0
        while first > 0, age <= limits.expiry {
            first -= 1
            let pause = segments[first + 1].header.created
                .milliseconds(since: segments[first].header.created)
            age += min(max(pause, 0), Self.pauseMax)
        }
        return segments[first].baseOffset
    }

    private func readSnapshot() throws(FileError) -> ProducerSnapshot? {
        let found = try ProducerSnapshot.read(
            in: directory, on: fileSystem, group: group, limits: limits)
        guard let snapshot = found else { return nil }
        guard fits(snapshot) else {
            // Remove a snapshot that is ahead of the log, since it would look valid once the log
            // has grown.
            try fileSystem.remove(directory + "/" + ProducerSnapshot.name)
            try fileSystem.syncDirectory(directory)
            return nil
        }
        return snapshot
    }

    /// Whether the log contains all entries that a snapshot covers, and all batches after them.
    private func fits(_ snapshot: ProducerSnapshot) -> Bool {
        guard snapshot.nextIndex <= nextIndex else { return false }
        // Entries with the same index and term are identical (Raft section 5.3). Otherwise the
        // snapshot covers entries that were truncated.
        if let term = snapshot.lastTerm, term > .zero,
            term != termHistory.term(at: snapshot.nextIndex.previous)
        {
            return false
        }
        guard let segment = segments.first(where: { $0.baseOffset >= snapshot.segment }) else {
            return false
        }
        // If retention removed the segment, the snapshot has to cover all records in it: an outdated
        // sequence number would have the producer's next batch refused.
        return segment.baseOffset == snapshot.segment
            ? snapshot.position <= segment.size && !segment.isCleaned
            : segment.header.baseIndex >= snapshot.nextIndex
                && segment.baseOffset == snapshot.nextOffset
    }

    private func replay(
        onto start: ProducerTable, segment first: Offset, position: UInt64
    ) throws(LogError) -> ProducerTable {
        var table = start
        let now = table.latestUse ?? now
        for segment in segments where segment.baseOffset >= first {
            let from = segment.baseOffset == first ? position : 0
            var walk = EnvelopeWalk(segment, from: max(from, UInt64(StoreHeader.size)))
            while let (frame, header) = try walk.nextBatchHeader() {
                guard header.isOfProducer else { continue }
                table.note(header, at: frame.baseOffset, now: now)
                table.commit()
            }
        }
        return table
    }
}

extension ProducerSnapshot {
    /// Reads the snapshot of a log; `nil` if it is missing or damaged.
    static func read(
        in directory: String, on fileSystem: any FileSystem, group: UInt64,
        limits: ProducerTable.Limits
    ) throws(FileError) -> ProducerSnapshot? {
        let path = directory + "/" + name
        guard let status = try fileSystem.status(of: path), status.kind == .file,
            status.size <= UInt64(sizeMax)
        else { return nil }
        let bytes = try fileSystem.open(path, .read).bytes(at: 0, count: Int(status.size))
        return ProducerSnapshot(bytes, group: group, limits: limits)
    }
}

extension BatchHeader {
    /// Whether the batch has a producer id with valid numbers.
    var isOfProducer: Bool {
        producerID >= 0 && producerEpoch >= 0 && baseSequence >= 0 && lastOffsetDelta >= 0
    }

    /// The sequence number of the last record, which compaction may have removed; wraps around.
    var lastSequence: Int32 {
        precondition(baseSequence >= 0 && lastOffsetDelta >= 0, "a batch that was not checked")
        return (baseSequence &+ lastOffsetDelta) & .max
    }
}
