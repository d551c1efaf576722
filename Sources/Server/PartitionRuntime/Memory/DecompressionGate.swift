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
    ///
    /// - Parameter isLimit: Whether the limit may be the cause of an error.
    func run<Value: Sendable, Failure>(
        _ body: (_ sizeMax: Int) throws(Failure) -> Value,
        againAfter isLimit: (Failure) -> Bool = { _ in true }
    ) throws(Failure) -> Value {
        do throws(Failure) {
            return try body(sizeFree)
        } catch {
            guard isLimit(error) else { throw error }
        }
        return try turn.withLock { _ throws(Failure) in try body(RecordBatch.openedSizeMax) }
    }
}
