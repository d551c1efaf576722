// SPDX-License-Identifier: Apache-2.0

internal import BrokerRuntime
internal import CommitLog
internal import Faults
internal import GRPCCore
internal import Records

/// Batches that were read within the budget of responses, and the messages that carry them.
struct ReservedRead<Message: Sendable>: Sendable {
    /// The messages for some batches, and their encoded size in bytes.
    typealias Converted = (messages: [Message], size: Int, recordCount: Int)

    /// The memory of a decoded record beside its bytes.
    private static var recordOverhead: Int { 192 }

    let fetched: FetchedBatches
    let messages: [Message]
    private let size: Int
    private let claim: Reservation.Claim
    private let flow: ResponseFlow

    /// Reads and converts batches, after waiting for the stream and for memory if necessary.
    ///
    /// - Parameter convert: Is called again if its result had to wait for memory.
    init(
        _ partition: Partition, from offset: Offset, bytesMax: Int,
        isolation: Isolation = .committed, for flow: ResponseFlow,
        convert: (FetchedBatches) throws -> Converted
    ) async throws {
        try await flow.waitForRoom()
        let bytesMax = min(bytesMax, flow.responseSize)
        var shortage = 0
        while true {
            let memory =
                shortage == 0
                ? Reservation(in: flow.budget)
                : try await Reservation.wait(for: shortage, in: flow.budget)
            let fetched = try await partition.read(
                from: offset, bytesMax: bytesMax, isolation: isolation,
                into: memory.claiming(BatchMemory.heap))
            // The records exist three times for a moment: as batches, as messages and encoded.
            shortage = 3 * memory.takeShortage()
            guard shortage == 0 else { continue }
            let (messages, size, recordCount) = try convert(fetched)
            if let claim = memory.claim(2 * size + recordCount * Self.recordOverhead) {
                (self.fetched, self.messages, self.size) = (fetched, messages, size)
                (self.claim, self.flow) = (claim, flow)
                return
            }
            shortage = memory.takeShortage()
        }
    }

    /// Writes the messages, whose bytes then count until they are sent.
    func write(to writer: RPCWriter<Message>) async throws {
        guard !messages.isEmpty else { return }
        try await writer.write(contentsOf: messages)
        claim.shrink(to: size)
        flow.keep(claim, messageCount: messages.count, size: size)
    }
}
