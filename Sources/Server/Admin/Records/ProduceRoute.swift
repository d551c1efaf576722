// SPDX-License-Identifier: Apache-2.0

internal import AccessCore
internal import BrokerRuntime
internal import Bytes
internal import ClusterCore
internal import Faults
internal import GRPCCore
internal import HTTPTypes
internal import Hummingbird
internal import LogAPI
internal import NIOCore
internal import Records
internal import Registry

/// `POST topics/{topic}/records`: appends text, JSON or base64, to the partitions of the keys.
struct ProduceRoute: Sendable {
    /// The most batches of a request that wait for their syncs at the same time.
    private static let appendsMax = 16

    let services: ServiceCalls
    let broker: GuardedBroker

    /// The records of one partition, and their positions in the request.
    private struct Batch {
        var request = Cordwood_V1_ProduceRequest()
        var indexes: [Int] = []
    }

    /// Checks all records, appends them, and returns the partition and offset of each.
    ///
    /// Partitions fail independently. An error also has `records` if some were stored, with null for
    /// the others.
    func answer(_ request: Request, _ context: AdminContext) async throws -> Response {
        let query = try Query(request, allowed: ["encoding"])
        let encoding = try ContentEncoding(parameter: query.text("encoding") ?? "text")
        var request = request
        let body = try await request.collectBody(upTo: AdminContext.bodyBytesMax)
        let records = try PostedRecord.parse(Array(buffer: body), as: encoding)
        let scope = broker.scope(of: context.caller, request: "Produce")
        let batches = try Self.batches(
            of: records, for: Self.topic(context.parameter("topic"), scope))
        for batch in batches { try RouteChecks.auditProduce(batch.request, in: scope) }
        var places = [JSON](repeating: .null, count: records.count)
        let failure = await append(batches, for: context.caller, &places)
        let note = await Self.schemaNote(for: records, in: context.parameter("topic"), scope)
        let stored = JSON.members(["records": .array(places), "note": note.map(JSON.string)]).text
        guard let failure else { return .json(Array(stored.utf8)) }
        guard let error = failure as? RPCError, places.contains(where: { $0 != .null }) else {
            throw failure
        }
        return .json(
            Array("\(ErrorResponse.text(of: error).dropLast()),\(stored.dropFirst())".utf8),
            status: ErrorResponse.make(of: failure).status)
    }

    private static func topic(_ name: String, _ scope: RequestScope) throws -> TopicDescription {
        do throws(Fault) {
            return try scope.topic(name, for: .write)
        } catch {
            guard error.code == .topicNotFound else { throw error }
            throw HTTPFault(.notFound, error)
        }
    }

    /// The warning about keys or values without a schema id in a topic that has a subject for them.
    private static func schemaNote(
        for records: [PostedRecord], in topic: String, _ scope: RequestScope
    ) async -> String? {
        for side in SchemaTag.Side.allCases {
            let subject = "\(topic)-\(side.rawValue)"
            // The note must not fail a request whose records are stored.
            let versions = try? await scope.schemas.read(.any) {
                $0.state.subject(subject).versions
            }
            guard versions?.contains(where: { !$0.isDeleted }) == true else { continue }
            let hasRawData = records.lazy.map(\.record).contains {
                (side == .key ? $0.key : $0.value) != nil && FramedData(side, of: $0) == nil
            }
            guard hasRawData else { continue }
            return "\(topic) has the schema \(subject), but these \(side.rawValue)s were stored as "
                + "they are, which its deserializers cannot read"
        }
        return nil
    }

    /// Divides records among partitions; those without a key stay together, as in Kafka's clients.
    private static func batches(
        of records: [PostedRecord], for topic: TopicDescription
    ) throws(HTTPFault) -> [Batch] {
        let count = topic.partitionCount
        let keyless = Int.random(in: 0..<count)
        var batches: [Int: Batch] = [:]
        for (index, posted) in records.enumerated() {
            let ofKey = posted.record.key.map { Partitioner.partition(forKey: $0, count: count) }
            let partition = posted.partition ?? ofKey ?? keyless
            guard partition < count else {
                let message = "\(topic.name) has partitions 0 to \(count - 1), not \(partition)"
                throw HTTPFault(.notFound, Fault(.partitionNotFound, message))
            }
            batches[partition, default: Batch()].request.records.append(.init(posted.record))
            batches[partition]?.indexes.append(index)
        }
        return batches.sorted { $0.key < $1.key }.map { partition, batch in
            var batch = batch
            batch.request.partition.topic = topic.name
            batch.request.partition.partition = Int32(partition)
            return batch
        }
    }

    /// Appends batches until one fails, and returns its error once all that were begun have ended.
    private func append(
        _ batches: [Batch], for caller: Caller, _ places: inout [JSON]
    ) async -> (any Error)? {
        await withThrowingTaskGroup(of: (batch: Batch, base: Int64).self) { group in
            var waiting = batches[...]
            var failure: (any Error)?
            func beginNext(
                in group: inout ThrowingTaskGroup<(batch: Batch, base: Int64), any Error>
            ) {
                guard failure == nil, let batch = waiting.popFirst() else { return }
                group.addTask {
                    (batch, try await services.call(batch.request, for: caller).baseOffset)
                }
            }
            for _ in 0..<Self.appendsMax { beginNext(in: &group) }
            while let result = await group.nextResult() {
                switch result {
                case .failure(let error): failure = failure ?? error
                case .success(let (batch, base)):
                    let partition = Int(batch.request.partition.partition)
                    for (delta, index) in batch.indexes.enumerated() {
                        places[index] = .members([
                            "partition": .number(partition),
                            "offset": .number(base &+ Int64(delta)),
                        ])
                    }
                }
                beginNext(in: &group)
            }
            return failure
        }
    }
}
