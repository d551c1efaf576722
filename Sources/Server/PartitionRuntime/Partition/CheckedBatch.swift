// SPDX-License-Identifier: Apache-2.0

internal import ClusterCore
internal import CommitLog
package import Faults
package import HostCore
package import Records
internal import Synchronization
internal import Threading

/// A batch that a partition has validated, or the reason why it refuses the batch.
package struct CheckedBatch: Sendable {
    /// The batch as it is to be stored; or only its header, if the topic rejects a batch that may be a retry.
    let verdict: Result<(BatchBuffer, Inbox.Rejection?), Fault>
    /// The size with which the batch arrived, in bytes.
    let receivedSize: Int
    let part: TransactionPart?

    fileprivate init(
        _ batch: BatchBuffer, as part: TransactionPart?, _ outcome: Result<BatchBuffer, Fault>
    ) {
        receivedSize = batch.count
        self.part = part
        if case .failure(let fault) = outcome, fault.dependsOnSettings,
            let header = batch.headerOfRetry(isTransactional: part != nil)
        {
            verdict = .success((header, Inbox.Rejection(fault)))
        } else {
            verdict = outcome.map { ($0, nil) }
        }
    }
}

// The validation of batches: small ones on the caller's thread, large ones in the `DecompressionQueue`.
extension Partition {
    /// The server's queue for work that opens large batches.
    package var decompression: DecompressionQueue { disk.decompression }

    /// Validates a batch on the calling thread; `nil` if it may decompress to too much for that.
    package func checkInline(_ batch: BatchBuffer, as part: TransactionPart?) -> CheckedBatch? {
        do throws(BatchError) {
            let outcome = try accept(batch, as: part, sizeMax: DecompressionQueue.inlineSizeMax)
            return CheckedBatch(batch, as: part, outcome)
        } catch {
            if case .decompression = error { return nil }
            return CheckedBatch(batch, as: part, .failure(Fault(error)))
        }
    }

    /// Validates a batch of any size in its turn, and calls back on any thread.
    ///
    /// - Parameter isWanted: Asked when it is the batch's turn; if not, the batch is refused unopened.
    package func checkInTurn(
        _ batch: BatchBuffer, as part: TransactionPart?,
        if isWanted: @escaping @Sendable () -> Bool,
        then complete: @escaping @Sendable (CheckedBatch) -> Void
    ) {
        let job: @Sendable () -> CheckedBatch = { self.checkLarge(batch, as: part) }
        disk.decompression.submit(job, if: isWanted) { result in
            switch result {
            case .success(let checked): complete(checked)
            case .failure(let fault): complete(CheckedBatch(batch, as: part, .failure(fault)))
            }
        }
    }

    /// Validates a batch of any size, and waits until the queues of the server have room.
    ///
    /// - Throws: If the wait ends early. The fault of an invalid batch comes from its append.
    package func admit(_ batch: BatchBuffer) async throws(Fault) -> CheckedBatch {
        try await disk.queues.waitForRoom()
        if let checked = checkInline(batch, as: nil) { return checked }
        return try await disk.decompression.run { self.checkLarge(batch, as: nil) }
    }

    /// Validates a batch of any size, and blocks while a large one waits for its turn.
    func checkBlocking(_ batch: BatchBuffer, as part: TransactionPart?) -> CheckedBatch {
        if let checked = checkInline(batch, as: part) { return checked }
        do throws(Fault) {
            return try disk.decompression.pool.wait { self.checkLarge(batch, as: part) }
        } catch {
            return CheckedBatch(batch, as: part, .failure(error))
        }
    }

    private func checkLarge(_ batch: BatchBuffer, as part: TransactionPart?) -> CheckedBatch {
        do throws(BatchError) {
            let outcome = try accept(batch, as: part, sizeMax: disk.decompression.producedSizeMax)
            return CheckedBatch(batch, as: part, outcome)
        } catch {
            return CheckedBatch(batch, as: part, .failure(Fault(error)))
        }
    }

    /// The batch as it is to be stored, or the fault for a valid one that the topic refuses.
    ///
    /// - Parameter sizeMax: Lowers the limit of the decompressed size.
    private func accept(
        _ batch: BatchBuffer, as part: TransactionPart?, sizeMax: Int
    ) throws(BatchError) -> Result<BatchBuffer, Fault> {
        if case .marker = part { return .success(batch) }
        let limits = limits.withLock { $0 }
        if let phase = limits.mirrorPhase, let fault = refusal(in: phase) { return .failure(fault) }
        let rules = limits.rules(at: disk.clock.time)
        // Batches that the server built are well-formed.
        if batch.isBuilt, batch.count <= limits.batchSizeMax, !limits.packsRecords,
            rules.isEmpty, part == nil
        {
            return .success(batch)
        }
        return try BatchContent.accept(
            batch, sizeMax: limits.batchSizeMax, packedBy: limits.codec, rules: rules,
            isTransactional: part != nil, inflatedSizeMax: sizeMax
        ).mapError { Fault($0.all) }
    }
}
