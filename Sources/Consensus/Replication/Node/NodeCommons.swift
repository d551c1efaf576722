// SPDX-License-Identifier: Apache-2.0

package import CommitLog
package import Disk
package import Sharing

/// The state that the nodes of a server's log shards have in common; any thread may call.
///
/// To other servers the nodes are one: nothing that is stored or sent names a shard.
package final class NodeCommons: Sendable {
    package let shardCount: Int
    package let journal: SharedJournal
    /// `nil` without a write-ahead log.
    package let wal: WALWriter?
    package let producers: Shared<ProducerTally>
    let copies: Shared<TokenBucket>
    let cleaningTurns: Shared<CleaningTurns>
    /// The time of each shard's next turn, in milliseconds of the monotonic clock.
    private let dueTimes: Shared<[Int64]>

    package init(
        shardCount: Int, journal: SharedJournal, wal: WALWriter?, copyBytesPerSecond: Int?,
        producers: ProducerTally = ProducerTally(), locks: LockMaker
    ) {
        self.shardCount = shardCount
        self.journal = journal
        self.wal = wal
        self.producers = Shared(producers, locks)
        copies = Shared(TokenBucket(bytesPerSecond: copyBytesPerSecond), locks)
        cleaningTurns = Shared(CleaningTurns(), locks)
        dueTimes = Shared(Array(repeating: .max, count: shardCount), locks)
    }

    /// Notes the time at which a shard has its next turn at the latest.
    func expectTurn(of shard: Int, at time: Int64) { dueTimes.with { $0[shard] = time } }

    /// Whether the turn of another shard was due before a time.
    func isOverdue(besides shard: Int, since time: Int64) -> Bool {
        dueTimes.with { times in times.indices.contains { $0 != shard && times[$0] < time } }
    }

    /// Removes the write-ahead log after all nodes have synced everything and stopped; blocks.
    ///
    /// Records that could be neither flushed nor parked stay for the next start.
    package func closeWAL(in folder: WALFolder) throws(FileError) {
        guard wal?.hasRecords != true else { return }
        try journal.with { journal throws(FileError) in
            if journal.failure == nil { try journal.retire(folder) }
        }
    }
}
