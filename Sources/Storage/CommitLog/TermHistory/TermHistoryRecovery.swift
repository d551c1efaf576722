// SPDX-License-Identifier: Apache-2.0

internal import Bytes
internal import Disk
internal import Records

/// Reconstructs the term history of a log from its files.
///
/// ```
/// the file that the checkpoint names  ──▶ the frames after the checkpoint
/// the newest segment with a head      ──▶ the frames after its head
/// neither: an older format            ──▶ the frames of the segments in which a term begins
/// ```
struct TermHistoryRecovery {
    let directory: String
    let fileSystem: any FileSystem
    let segments: [Segment]

    /// The names of the file and of its replacement while that is written.
    static let name = "lineage"
    static let newName = "lineage.new"

    /// The term history as of the last frame, from the segments alone.
    func run() throws(LogError) -> TermHistory {
        for number in segments.indices.reversed() {
            var walk = EnvelopeWalk(segments[number], from: UInt64(StoreHeader.size))
            guard let frame = try walk.next(), frame.kind == .head,
                let payload = try walk.payload(of: frame), let known = TermHistory(payload[...])
            else { continue }
            return try replay(onto: known, from: number, position: walk.position)
        }
        var termHistory = TermHistory()
        var first: Term?
        for number in segments.indices {
            var term = first
            if term == nil { term = try firstTerm(number) }
            let next = number + 1 < segments.count ? try firstTerm(number + 1) : nil
            first = next
            if let term, term == next {
                // Terms never decrease, so this segment has only one. A segment without a head that
                // another one follows contains only batches.
                let header = segments[number].header
                termHistory.note(term: term, index: header.baseIndex, offset: header.baseOffset)
            } else {
                try replay(number, from: UInt64(StoreHeader.size), onto: &termHistory)
            }
        }
        return termHistory
    }

    /// The term history as of the last frame, starting from the file that the checkpoint names.
    ///
    /// - Parameter isOnlyCopy: Whether the log has no other replica. It then never truncates, so the
    ///   file's states hold even if their frames are lost.
    func run(after result: LogRecovery.Result, isOnlyCopy: Bool) throws(LogError) -> TermHistory {
        guard let checkpoint = result.checkpoint, let checksum = checkpoint.termHistoryChecksum,
            let known = try readFile(checksum),
            let number = segments.firstIndex(where: { $0.baseOffset == checkpoint.segment })
        else {
            let mayHaveEvicted = isOnlyCopy && result.logStartOffset > .zero
            return try mayHaveEvicted ? withStatesOfFile(run(), before: result.nextIndex) : run()
        }
        return try replay(onto: known, from: number, position: checkpoint.position)
    }

    /// Adds the states that only the file still has, without which archived records would seem deleted.
    private func withStatesOfFile(_ found: TermHistory, before end: LogIndex) throws(LogError)
        -> TermHistory
    {
        guard let saved = try readFile(nil), !saved.states.isEmpty else {
            return found
        }
        var history = found
        for state in saved.states
        where state.index < end && state.index > history.states.last?.index ?? .zero {
            history.noteState(state)
        }
        for start in saved.starts
        where start.index < end && start.index > history.starts.last?.index ?? .zero {
            history.noteStart(start)
        }
        return history
    }

    /// The content of the file, if it is intact and has the checksum from the checkpoint, if one is given.
    func readFile(_ checksum: UInt32?) throws(LogError) -> TermHistory? {
        try onDisk { () throws(FileError) -> TermHistory? in
            let path = directory + "/" + Self.name
            guard let status = try fileSystem.status(of: path), status.kind == .file,
                status.size <= UInt64(TermHistory.sizeMax + 4), status.size > 4
            else { return nil }
            let bytes = try fileSystem.open(path, .read).bytes(at: 0, count: Int(status.size))
            let content = Array(bytes.dropLast(4))
            let stated = bytes.suffix(4).reduce(UInt32(0)) { $0 << 8 | UInt32($1) }
            guard bytes.count == Int(status.size), stated == checksum ?? stated,
                CRC32C.checksum(content) == stated
            else { return nil }
            return TermHistory(content[...])
        }
    }

    private func firstTerm(_ number: Int) throws(LogError) -> Term? {
        var walk = EnvelopeWalk(segments[number], from: UInt64(StoreHeader.size))
        while let frame = try walk.next() {
            if frame.kind.isEntry, frame.kind != .gap { return frame.term }
        }
        return nil
    }

    private func replay(
        onto start: TermHistory, from first: Int, position: UInt64
    ) throws(LogError) -> TermHistory {
        var termHistory = start
        for number in first..<segments.count {
            try replay(
                number, from: number == first ? position : UInt64(StoreHeader.size),
                onto: &termHistory)
        }
        return termHistory
    }

    private func replay(
        _ number: Int, from position: UInt64, onto termHistory: inout TermHistory
    ) throws(LogError) {
        var walk = EnvelopeWalk(segments[number], from: position)
        var nextIndex = LogIndex.zero
        while let frame = try walk.next() {
            // Skip gap frames, which have no term of their own, and stale bytes.
            guard frame.kind.isEntry, frame.kind != .gap, frame.index >= nextIndex else { continue }
            nextIndex = frame.nextIndex
            termHistory.note(term: frame.term, index: frame.index, offset: frame.baseOffset)
            guard frame.kind == .configuration || frame.kind == .start || frame.kind == .state,
                let payload = try walk.payload(of: frame)
            else { continue }
            if frame.kind == .configuration {
                termHistory.noteConfiguration(payload, at: frame.index)
            } else if frame.kind == .state {
                termHistory.noteState(StateEntry(index: frame.index, payload: payload))
            } else if let offset = StartPayload.offset(payload, at: frame.baseOffset) {
                termHistory.noteStart(
                    TermHistory.StartEntry(index: frame.index, offset: offset))
            }
        }
    }
}
