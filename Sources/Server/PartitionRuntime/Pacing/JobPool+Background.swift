// SPDX-License-Identifier: Apache-2.0

internal import Threading

#if canImport(Glibc)
    internal import Glibc
#endif

extension JobPool {
    /// Linux's `SCHED_BATCH`: a thread that wakes does not displace a running one.
    private static let batchPolicy: Int32 = 3
    /// The increase of the nice value, which leaves a thread a third of an ordinary one's weight.
    ///
    /// The thread cannot raise its priority again. With less weight, a busy server would starve it,
    /// also while it holds a lock of the allocator.
    private static let niceIncrement: Int32 = 5

    /// Starts a pool whose threads have a lower priority for the CPU and for the disk.
    ///
    /// Linux derives the priority for the disk from the nice value. A thread that a job starts
    /// inherits both priorities.
    static func background(threadCount: Int, onStart: @escaping @Sendable () -> Void = {})
        -> JobPool
    {
        JobPool(threadCount: threadCount) {
            #if canImport(Glibc)
                // Both calls affect only this thread. If a sandbox refuses them, the pauses remain.
                var parameters = sched_param()
                _ = sched_setscheduler(0, batchPolicy, &parameters)
                _ = nice(niceIncrement)
            #endif
            onStart()
        }
    }
}
