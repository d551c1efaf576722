// SPDX-License-Identifier: Apache-2.0

internal import CSystemCalls
internal import Disk
internal import Glibc
internal import Synchronization

/// An open file's descriptor, which the budget may close and reopen.
///
/// An idle descriptor can be closed, with three exceptions: after a write and before the file's own next
/// sync, since a new descriptor could miss the error of a failed writeback; when its file has lost
/// its name; and when it is reserved. The mutex guards the state; `list` changes only under the budget's lock, which is
/// taken first.
final class Descriptor: Sendable {
    /// The descriptor's position in the budget's tables.
    enum List: Sendable, Equatable {
        case nowhere
        /// In the ring of closable descriptors, in this slot.
        case closable(Int)
        /// In the ring of descriptors with unsynced writes, in this slot.
        case written(Int)
        case pinned
        /// The file object is gone, so the descriptor enters no table again.
        case discarded
    }

    /// The progress of a sync that the file's owner has not asked for.
    enum EarlySync: Sendable {
        case notBegun
        case running
        /// The sync has succeeded, and the owner has not asked for one since.
        case done
    }

    struct State: Sendable {
        /// The file descriptor number; -1 while closed.
        var number: Int32 = -1
        var uses = 0
        /// Whether it was used since the budget's hand last passed.
        var isReferenced = false
        /// Whether the descriptor is reserved, or the file has lost its name or is about to.
        var isPinned: Bool
        /// Incremented at the start and at the end of each write, so that a sync knows which writes
        /// it covers.
        var writes: UInt64 = 0
        var writesSynced: UInt64 = 0
        /// The error of a failed sync; no later sync of this file counts as successful.
        var failure: FileError?
        var earlySync = EarlySync.notBegun
        var identity: FileIdentity?
        /// The path for reopening the file; updated by renames.
        var location: String
        var list = List.nowhere

        var isDirty: Bool { writes != writesSynced || failure != nil }
        /// Whether the kernel may still have to report a lost write; a reported one is in ``failure``.
        var awaitsSync: Bool { writes != writesSynced && failure == nil }
        var isIdle: Bool { uses == 0 && !awaitsSync && !isPinned && number >= 0 }
    }

    /// The path that the file was first opened with, used in messages.
    let path: String
    let mode: OpenMode
    /// Whether the descriptor is reserved for the file, so that no call has to open it again.
    let staysOpen: Bool
    let state: Mutex<State>
    /// Held during a sync: of two at once, the kernel reports a lost write to only one.
    let syncing = Mutex(())

    init(_ path: String, _ mode: OpenMode, staysOpen: Bool, isVanishing: Bool) {
        self.path = path
        self.mode = mode
        self.staysOpen = staysOpen
        state = Mutex(State(isPinned: staysOpen || isVanishing, location: path))
    }

    // An early sync may outlast the file object. Closing the number under it would let it sync another
    // file, and take that file's error.
    deinit {
        let number = state.withLock { $0.number }
        if number >= 0 { SystemCall.close(number) }
    }

    /// The current path of the file.
    var location: String { state.withLock { $0.location } }

    /// Marks the descriptor as used by a call and returns its number; `nil` if it is closed.
    func enter() -> Int32? {
        state.withLock { state in
            guard state.number >= 0 else { return nil }
            state.uses += 1
            state.isReferenced = true
            return state.number
        }
    }

    func leave() {
        state.withLock { $0.uses -= 1 }
    }

    /// Opens the file at its current path; the caller blocks renames.
    func openNow() throws(FileError) -> (number: Int32, identity: FileIdentity) {
        let (location, known) = state.withLock { ($0.location, $0.identity) }
        // Without O_NONBLOCK, open would block forever if the file was replaced by a named pipe.
        var flags = O_CLOEXEC | O_NOFOLLOW | O_NONBLOCK | O_NOCTTY
        switch mode {
        case .read: flags |= O_RDONLY
        case .readWrite: flags |= O_RDWR
        case .create: flags |= known == nil ? O_RDWR | O_CREAT | O_EXCL : O_RDWR
        }
        let number = try SystemCall.retrying(.open, path) { Glibc.open(location, flags, 0o640) }
        do throws(FileError) {
            let facts = try SystemCall.facts(of: number, .open, path)
            guard facts.kind == .file else {
                let code = facts.kind == .directory ? EISDIR : EINVAL
                throw SystemCall.error(.open, path, code: code)
            }
            // A different file at the old path would return wrong data.
            let identity = FileIdentity(facts.inode, openAs: number)
            guard known?.matches(identity) ?? true else {
                throw SystemCall.error(.open, path, code: ESTALE)
            }
            // Each read that follows an append would otherwise change the inode.
            if mode != .read { cordwood_omit_access_time(number) }
            return (number, identity)
        } catch {
            SystemCall.close(number)
            throw error
        }
    }

    /// Stores a newly opened number and marks the descriptor as used.
    ///
    /// If another thread has opened the file already, its number stays and the new one is returned
    /// as `spare`.
    func install(_ number: Int32, _ identity: FileIdentity) -> (number: Int32, spare: Int32?) {
        state.withLock { state in
            state.uses += 1
            state.isReferenced = true
            guard state.number < 0 else { return (state.number, number) }
            state.number = number
            state.identity = identity
            return (number, nil)
        }
    }

    /// Counts the start or end of a write; returns whether the file has begun to await a sync.
    func countWrite() -> Bool {
        state.withLock { state in
            let awaitedSync = state.awaitsSync
            state.writes += 1
            return state.awaitsSync && !awaitedSync
        }
    }

    /// Syncs the open file and records the outcome; the caller holds ``syncing``.
    func sync(_ number: Int32) throws(FileError) {
        let writes = try beginSync()
        do {
            _ = try SystemCall.retrying(.sync, path) { fdatasync(number) }
        } catch {
            // The kernel may have marked the lost pages as clean, so a later success proves
            // nothing.
            failSync(error)
            throw error
        }
        completeSync(writes)
    }

    /// Returns whether an early sync has covered all writes; true once for each such sync.
    func takeEarlySync() -> Bool {
        state.withLock { state in
            guard state.earlySync == .done else { return false }
            state.earlySync = .notBegun
            return !state.isDirty
        }
    }

    /// The writes that a sync starting now will cover; throws the error of an earlier failed sync.
    func beginSync() throws(FileError) -> UInt64 {
        let (writes, failure) = state.withLock { ($0.writes, $0.failure) }
        if let failure { throw failure }
        return writes
    }

    func completeSync(_ writes: UInt64) {
        state.withLock { $0.writesSynced = max($0.writesSynced, writes) }
    }

    func failSync(_ error: FileError) {
        state.withLock { $0.failure = $0.failure ?? error }
    }
}
