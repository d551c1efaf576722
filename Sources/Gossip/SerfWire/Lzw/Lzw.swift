// SPDX-License-Identifier: Apache-2.0

/// LZW as Serf uses it (Welch, "A technique for high-performance data compression", 1984).
///
/// Codes have 9 to 12 bits, least significant bit first; 256 clears the table, 257 ends the data.
///
///     256  code  code …  [256  code …]  257  zero bits up to a whole byte
///
/// The output equals that of Go's `compress/lzw` in LSB order with 8-bit literals.
public enum Lzw {
    static let clear = 256
    static let end = 257
    static let widthMin = 9
    static let widthMax = 12
    /// The highest code.
    static let codeMax = 4095

    /// Compresses bytes.
    ///
    /// Random bytes grow by up to half.
    public static func compress(_ bytes: [UInt8]) -> [UInt8] {
        var encoder = LzwEncoder(expecting: bytes.count)
        encoder.encode(bytes)
        return encoder.finish()
    }

    /// Decompresses bytes; ignores any bytes after the end code.
    ///
    /// A first pass measures the output and checks `limit`; then the exact size is allocated.
    ///
    /// - Throws: ``WireError/truncated`` without an end code, ``WireError/malformed(_:)`` for an
    ///   invalid code, ``WireError/tooLong(limit:)`` for an output of more than `limit` bytes.
    public static func decompress(_ bytes: [UInt8], limit: Int) throws(WireError) -> [UInt8] {
        try unsafe bytes.span.bytes.withUnsafeBytes { content throws(WireError) in
            unsafe try decompress(content, limit: limit)
        }
    }

    /// Decompresses bytes without copying the input.
    @unsafe
    static func decompress(
        _ bytes: UnsafeRawBufferPointer, limit: Int
    ) throws(WireError) -> [UInt8] {
        let decoder = unsafe LzwDecoder(bytes)
        let count = unsafe try decoder.decode(into: nil, limit: limit)
        var output = [UInt8](repeating: 0, count: count)
        var span = output.mutableSpan
        _ = unsafe try span.withUnsafeMutableBufferPointer { buffer throws(WireError) in
            unsafe try decoder.decode(into: buffer, limit: limit)
        }
        return output
    }
}
