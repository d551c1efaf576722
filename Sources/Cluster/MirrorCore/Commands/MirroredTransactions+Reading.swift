// SPDX-License-Identifier: Apache-2.0

internal import ClusterCore
internal import Completions
internal import HostCore
internal import Records
internal import Replication

extension MirroredTransactions {
    /// Asks all servers for the open transactions in the mirrored partitions that they lead.
    static func read(in context: MirrorContext, then completion: @escaping Completion<Self>) {
        gather(context.servers) { server, done in
            context.call(server, MirrorTransactionsCall(), then: done)
        } then: { results in
            var found = Self()
            found.isIncomplete = results.contains { $0.value?.hasMore ?? true }
            let topics = Dictionary(context.state.topics.map { ($0.id, $0) }) { first, _ in first }
            for entry in results.compactMap(\.value).flatMap(\.entries) {
                guard let topic = topics[entry.group.topic], let mirror = topic.mirror?.source
                else { continue }
                found.entries.append(
                    Entry(
                        mirror: mirror, producer: (entry.producer.id, entry.producer.epoch),
                        topic: topic.name,
                        partition: Int32(clamping: entry.group.partition)))
            }
            found.entries.sort {
                ($0.mirror, $0.producer.id, $0.producer.epoch, $0.topic, $0.partition)
                    < ($1.mirror, $1.producer.id, $1.producer.epoch, $1.topic, $1.partition)
            }
            completion(.success(found))
        }
    }
}
