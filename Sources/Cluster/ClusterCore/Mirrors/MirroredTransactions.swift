// SPDX-License-Identifier: Apache-2.0

/// The transactions of sources that are open in mirrored topics.
///
/// They have no transactional id and no coordinator here; only their source can end them.
package struct MirroredTransactions: Sendable {
    /// One partition of a transaction.
    package struct Entry: Sendable {
        package var mirror: String
        package var producer: (id: Int64, epoch: Int16)
        package var topic: String
        package var partition: Int32

        package init(
            mirror: String, producer: (id: Int64, epoch: Int16), topic: String, partition: Int32
        ) {
            self.mirror = mirror
            self.producer = producer
            self.topic = topic
            self.partition = partition
        }
    }

    /// The entries, sorted by mirror, producer, topic and partition.
    package var entries: [Entry] = []
    /// Whether some are missing, because a server has too many or has not answered.
    package var isIncomplete = false

    package init() {}
}
