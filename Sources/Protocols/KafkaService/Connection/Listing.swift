// SPDX-License-Identifier: Apache-2.0

internal import BrokerRuntime
internal import KafkaProtocol
internal import NIOCore

/// A request whose response grows with the cluster's state, and that can be repeated without harm.
///
/// The size of the response is unknown until it is complete. So a large one that finds no memory is
/// dropped, and the request runs again once it has been granted that much.
///
/// Owned by the connection's event loop.
final class Listing {
    /// The request, without its length.
    let frame: ByteBuffer
    /// The memory of the response, once it is granted.
    var reservation: Reservation?
    private let budget: MemoryBudget
    private var ticket: MemoryBudget.Ticket?

    /// Creates a listing; `nil` for other requests.
    init?(_ frame: ByteBuffer, in memory: @autoclosure () -> MemoryBudget) {
        let key = frame.getInteger(at: frame.readerIndex, as: Int16.self)
        switch key.flatMap(ApiKey.init(rawValue:)) {
        case .metadata, .offsetFetch, .listGroups, .describeGroups, .consumerGroupDescribe,
            .shareGroupDescribe, .describeShareGroupOffsets, .describeAcls, .describeConfigs,
            .listConfigResources, .describeLogDirs, .describeTopicPartitions, .describeProducers,
            .listTransactions, .describeTransactions, .listPartitionReassignments,
            .describeClientQuotas, .describeUserScramCredentials:
            self.frame = frame
            budget = memory()
        default: return nil
        }
    }

    deinit { if let ticket { budget.cancel(ticket) } }

    /// Whether a response may be sent; if not, `retry` is called with its memory, on any thread.
    func admits(_ answer: AnswerBytes, orCall retry: @escaping @Sendable (Reservation) -> Void)
        -> Bool
    {
        guard reservation == nil, case .buffers(let buffers) = answer else { return true }
        let size = buffers.reduce(0) { $0 + $1.readableBytes }
        guard size > KafkaConnection.bytesFree else { return true }
        ticket = budget.take(size) { [budget] in retry(Reservation(in: budget, credit: size)) }
        guard ticket == nil else { return false }
        reservation = Reservation(in: budget, credit: size)
        return true
    }
}
