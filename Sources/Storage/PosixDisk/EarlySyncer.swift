// SPDX-License-Identifier: Apache-2.0

internal import Disk
internal import Synchronization
internal import Threading

/// Limits the files with unsynced writes, by syncing some before their owners do.
///
/// ```
/// written files   0 ────────── 1/2 ────────── 3/4 ────────── limit
///                        threads stop    threads start    writers sync too
/// ```
///
/// An early sync changes nothing that an owner can observe: the kernel may write pages back at any time,
/// and a failure is kept for the owner's next sync.
final class EarlySyncer: Sendable {
    /// The number of jobs that were submitted and have not ended.
    private final class JobCount: Sendable {
        let value = Mutex(0)
    }

    /// Parallel syncs share the commits of the file system's journal.
    private static let threadCount = 8
    /// The most files that one write waits for, since other threads may keep writing them.
    private static let waitsMax = 4

    private let budget: DescriptorBudget
    private let writtenMax: Int
    /// Started at its first use, which most servers never reach.
    private let pool = Mutex<JobPool?>(nil)
    private let jobs = JobCount()

    init(_ budget: DescriptorBudget, writtenMax: Int) {
        self.budget = budget
        self.writtenMax = writtenMax
    }

    deinit {
        // The jobs do not refer to this object, so none of them runs this.
        pool.withLock { $0 }?.close()
    }

    /// Makes room for one more written file; blocks on the disk only at the limit.
    func makeRoom() {
        guard budget.writtenCount >= writtenMax - writtenMax / 4 else { return }
        addJob()
        for _ in 0..<Self.waitsMax {
            guard budget.writtenCount >= writtenMax, Self.syncOne(of: budget) else { return }
        }
    }

    /// Has one more thread sync files, unless all do.
    private func addJob() {
        let isAdded = jobs.value.withLock { count in
            guard count < Self.threadCount else { return false }
            count += 1
            return true
        }
        guard isAdded else { return }
        let threads = pool.withLock { pool in
            let threads = pool ?? JobPool(threadCount: Self.threadCount)
            pool = threads
            return threads
        }
        threads.submit { [budget, jobs, target = writtenMax / 2] in
            while budget.writtenCount > target, EarlySyncer.syncOne(of: budget) {}
            jobs.value.withLock { $0 -= 1 }
        }
    }

    /// Syncs a file that was not used lately; returns `false` if there is none.
    private static func syncOne(of budget: DescriptorBudget) -> Bool {
        guard let (descriptor, number) = budget.beginEarlySync() else { return false }
        descriptor.syncing.withLock { _ in
            // The descriptor keeps a failure, and the owner's next sync throws it.
            let isSynced = (try? descriptor.sync(number)) != nil
            descriptor.state.withLock { $0.earlySync = isSynced ? .done : .notBegun }
        }
        descriptor.leave()
        budget.place(descriptor)
        return true
    }
}
