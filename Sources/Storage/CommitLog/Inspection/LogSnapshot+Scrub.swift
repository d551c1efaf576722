// SPDX-License-Identifier: Apache-2.0

internal import Disk
internal import Records

/// The progress of a scrub.
public struct ScrubCursor: Sendable, Equatable {
    var segment: Offset
    /// The salt of the store, which compaction may have replaced since.
    var salt: UInt64
    var position: UInt64

    init(_ segment: Segment, position: UInt64) {
        (self.segment, salt, self.position) = (segment.baseOffset, segment.header.salt, position)
    }
}

/// The result of one scrub step.
public struct ScrubStep: Sendable, Equatable {
    /// The start of the next step; `nil` after the last closed segment.
    public var next: ScrubCursor?
    /// The number of bytes read.
    public var byteCount: UInt64
    /// Frames that are damaged.
    public var damages: [Damage]
}

extension LogSnapshot {
    /// Verifies some of the closed segments, to find damage while other replicas still have copies.
    ///
    /// - Parameters:
    ///   - cursor: The end of the last step; `nil` to start from the beginning.
    ///   - bytesMax: The approximate number of bytes to read.
    public func scrub(
        from cursor: ScrubCursor?, bytesMax: UInt64
    ) throws(LogError) -> ScrubStep {
        try scrub(closed, from: cursor, bytesMax: bytesMax, pacing: NoPacing())
    }

    /// Verifies like ``scrub(from:bytesMax:)``, the active segment too.
    ///
    /// If a replica's log is truncated meanwhile, its end may be taken for damage.
    package func scrubAll(
        from cursor: ScrubCursor?, bytesMax: UInt64, pacing: any Pacing = NoPacing()
    ) throws(LogError) -> ScrubStep {
        try scrub(closed + [active], from: cursor, bytesMax: bytesMax, pacing: pacing)
    }

    private func scrub(
        _ segments: [Segment], from cursor: ScrubCursor?, bytesMax: UInt64, pacing: any Pacing
    ) throws(LogError) -> ScrubStep {
        var step = ScrubStep(next: nil, byteCount: 0, damages: [])
        // If retention has removed the segment, continue with the next one.
        let first =
            segments.firstIndex { $0.baseOffset >= cursor?.segment ?? .zero } ?? segments.count
        for segment in segments[first...] {
            let start =
                segment.baseOffset == cursor?.segment && segment.header.salt == cursor?.salt
                ? cursor?.position ?? UInt64(StoreHeader.size) : UInt64(StoreHeader.size)
            let reached = try scrub(
                segment, from: start, bytesMax: bytesMax, pacing: pacing, into: &step)
            if reached < segment.size {
                step.next = ScrubCursor(segment, position: reached)
                return step
            }
            if step.byteCount >= bytesMax {
                step.next = ScrubCursor(segment, position: segment.size)
                return step
            }
        }
        return step
    }

    private func scrub(
        _ segment: Segment, from start: UInt64, bytesMax: UInt64, pacing: any Pacing,
        into step: inout ScrubStep
    ) throws(LogError) -> UInt64 {
        let scanner = StoreScanner(
            segment.store, group: segment.header.group, salt: segment.header.salt, from: start,
            end: segment.size)
        scanner.pacing = pacing
        func note(_ reason: String, at position: UInt64) {
            step.damages.append(
                Damage(offsets: 0..<0, path: segment.store.path, position: position, reason: reason)
            )
        }
        if start == UInt64(StoreHeader.size) {
            guard segment.store.isInPlace else {
                throw .file(FileError(.read, segment.store.path, code: 0, reason: .replaced))
            }
            if try onDisk({ () throws(FileError) in try segment.isHeaderDamaged }) {
                note("the header is damaged", at: 0)
            }
        }
        var expected: Offset?
        // The entry and the offset after the frames, unless a flaw or an earlier step hides them.
        var end: (index: LogIndex, offset: Offset)? =
            start == UInt64(StoreHeader.size) ? (segment.header.baseIndex, segment.baseOffset) : nil
        while scanner.position < segment.size, step.byteCount < bytesMax {
            let before = scanner.position
            switch try onDisk({ () throws(FileError) in try scanner.next() }) {
            case .end:
                note("zeros in place of frames", at: before)
                return segment.size
            case .frame(let frame):
                expected = frame.endOffset
                end = frame.kind == .gap ? nil : (frame.nextIndex, frame.endOffset)
            case .flaw(let flaw, let header):
                end = nil
                let behind = before + UInt64(header.map { $0.frameLength } ?? 1)
                let next = try onDisk { () throws(FileError) in
                    try scanner.seekFrame(from: behind)
                }
                let low = header?.baseOffset ?? expected ?? segment.baseOffset
                let high = header?.endOffset ?? next?.baseOffset ?? low
                step.damages.append(
                    Damage(
                        offsets: low.rawValue..<max(low, high).rawValue, path: segment.store.path,
                        position: before, reason: "\(flaw)"))
                if next == nil {
                    step.byteCount += segment.size - before
                    return segment.size
                }
            }
            step.byteCount += scanner.position - before
        }
        if scanner.position >= segment.size, let end, let cut = cut(of: segment, endingAt: end) {
            step.damages.append(cut)
        }
        return scanner.position
    }

    /// The damage of a closed segment whose sound frames end before the next segment begins.
    private func cut(
        of segment: Segment, endingAt end: (index: LogIndex, offset: Offset)
    ) -> Damage? {
        guard segment.baseOffset < active.baseOffset else { return nil }
        let next = self.segment(segmentNumber(of: segment.baseOffset) + 1).header
        guard end.index < next.baseIndex else { return nil }
        return Damage(
            offsets: end.offset.rawValue..<max(end.offset, next.baseOffset).rawValue,
            path: segment.store.path, position: segment.size, reason: "the last frames are missing")
    }
}
