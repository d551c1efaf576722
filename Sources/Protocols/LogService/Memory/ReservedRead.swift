// SPDX-License-Identifier: Apache-2.0

internal import BrokerRuntime
internal import CommitLog
internal import Faults
internal import GRPCCore
internal import Records

/// Batches that were read within the budget of responses, and the messages that carry them.
struct ReservedRead<Message: Sendable>: Sendable {
    let fetched: FetchedBatches
    let content: ReadMessages<Message>
    private let claim: Reservation.Claim
    private let flow: ResponseFlow

    typealias Conversion =
        @Sendable (FetchedBatches, DecodingLimits) throws -> ReadMessages<Message>

    /// Reads and converts batches, after waiting for the stream and for memory if necessary.
    ///
    /// - Parameter convert: Gets the memory that it may take. It is called again if it needs more, or if
    ///   its result had to wait.
    init(
        _ partition: Partition, from offset: Offset, bytesMax: Int,
        isolation: Isolation = .committed, for flow: ResponseFlow,
        convert: @escaping Conversion
    ) async throws {
        try await flow.waitForRoom()
        let size = min(bytesMax, flow.responseSize)
        let storedMax = flow.storedMax
        var limits = DecodingLimits(
            memory: 4 * max(size, ResponsePace.sizeMin),
            batchSize: max(DecompressionQueue.inlineSizeMax, flow.budget.limit / 16))
        var shortage = 0
        while true {
            let memory =
                shortage == 0
                ? Reservation(in: flow.budget)
                : try await Reservation.wait(for: shortage, in: flow.budget)
            let fetched = try await partition.read(
                from: offset, bytesMax: min(size, storedMax), isolation: isolation,
                into: memory.claiming(BatchMemory.heap))
            // The records exist three times for a moment: as batches, as messages and encoded.
            shortage = 3 * memory.takeShortage()
            guard shortage == 0 else { continue }
            let content = try await Self.messages(
                for: fetched, within: limits, in: partition.decompression, convert)
            if content.needsLargerBatchSize {
                // The decompressed size of a batch is unknown, so reserve more in steps.
                limits.batchSize *= 4
                shortage = 3 * limits.batchSize
                continue
            }
            if let claim = memory.claim(content.memorySize) {
                self.fetched = fetched
                self.content = content
                self.claim = claim
                self.flow = flow
                flow.storedMax = max(1024, content.rest?.storedSize ?? 2 * storedMax)
                return
            }
            shortage = memory.takeShortage()
        }
    }

    /// Converts batches on the caller's thread, or in turn if the first one is large.
    private static func messages(
        for fetched: FetchedBatches, within limits: DecodingLimits, in queue: DecompressionQueue,
        _ convert: @escaping Conversion
    ) async throws -> ReadMessages<Message> {
        let inline = DecodingLimits(
            memory: limits.memory, batchSize: DecompressionQueue.inlineSizeMax)
        let content = try convert(fetched, inline)
        guard content.needsLargerBatchSize, limits.batchSize > inline.batchSize else {
            return content
        }
        return try await queue.run { Result { try convert(fetched, limits) } }.get()
    }

    /// The offset at which the next read continues.
    var nextOffset: Offset { content.rest?.offset ?? fetched.nextOffset }

    /// Counts the records in the traffic of their partition, and returns their stored bytes.
    func count(in partition: Partition, from offset: Offset) -> Int {
        guard let rest = content.rest else {
            partition.countRead(fetched, from: offset)
            return fetched.byteCount
        }
        partition.countRead(records: content.recordCount, bytes: rest.storedSize)
        return rest.storedSize
    }

    /// Writes the messages, whose bytes then count until they are sent.
    func write(to writer: RPCWriter<Message>) async throws {
        guard !content.messages.isEmpty else { return }
        try await writer.write(contentsOf: content.messages)
        claim.shrink(to: content.size)
        flow.keep(claim, messageCount: content.messages.count, size: content.size)
    }
}
