// SPDX-License-Identifier: Apache-2.0

internal import Bytes
internal import Completions
internal import HostCore
internal import Records
internal import Replication

/// Asks a server for the source's open transactions in the mirrored partitions that it leads.
///
/// The request is empty.
struct MirrorTransactionsCall: PeerCall, EmptyPayload {
    /// A transaction in one partition: the topic id, the partition (u32), and the producer's id
    /// (i64) and epoch (i16).
    struct Entry: ByteCodable, Equatable {
        var group: RaftGroupID
        var producer: ProducerIdentity
    }

    /// A list of entries, and u8 1 if the server has more.
    struct Response: ByteCodable {
        var entries: [Entry]
        var hasMore: Bool
    }

    static let kind = PeerCallKind.mirrorTransactions
    static let timeout = Duration.seconds(2)
    /// The most entries of a response.
    private static let entriesMax = 10_000

    static func answer(
        for groups: [RaftGroupID], in context: MirrorContext,
        then completion: @escaping Completion<Response>
    ) {
        let steps = groups.map { group in
            var step = MirrorStep(group)
            step.listsOpenProducers = true
            return step
        }
        Steps { next in context.host.performOnLogs(steps, then: next) }
            .map { (positions: [MirrorPosition]) -> Response in
                let entries = positions.flatMap { position in
                    position.openProducers.map { Entry(group: position.group, producer: $0) }
                }
                return Response(
                    entries: Array(entries.prefix(entriesMax)), hasMore: entries.count > entriesMax)
            }
            .run(then: completion)
    }
}

extension MirrorTransactionsCall.Entry {
    init(_ reader: inout ByteReader) throws(ByteReader.Malformed) {
        group = try reader.read()
        producer = try reader.read()
    }

    func append(to bytes: inout [UInt8]) {
        bytes.write(group)
        bytes.write(producer)
    }
}

extension MirrorTransactionsCall.Response {
    init(_ reader: inout ByteReader) throws(ByteReader.Malformed) {
        entries = try reader.read()
        hasMore = try reader.read()
    }

    func append(to bytes: inout [UInt8]) {
        bytes.write(entries)
        bytes.write(hasMore)
    }
}
