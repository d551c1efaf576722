// SPDX-License-Identifier: Apache-2.0

/// The bytes of an object, which need not fit in memory.
package struct ObjectContent {
    /// Takes the next bytes, and blocks until there is room for more.
    package typealias Sink = ([UInt8]) throws(BucketError) -> Void

    /// The number of bytes that `write` passes on.
    package let size: Int
    /// Passes all bytes to the sink, in pieces of about a megabyte at most.
    ///
    /// A bucket calls it on the caller's thread, once for the checksum and once for each attempt.
    package let write: (Sink) throws(BucketError) -> Void

    package init(size: Int, write: @escaping (Sink) throws(BucketError) -> Void) {
        self.size = size
        self.write = write
    }

    package init(_ bytes: [UInt8]) {
        self.init(size: bytes.count) { sink throws(BucketError) in try sink(bytes) }
    }
}
