// SPDX-License-Identifier: Apache-2.0

internal import Disk
internal import Records

/// Reads the frames of consecutive closed segments, and verifies that none is damaged or missing.
struct FrameSource {
    /// A closed segment, with the entry and the offset after it.
    struct Input: Sendable {
        let segment: Segment
        let nextIndex: LogIndex
        let nextOffset: Offset
    }

    private var rest: ArraySlice<Input>
    private var scanner: StoreScanner?
    /// The start of the next frame; its index is not known after a gap.
    private var expected: (index: LogIndex?, offset: Offset) = (nil, .zero)

    init(_ inputs: ArraySlice<Input>) { rest = inputs }

    /// The header of the next frame; `nil` after the last one.
    mutating func next(pacing: any Pacing) throws(LogError) -> FrameHeader? {
        while let input = rest.first {
            let scanner = scanner ?? begin(input.segment)
            scanner.pacing = pacing
            switch try onDisk({ () throws(FileError) in try scanner.next() }) {
            case .flaw(let flaw, _): throw damage("\(flaw)")
            case .frame(let frame):
                guard frame.baseOffset == expected.offset,
                    frame.firstIndex == expected.index ?? frame.firstIndex
                else { throw damage("a frame does not follow its predecessor") }
                expected = (frame.kind == .gap ? nil : frame.nextIndex, frame.endOffset)
                return frame
            case .end:
                guard expected.offset == input.nextOffset,
                    expected.index ?? input.nextIndex == input.nextIndex
                else { throw damage("the last frames are missing") }
                rest.removeFirst()
                self.scanner = nil
            }
        }
        return nil
    }

    /// Calls `body` with the payload of the frame that was just returned.
    func withPayload<Value>(
        of frame: FrameHeader, _ body: (UnsafeRawBufferPointer) throws(BatchError) -> Value
    ) throws(LogError) -> Value {
        guard let scanner else { preconditionFailure("no frame was read") }
        let result = try onDisk { () throws(FileError) in
            try unsafe scanner.withBytes(
                at: scanner.position - UInt64(frame.payloadLength), count: frame.payloadLength
            ) { payload in
                Result { () throws(BatchError) in try unsafe body(payload) }
            }
        }
        switch result {
        case .success(let value): return value
        case .failure(let error):
            throw .unusable(
                path: scanner.file.path,
                reason:
                    "has a batch at offset \(frame.baseOffset) that cannot be compacted: \(error)"
            )
        case nil: throw damage("a frame is truncated")
        }
    }

    private mutating func begin(_ segment: Segment) -> StoreScanner {
        let scanner = StoreScanner(
            segment.store, group: segment.header.group, salt: segment.header.salt,
            from: UInt64(StoreHeader.size), end: segment.size)
        (self.scanner, expected) = (scanner, (segment.header.baseIndex, segment.baseOffset))
        return scanner
    }

    private func damage(_ reason: String) -> LogError {
        .damaged(
            Damage(
                offsets: 0..<0, path: scanner?.file.path ?? "", position: scanner?.position ?? 0,
                reason: reason))
    }
}
