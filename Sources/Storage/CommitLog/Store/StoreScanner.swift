// SPDX-License-Identifier: Apache-2.0

internal import Bytes
internal import Disk
internal import Records

/// Iterates over the frames of a store through a window of the file.
///
/// Has one owner. A length field is used only after the header checksum matched and the file proved
/// long enough, so a corrupt length cannot cause a large allocation.
@safe
final class StoreScanner {
    /// The result of reading at a position.
    enum Item {
        /// A valid frame.
        case frame(FrameHeader)
        /// Invalid bytes; with the frame header if only the payload is invalid.
        case flaw(FrameHeader.Flaw, FrameHeader?)
        /// The end of the scan; if bytes follow, all of them are zero (``SpareRoom``).
        case end
    }

    private static let windowSize = 1 << 20

    let file: any File
    let group: UInt64
    let salt: UInt64?
    /// The end position of the scan: the file's size, or less.
    let end: UInt64
    /// The position of the next item.
    private(set) var position: UInt64
    /// Limits each read of the file to one step, unless a frame is larger.
    var pacing: any Pacing = NoPacing()

    private var window: UnsafeMutableRawBufferPointer
    private var windowStart: UInt64 = 0
    private var windowCount = 0

    init(_ file: any File, group: UInt64, salt: UInt64?, from position: UInt64, end: UInt64) {
        self.file = file
        self.group = group
        self.salt = salt
        self.position = position
        self.end = end
        unsafe window = .allocate(
            byteCount: Int(min(UInt64(Self.windowSize), max(end, 4096))), alignment: 8)
    }

    deinit {
        unsafe window.deallocate()
    }

    /// Reads the item at ``position``, and advances past it if it is a frame.
    ///
    /// - Parameter checkingPayloads: Whether to verify payload checksums.
    func next(checkingPayloads: Bool = true) throws(FileError) -> Item {
        guard position < end else { return .end }
        let item = try item(at: position, checkingPayloads: checkingPayloads)
        switch item {
        case .frame(let header): position += UInt64(header.frameLength)
        case .flaw: if try restIsZero() { return .end }
        case .end: break
        }
        return item
    }

    /// Whether all bytes from ``position`` on are zero.
    private func restIsZero() throws(FileError) -> Bool {
        var start = position
        while start < end {
            let count = Int(min(UInt64(Self.windowSize), end - start))
            guard let bytes = try unsafe load(start, count), unsafe bytes.allSatisfy({ $0 == 0 })
            else { return false }
            start += UInt64(count)
        }
        return true
    }

    /// Finds the next valid frame at or after `start` and moves there; `nil` if none follows.
    func seekFrame(from start: UInt64) throws(FileError) -> FrameHeader? {
        var candidate = start
        while candidate + UInt64(FrameHeader.size) <= end {
            guard let found = try findMagic(from: candidate) else { return nil }
            if case .frame(let header) = try item(at: found, checkingPayloads: true) {
                position = found
                return header
            }
            candidate = found + 1
        }
        return nil
    }

    /// Calls `body` with bytes of the file; `nil` if they extend beyond ``end``.
    func withBytes<Value>(
        at position: UInt64, count: Int, _ body: (UnsafeRawBufferPointer) -> Value
    ) throws(FileError) -> Value? {
        guard let bytes = try unsafe load(position, count) else { return nil }
        return unsafe body(bytes)
    }

    private func item(at position: UInt64, checkingPayloads: Bool) throws(FileError) -> Item {
        guard let envelope = try unsafe load(position, FrameHeader.size) else {
            return .flaw(.cutShort, nil)
        }
        let header: FrameHeader
        do throws(FrameHeader.Flaw) {
            header = try unsafe FrameHeader(checking: envelope, group: group, salt: salt)
        } catch {
            return .flaw(error, nil)
        }
        guard position + UInt64(header.frameLength) <= end else { return .flaw(.cutShort, header) }
        guard checkingPayloads else { return .frame(header) }
        guard let frame = try unsafe load(position, header.frameLength) else {
            return .flaw(.cutShort, header)
        }
        do throws(FrameHeader.Flaw) {
            try unsafe header.check(
                payload: UnsafeRawBufferPointer(rebasing: frame[FrameHeader.size...]))
        } catch {
            return .flaw(error, header)
        }
        return .frame(header)
    }

    /// The position of the next magic value at or after `start`.
    private func findMagic(from start: UInt64) throws(FileError) -> UInt64? {
        var start = start
        while start + UInt64(FrameHeader.size) <= end {
            let count = Int(min(UInt64(Self.windowSize), end - start))
            guard let bytes = try unsafe load(start, count) else { return nil }
            var offset = 0
            while offset + 4 <= bytes.count {
                if unsafe bytes[offset] == 0x43,
                    unsafe bytes.bigEndian(at: offset, as: UInt32.self) == FrameHeader.magicValue
                {
                    return start + UInt64(offset)
                }
                offset += 1
            }
            start += UInt64(max(1, count - 3))
        }
        return nil
    }

    /// Loads bytes into the window; `nil` if the file ends before them.
    private func load(_ position: UInt64, _ count: Int) throws(FileError) -> UnsafeRawBufferPointer?
    {
        guard position + UInt64(count) <= end else { return nil }
        let windowEnd = windowStart + UInt64(windowCount)
        if position < windowStart || position + UInt64(count) > windowEnd {
            if unsafe count > window.count {
                unsafe window.deallocate()
                unsafe window = .allocate(byteCount: count, alignment: 8)
            }
            windowStart = position
            let sizeMax = unsafe min(window.count, max(count, pacing.stepSize))
            let wanted = Int(min(UInt64(sizeMax), end - position))
            windowCount = 0
            windowCount = try pacing.step { () throws(FileError) in
                try unsafe file.read(
                    into: UnsafeMutableRawBufferPointer(rebasing: window[..<wanted]), at: position)
            }
            guard windowCount >= count else { return nil }
        }
        let start = Int(position - windowStart)
        return unsafe UnsafeRawBufferPointer(rebasing: window[start..<(start + count)])
    }
}
