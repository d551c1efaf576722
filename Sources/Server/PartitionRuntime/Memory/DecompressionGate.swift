// SPDX-License-Identifier: Apache-2.0

internal import Records
internal import Synchronization

/// Lets one thread at a time decompress a large batch, whose size is unknown beforehand.
///
/// Any thread may call.
final class DecompressionGate: Sendable {
    /// The decompressed size up to which threads do not wait for each other, in bytes.
    let sizeFree: Int
    private let turn = Mutex(())

    init(_ settings: MemorySettings) {
        let size = settings.limit == 0 ? .max : max(2 << 20, settings.limit / 128)
        sizeFree = min(size, RecordBatch.openedSizeMax)
    }

    /// Calls `body` with a small limit for the decompressed size, and if that fails, in turn with the
    /// largest one.
    func run<Value: Sendable, Failure>(
        _ body: (_ sizeMax: Int) throws(Failure) -> Value
    ) throws(Failure) -> Value {
        // The second call reports any error that has another cause than the limit.
        if case .success(let value) = Result(catching: { () throws(Failure) in try body(sizeFree) })
        {
            return value
        }
        return try turn.withLock { _ throws(Failure) in try body(RecordBatch.openedSizeMax) }
    }
}
