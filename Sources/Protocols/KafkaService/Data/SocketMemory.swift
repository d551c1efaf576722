// SPDX-License-Identifier: Apache-2.0

internal import CommitLog
internal import NIOCore

/// Memory that batches are read into from disk and sent from, without a copy.
///
/// Batches are slices of one `ByteBuffer`, which the socket accepts directly.
final class SocketMemory {
    /// The buffer with the batches.
    let buffer: ByteBuffer
    private let start: UnsafeMutableRawBufferPointer
    private let pool: ReadBufferPool

    private init(count: Int, from pool: ReadBufferPool) {
        var buffer = pool.take(count)
        buffer.moveWriterIndex(to: count)
        // The pointer escapes the closure, but stays valid: the storage is on the heap, and moves
        // only when the buffer grows or is written to while shared. This buffer is not written to
        // through NIO again while this object lives. If a socket still has a slice from an earlier
        // use, this call leaves that storage to it.
        start = buffer.withUnsafeMutableReadableBytes { $0 }
        self.buffer = buffer
        self.pool = pool
    }

    deinit { pool.giveBack(buffer, size: start.count) }

    /// Provides the memory for reads.
    static func source(reusing pool: ReadBufferPool) -> BatchMemory.Source {
        { count in
            // So few bytes are copied into the response.
            guard count >= ResponseEncoder.sliceSizeMin else { return BatchMemory.heap(count) }
            let memory = SocketMemory(count: count, from: pool)
            return BatchMemory(memory.start, keptBy: memory)
        }
    }
}
