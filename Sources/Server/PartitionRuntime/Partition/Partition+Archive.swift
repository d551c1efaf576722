// SPDX-License-Identifier: Apache-2.0

internal import ArchiveCore
internal import ClusterCore
package import CommitLog
package import Faults
internal import HostCore
package import Records
internal import Synchronization
internal import Threading

// Reads of the records that are only in the bucket, on threads that no local read needs.
extension Partition {
    /// Whether a read from an offset needs the bucket.
    package func isArchived(_ offset: Offset) -> Bool {
        published.withLock { offset < $0.localStart && $0.bounds?.contains(offset) == true }
    }

    /// Returns archived batches if they are in memory; otherwise has them read, and tells a queue then.
    ///
    /// Never blocks.
    package func takeArchived(
        from offset: Offset, bytesMax: Int, isolation: Isolation,
        into memory: @escaping BatchMemory.Source,
        orTell queue: ChangeQueue, slot: Int
    ) throws(Fault) -> FetchedBatches? {
        try takeArchived(from: offset, bytesMax: bytesMax, isolation: isolation, into: memory) {
            queue.add(slot, isUrgent: true)?()
        }
    }

    /// Like ``takeArchived(from:bytesMax:isolation:into:orTell:slot:)``, with a callback on any thread.
    package func takeArchived(
        from offset: Offset, bytesMax: Int, isolation: Isolation,
        into memory: @escaping BatchMemory.Source,
        orCall wake: @escaping @Sendable () -> Void
    ) throws(Fault) -> FetchedBatches? {
        let snapshot = try snapshot()
        guard let remote = disk.remote else {
            return try readArchive(snapshot, from: offset, bytesMax: 1)
        }
        let size = min(bytesMax, RemoteFetches.bytesMax)
        let key = RemoteFetches.Key(group: group, offset: offset)
        // Blocks that were loaded ahead need no thread. But a read that has begun must be taken, since
        // its result keeps its room until then. After an error, a thread repeats the read.
        var next = offset
        if !remote.fetches.contains(key),
            let found = try? UnifiedLog(snapshot, of: LogID(group), from: remote.cache.loaded)
                .readEvicted(from: &next, bytesMax: size, into: memory)
        {
            noteArchiveRead(from: offset)
            return found.limited(from: offset, bytesMax: size, to: snapshot.limited(to: isolation))
        }
        // A read takes some more memory than it returns.
        let result = remote.fetches.take(key, size: size + (16 << 10), waking: wake) {
            Result { () throws(Fault) in
                try self.readArchive(self.snapshot(), from: offset, bytesMax: size)
            }
        }
        return try result?.get().copied(
            from: offset, bytesMax: bytesMax, of: snapshot.limited(to: isolation), into: memory)
    }

    /// Reads archived batches; the task is suspended meanwhile.
    func readArchived(
        _ snapshot: LogSnapshot, from offset: Offset, bytesMax: Int,
        into memory: @escaping BatchMemory.Source
    ) async throws(Fault) -> FetchedBatches {
        try await (disk.remote?.readers ?? disk.readers).run { () throws(Fault) in
            try self.readArchive(
                snapshot, from: offset, bytesMax: min(bytesMax, RemoteFetches.bytesMax)
            )
            .copied(from: offset, bytesMax: bytesMax, of: snapshot, into: memory)
        }
    }

    private func readArchive(_ snapshot: LogSnapshot, from offset: Offset, bytesMax: Int)
        throws(Fault) -> FetchedBatches
    {
        do throws(UnifiedLogError) {
            let found = try UnifiedLog(snapshot, of: LogID(group), from: disk.remote?.cache)
                .read(from: offset, bytesMax: bytesMax)
            noteArchiveRead(from: offset)
            return found
        } catch {
            throw readFault(for: error)
        }
    }

    /// Withdraws the reports of earlier failures, after a read has succeeded.
    private func noteArchiveRead(from offset: Offset) {
        disk.remote?.noteRead(failure: nil)
        published.withLock { published in
            guard published.remoteDamage?.offsets.contains(offset.rawValue) == true else { return }
            published.remoteDamage = nil
        }
    }

    /// Runs a query on a reader thread, and again on one of the bucket's if it needs that.
    func query<Value: Sendable>(
        _ snapshot: LogSnapshot,
        _ body: @escaping @Sendable (UnifiedLog) throws(UnifiedLogError) -> Value
    ) async throws(Fault) -> Value {
        let log = LogID(group)
        let local = try await disk.readers.run {
            Result { () throws(UnifiedLogError) in
                try body(UnifiedLog(snapshot, of: log, from: nil))
            }
        }
        guard case .failure(.needsBucket) = local, let remote = disk.remote else {
            return try local.mapError(readFault).get()
        }
        return try await remote.readers.run { () throws(Fault) in
            try Result { () throws(UnifiedLogError) in
                try body(UnifiedLog(snapshot, of: log, from: remote.cache))
            }
            .mapError(self.readFault).get()
        }
    }

    /// The object that a read has lately found missing or damaged, while its records are retained.
    package var remoteDamage: Damage? {
        let now = disk.clock.monotonic()
        return published.withLock {
            now - $0.remoteDamageTime < Self.remoteDamageTime ? $0.retainedRemoteDamage : nil
        }
    }
}

extension Partition.Published {
    var retainedRemoteDamage: Damage? {
        remoteDamage.flatMap { $0.offsets.upperBound > bounds?.lowerBound.rawValue ?? 0 ? $0 : nil }
    }
}
