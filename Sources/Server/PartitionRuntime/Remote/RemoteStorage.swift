// SPDX-License-Identifier: Apache-2.0

internal import ArchiveCore
package import Buckets
internal import HostCore
internal import Synchronization
package import Threading

/// A server's bucket, with the threads and the memory that use it.
///
/// No other thread ever waits for the bucket.
package final class RemoteStorage: Sendable {
    /// The ways to a bucket.
    package struct Access: Sendable {
        /// For uploads, which retry for long.
        package var patient: any Bucket
        /// For reads and for the control plane, whose callers wait.
        package var prompt: any Bucket
        /// Makes all calls fail at once, also those that are under way.
        package var close: @Sendable () -> Void
        /// `remote.cache`, in bytes.
        package var cacheBytes: Int
        /// Returns the counts of the requests so far.
        package var stats: @Sendable () -> BucketStats = { BucketStats() }

        package init(
            patient: any Bucket, prompt: any Bucket, cacheBytes: Int,
            close: @escaping @Sendable () -> Void
        ) {
            (self.patient, self.prompt, self.cacheBytes, self.close) = (
                patient, prompt, cacheBytes, close
            )
        }
    }

    /// The threads that read records, and as many that load blocks ahead of them.
    private static let readerCount = 16
    /// Milliseconds for which a failed read is reported; its retry ends sooner.
    private static let failureTime: Int64 = 30_000

    package let access: Access
    /// The threads for the tasks of the control plane: a round, a sweep, an audit, a restore, a request.
    package let controllers = JobPool(threadCount: 5)
    let uploaders = JobPool.background(threadCount: ReplicaArchiver.uploadsMax)
    let confirmers = JobPool(threadCount: ArchiveCheck.runningMax)
    let readers = JobPool(threadCount: readerCount)
    let cache: ObjectCache
    let fetches: RemoteFetches
    /// Whether the bucket is known to be the cluster's; only then a missing object is lost.
    let isOwn = Atomic(false)
    private let clock: BrokerClock
    private let lastFailure = Mutex<(text: String, time: Int64)?>(nil)

    init(_ access: Access, clock: BrokerClock) {
        (self.access, self.clock) = (access, clock)
        let fetches = RemoteFetches(capacity: access.cacheBytes / 4, on: readers, clock: clock)
        self.fetches = fetches
        cache = ObjectCache(
            access.prompt, capacity: access.cacheBytes - access.cacheBytes / 4,
            loaders: JobPool(threadCount: Self.readerCount), clock: clock,
            isBusy: { fetches.hasQueue })
    }

    /// The bytes of `remote.cache` that are in use.
    package var usedBytes: Int { cache.usedBytes + fetches.usedBytes }

    /// The reason why the last read has failed, if that was recently.
    package var readFailure: String? {
        let now = clock.monotonic()
        guard let last = lastFailure.withLock({ $0 }) else { return nil }
        return now - last.time < Self.failureTime ? last.text : nil
    }

    /// Notes the outcome of a read; `nil` for a success.
    func noteRead(failure: String?) {
        let now = clock.monotonic()
        lastFailure.withLock { $0 = failure.map { ($0, now) } }
    }

    /// Ends the threads, after the access is closed.
    func join() {
        for pool in [controllers, uploaders, confirmers, readers, cache.loaders] { pool.close() }
    }
}
