// SPDX-License-Identifier: Apache-2.0

internal import ArchiveCore
package import Buckets
internal import HostCore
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
        package var figures: @Sendable () -> BucketFigures = { BucketFigures() }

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

    package let access: Access
    /// The threads for the tasks of the control plane: a round, a sweep, a restore and a request.
    package let controllers = JobPool(threadCount: 4)
    let uploaders = JobPool(threadCount: ReplicaArchiver.uploadsMax)
    let readers = JobPool(threadCount: readerCount)
    let cache: ObjectCache
    let fetches: RemoteFetches

    init(_ access: Access, clock: BrokerClock) {
        self.access = access
        let fetches = RemoteFetches(capacity: access.cacheBytes / 4, on: readers, clock: clock)
        self.fetches = fetches
        cache = ObjectCache(
            access.prompt, capacity: access.cacheBytes - access.cacheBytes / 4,
            loaders: JobPool(threadCount: Self.readerCount), clock: clock,
            isBusy: { fetches.hasQueue })
    }

    /// The bytes of `remote.cache` that are in use.
    package var usedBytes: Int { cache.usedBytes + fetches.usedBytes }

    /// Ends the threads, after the access is closed.
    func join() {
        for pool in [controllers, uploaders, readers, cache.loaders] { pool.close() }
    }
}
