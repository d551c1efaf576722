// SPDX-License-Identifier: Apache-2.0

internal import BrokerRuntime
internal import Faults
internal import HTTPTypes
internal import Hummingbird
internal import LogAPI
internal import Records
internal import SwiftProtobuf
internal import Synchronization

/// The path that sends the record of one dead letter back to its topic, with the rights of the caller.
struct RedriveRoute: Sendable {
    let services: ServiceCalls
    let broker: GuardedBroker

    func answer(_ request: Request, _ context: AdminContext) async throws -> Response {
        let caller = context.caller
        let letter = try await deadLetter(request, context)
        let source = Cordwood_V1_TopicPartition.with {
            $0.topic = letter.topic
            $0.partition = Int32(clamping: letter.partition)
        }
        let retained = try await retainedOffsets(of: source, for: caller)
        let original =
            retained.contains(letter.offset)
            ? try await read(letter.offset.rawValue, of: source, for: caller) : nil
        var produce = Cordwood_V1_ProduceRequest()
        produce.partition = source
        do throws(DeadLetter.Obstacle) {
            produce.records = [.init(try letter.record(original: original, retained: retained))]
        } catch {
            throw HTTPFault(
                .conflict, Fault(.invalidArgument, "the dead letter cannot be sent back: \(error)"))
        }
        let size = produce.records[0].sizeEstimate
        let copies = Reservation(counting: 3 * size, in: broker.memory.responses)
        defer { withExtendedLifetime(copies) {} }
        try RouteChecks.auditProduce(produce, in: broker.scope(of: caller, request: "redrive"))
        return .json(try MessageJSON.text(of: try await services.call(produce, for: caller)))
    }

    private func deadLetter(_ request: Request, _ context: AdminContext) async throws -> DeadLetter
    {
        let query = try Query(request, allowed: ["partition", "offset"])
        guard let partition = try query.number("partition"), let offset = try query.number("offset")
        else { throw Fault(.invalidArgument, "the parameters partition and offset are required") }
        let place = Cordwood_V1_TopicPartition.with {
            $0.topic = context.parameter("topic")
            $0.partition = Int32(clamping: partition)
        }
        guard
            let letter = try await read(offset, of: place, for: context.caller).flatMap(
                DeadLetter.init)
        else {
            throw Fault(
                .invalidArgument, "partition \(partition) has no dead letter at offset \(offset)")
        }
        return letter
    }

    private func retainedOffsets(
        of partition: Cordwood_V1_TopicPartition, for caller: Caller
    ) async throws -> Range<Offset> {
        var position = Cordwood_V1_StartPosition()
        position.partition = partition
        position.earliest = .init()
        var list = Cordwood_V1_ListOffsetsRequest()
        list.positions = [position]
        list.isolation = .uncommitted
        let bounds = try await services.call(list, for: caller).results.first ?? .init()
        return Offset(
            bounds.logStartOffset)..<Offset(max(bounds.logStartOffset, bounds.highWatermark))
    }

    /// Reads the committed record at exactly this offset; `nil` if there is none.
    private func read(
        _ offset: Int64, of partition: Cordwood_V1_TopicPartition, for caller: Caller
    ) async throws -> Record? {
        var position = Cordwood_V1_StartPosition()
        position.partition = partition
        position.offset = offset
        var consume = Cordwood_V1_ConsumeRequest()
        consume.positions = [position]
        consume.messageBytesMax = 1024
        let found = Mutex<Record?>(nil)
        try await services.read(Route.consume, consume, for: caller) {
            (message: Cordwood_V1_ConsumeResponse) in
            if let record = message.records.first, record.offset == offset {
                found.withLock { $0 = Record(record) }
            }
            return message.nextOffset <= offset
        }
        return found.withLock { $0 }
    }
}
