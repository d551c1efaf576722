// SPDX-License-Identifier: Apache-2.0

internal import Glibc

/// Splits a stream of bytes at a delimiter, without scanning any byte twice.
struct RecordSplitter {
    private let delimiter: [UInt8]
    private var buffer: [UInt8] = []
    /// The start of the next piece.
    private var start = 0
    /// No delimiter begins before this position.
    private var scanned = 0

    /// Creates a splitter for a delimiter of at least one byte.
    init(delimiter: [UInt8]) {
        precondition(!delimiter.isEmpty, "a delimiter has a byte at least")
        self.delimiter = delimiter
    }

    /// The number of bytes that were not returned yet.
    var pendingCount: Int { buffer.count - start }

    mutating func append(_ bytes: [UInt8]) {
        if start == buffer.count {
            buffer = bytes
        } else {
            buffer.removeSubrange(..<start)
            buffer += bytes
        }
        scanned -= start
        start = 0
        scanned = max(0, scanned)
    }

    /// Returns the next piece without its delimiter; `nil` if more bytes are needed.
    mutating func next() -> [UInt8]? {
        guard let end = findDelimiter() else { return nil }
        let piece = [UInt8](buffer[start..<end])
        start = end + delimiter.count
        scanned = start
        return piece
    }

    /// Returns the bytes after the last delimiter at the end of the input; `nil` if there are none.
    mutating func takeRest() -> [UInt8]? {
        guard start < buffer.count else { return nil }
        defer {
            buffer = []
            start = 0
            scanned = 0
        }
        return [UInt8](buffer[start...])
    }

    private mutating func findDelimiter() -> Int? {
        let from = scanned
        let delimiter = delimiter
        let (found, next) = buffer.withUnsafeBytes { bytes -> (Int?, Int) in
            var position = from
            while position + delimiter.count <= bytes.count, let base = bytes.baseAddress {
                let room = bytes.count - position - delimiter.count + 1
                guard let hit = memchr(base + position, Int32(delimiter[0]), room) else {
                    return (nil, position + room)
                }
                position = base.distance(to: UnsafeRawPointer(hit))
                let isWhole = bytes[position...].starts(with: delimiter)
                if isWhole { return (position, position) }
                position += 1
            }
            return (nil, position)
        }
        scanned = next
        return found
    }
}
