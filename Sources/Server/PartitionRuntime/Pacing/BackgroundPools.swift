// SPDX-License-Identifier: Apache-2.0

internal import Threading

/// The threads for background work on the disk; those for uploads are in ``RemoteStorage``.
///
/// These threads pause between their steps, so they run no job that a producer or a consumer waits
/// for.
struct BackgroundPools: Sendable {
    /// The thread for compaction; a server compacts one log at a time.
    let cleaner: JobPool
    /// The threads that remove files and scrub segments.
    let sweepers: JobPool
    /// The threads that read entries for replicas that are being built or are far behind.
    ///
    /// They keep the ordinary priority. A read takes little CPU time, and a follower has one read at a
    /// time, so each late wakeup would slow down its copy.
    let copiers: JobPool

    init(shardCount: Int, watchedIn threads: WatchedThreads) {
        func pool(of count: Int, named name: String) -> JobPool {
            .background(threadCount: count) { threads.addCurrent(as: .pooled(name)) }
        }
        cleaner = pool(of: 1, named: "compaction")
        // Each shard removes two folders at a time, which may take long and must not hold up retention.
        sweepers = pool(of: 2 * shardCount + 1, named: "sweeper")
        copiers = JobPool(threadCount: DiskContext.readerCount) {
            threads.addCurrent(as: .pooled("copier"))
        }
    }

    /// Finishes the jobs that are queued and ends the threads.
    func close() {
        for pool in [cleaner, sweepers, copiers] { pool.close() }
    }
}
