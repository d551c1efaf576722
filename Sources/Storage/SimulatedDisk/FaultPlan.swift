// SPDX-License-Identifier: Apache-2.0

/// The faults and the capacity of a simulated disk.
///
/// Setting a plan resets its call counters. All random decisions use the file system's seed.
public struct FaultPlan: Sendable, Equatable {
    /// The condition under which a kind of call fails.
    public enum Trigger: Sendable, Equatable {
        case never
        case always
        /// Each call fails with a probability of 1 in n.
        case oneIn(Int)
        /// Only the n-th call from now on fails, counted from 1.
        case onCall(Int)
    }

    /// Reads fail with EIO.
    public var read = Trigger.never
    /// Writes and truncations fail with EIO; part of a write may be in the file.
    public var write = Trigger.never
    /// File syncs fail, with EIO unless ``syncLacksRoom`` is set.
    public var sync = Trigger.never
    /// Whether failed syncs return ENOSPC, as on file systems that allocate late (NFS, thin
    /// volumes).
    public var syncLacksRoom = false
    /// Whether a failed sync marks the written pages as clean, as Linux does: they stay readable
    /// and syncs of the file opened anew succeed, but a power failure loses them.
    public var failedSyncDropsWrites = true
    /// Whether an open file repeats the error of a failed sync, as ``File/sync()`` requires.
    ///
    /// Turn it off to show that a caller stops at the first error by itself.
    package var failedSyncRepeats = true
    /// Whether sectors added since the last successful sync are lost permanently after a failed
    /// one.
    ///
    /// ext4 keeps such extents marked as unwritten: even if they are written and synced again in
    /// place, they read as zeros after a power failure. A copy in another file is not affected.
    public var failedSyncPoisonsRange = true
    /// Creations, removals, renames and directory syncs fail with EIO and have no effect.
    public var names = Trigger.never
    /// Cached reads miss: ``File/readIfCached(into:at:)`` returns `nil`.
    public var cacheMiss = Trigger.never
    /// Whether ``File/bytesOnDisk(at:count:)`` works, as on ext4 and XFS.
    public var readsDirectly = true
    /// Opening a file fails with EMFILE and has no effect.
    public var open = Trigger.never
    /// Writes fail with ENOSPC despite free space, as without free inodes or with a quota.
    public var room = Trigger.never
    /// Faults apply only to paths that contain this text.
    public var pathPart = ""
    /// The capacity in bytes; writes beyond it fail with ENOSPC after a partial write.
    public var capacity: UInt64 = 1 << 44

    /// The reported maximum number of files with unsynced writes; not enforced.
    public var writtenFilesMax = Int.max

    /// A disk without faults.
    public init() {}
}

/// The kinds of calls that can fail.
enum FaultKind: Int, Sendable, CaseIterable {
    case read, write, sync, names, cacheMiss, open, room
}

extension FaultPlan {
    func trigger(for kind: FaultKind) -> Trigger {
        switch kind {
        case .read: read
        case .write: write
        case .sync: sync
        case .names: names
        case .cacheMiss: cacheMiss
        case .open: open
        case .room: room
        }
    }
}
