// SPDX-License-Identifier: Apache-2.0

package import NIOCore

/// Finds the messages in the bytes of a gRPC stream, each behind a flag and its length in five bytes.
package struct MessageScanner: Sendable {
    private static let prefixSize = 5

    /// The bytes that have passed of the current message, with its prefix.
    private(set) var partial = 0
    /// The bytes that it lacks; 0 while its length is unknown.
    private(set) var missing = 0
    private var length = 0
    /// The greatest length that a prefix has stated.
    package private(set) var lengthMax = 0

    package init() {}

    /// Passes over bytes, and calls `end` with the whole size of each message that ends in them.
    package mutating func scan(_ bytes: ByteBuffer, end: (Int) -> Void = { _ in }) {
        var bytes = bytes
        while bytes.readableBytes > 0 {
            if partial >= Self.prefixSize {
                let count = min(missing, bytes.readableBytes)
                bytes.moveReaderIndex(forwardBy: count)
                partial += count
                missing -= count
            } else if let byte = bytes.readInteger(as: UInt8.self) {
                length = partial == 0 ? 0 : length << 8 | Int(byte)
                partial += 1
                guard partial == Self.prefixSize else { continue }
                missing = length
                lengthMax = max(lengthMax, length)
            }
            guard missing == 0 else { continue }
            end(partial)
            partial = 0
        }
    }
}
