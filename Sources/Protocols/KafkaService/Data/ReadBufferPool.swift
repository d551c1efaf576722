// SPDX-License-Identifier: Apache-2.0

internal import BrokerRuntime
internal import Meters
internal import NIOCore
internal import Synchronization

/// Keeps the buffers of large reads for the next ones.
///
/// The allocator returns such memory to the system, which then clears and maps each page again. A buffer
/// serves only reads of exactly its size, so their claims cover it; most reads of a consumer that catches
/// up have one size. Idle buffers count in the budget of responses, and take at most a sixteenth of it.
///
/// Any thread may call.
final class ReadBufferPool: Sendable {
    /// The allocator reuses smaller buffers itself.
    static let sizeMin = 128 << 10

    private struct Idle {
        var buffer: ByteBuffer
        var size: Int
        var since: Moment
    }

    private struct State {
        /// The oldest first.
        var idle: [Idle] = []
        var byteCount = 0

        mutating func remove(at index: Int) -> Idle {
            byteCount -= idle[index].size
            return idle.remove(at: index)
        }
    }

    private let budget: MemoryBudget
    private let bytesMax: Int
    private let state = Mutex(State())

    init(in budget: MemoryBudget) {
        self.budget = budget
        bytesMax = min(32 << 20, budget.limit / 16)
    }

    deinit { budget.giveBack(state.withLock { $0.byteCount }) }

    /// Returns a buffer with room for some bytes, which the caller has claimed.
    func take(_ size: Int) -> ByteBuffer {
        guard size >= Self.sizeMin,
            let idle = state.withLock({ state in
                state.idle.lastIndex { $0.size == size }.map { state.remove(at: $0) }
            })
        else { return ByteBufferAllocator().buffer(capacity: size) }
        budget.giveBack(size)
        return idle.buffer
    }

    /// Keeps a buffer that was taken with a size, unless memory is short.
    func giveBack(_ buffer: ByteBuffer, size: Int) {
        guard size >= Self.sizeMin, size <= bytesMax, size < budget.room else { return }
        budget.take(size)
        state.withLock { state in
            state.idle.append(Idle(buffer: buffer, size: size, since: .now))
            state.byteCount += size
        }
        freeOldest { $0.byteCount > bytesMax }
    }

    /// Frees the buffers that have been idle for some nanoseconds.
    func trim(idleFor limit: Int64 = 1_000_000_000) {
        let now = Moment.now
        freeOldest { state in state.idle.first.map { now - $0.since >= limit } ?? false }
    }

    private func freeOldest(while isDue: (State) -> Bool) {
        // One at a time, so that they are freed outside of the lock.
        while let oldest = state.withLock({ isDue($0) ? $0.remove(at: 0) : nil }) {
            budget.giveBack(oldest.size)
        }
    }
}
