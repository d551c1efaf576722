// SPDX-License-Identifier: Apache-2.0

/// Decompresses LZW codes.
///
/// Each string of the table already occurs in the output, so the table stores only its position and
/// length, and a code copies from output to output.
@safe
struct LzwDecoder {
    /// A string of the table, as a range of the output.
    private struct Entry: BitwiseCopyable {
        var start: Int
        var count: Int
    }

    private let input: UnsafeRawBufferPointer

    init(_ input: UnsafeRawBufferPointer) {
        unsafe self.input = input
    }

    /// Decodes all codes.
    ///
    /// - Parameters:
    ///   - output: The destination, of exactly the measured size; `nil` only measures.
    ///   - limit: The maximum size of the output.
    /// - Returns: The size of the output.
    func decode(
        into output: UnsafeMutableBufferPointer<UInt8>?, limit: Int
    ) throws(WireError) -> Int {
        var codes = unsafe LzwCodes(input)
        // Each code adds at most one string.
        let strings = unsafe min(Lzw.codeMax + 1, Lzw.end + 2 + input.count)
        var table = [Entry](repeating: Entry(start: 0, count: 0), count: strings)
        var written = 0
        var previous: Entry?
        while true {
            let code = try codes.next()
            if code == Lzw.clear {
                codes.reset()
                previous = nil
                continue
            }
            guard code != Lzw.end else { return written }
            // The new string is the previous one plus the next byte in the output.
            let next = previous.map { Entry(start: $0.start, count: $0.count + 1) }
            let source: Entry
            if code < Lzw.clear {
                source = Entry(start: written, count: 1)
            } else if code < codes.highest || code == codes.highest && codes.isFull {
                source = table[code]
            } else if code == codes.highest, let next {
                source = next
            } else {
                throw .malformed("undefined LZW code")
            }
            guard source.count <= limit - written else { throw .tooLong(limit: limit) }
            if let output = unsafe output {
                if code < Lzw.clear {
                    unsafe output[written] = UInt8(code)
                } else {
                    // Copy byte by byte, because the source can overlap the destination.
                    for index in 0..<source.count {
                        unsafe output[written + index] = output[source.start + index]
                    }
                }
            }
            if let next { table[codes.highest] = next }
            previous = codes.advance() ? Entry(start: written, count: source.count) : nil
            written += source.count
        }
    }
}

/// Reads the codes of compressed bytes, and tracks the next free code.
@safe
private struct LzwCodes {
    private let input: UnsafeRawBufferPointer
    private var position = 0
    private var bits: UInt64 = 0
    private var bitCount = 0
    private var width = Lzw.widthMin
    private var limit = 512
    /// The code of the next string.
    private(set) var highest = Lzw.end
    /// Whether all codes are assigned, including the highest.
    private(set) var isFull = false

    init(_ input: UnsafeRawBufferPointer) {
        unsafe self.input = input
    }

    mutating func next() throws(WireError) -> Int {
        while bitCount < width {
            guard unsafe position < input.count else { throw .truncated }
            unsafe bits |= UInt64(input[position]) << bitCount
            position += 1
            bitCount += 8
        }
        let code = Int(bits & (1 << width - 1))
        bits >>= width
        bitCount -= width
        return code
    }

    /// Clears the table of strings.
    mutating func reset() {
        width = Lzw.widthMin
        limit = 512
        highest = Lzw.end
        isFull = false
    }

    /// Moves to the next free code; `false` if all are assigned, until the next clear code.
    mutating func advance() -> Bool {
        highest += 1
        guard highest >= limit else { return true }
        guard width < Lzw.widthMax else {
            highest -= 1
            isFull = true
            return false
        }
        width += 1
        limit *= 2
        return true
    }
}
