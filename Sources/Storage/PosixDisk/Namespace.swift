// SPDX-License-Identifier: Apache-2.0

internal import Disk
internal import Glibc
internal import Synchronization

/// Maps paths to open files, so that these stay readable after a removal or rename, even if their
/// descriptor is closed at that moment.
final class Namespace: Sendable {
    private struct Tables {
        var files: [String: [Descriptor]] = [:]
        /// The paths being removed or replaced, with the number of threads doing so.
        ///
        /// Files opened at these paths keep their descriptor.
        var vanishing: [String: Int] = [:]
    }

    private let tables = SleepingMutex(Tables())
    private let gate = RenameGate()

    /// Registers a descriptor at its path, without opening it.
    func makeDescriptor(_ path: String, _ mode: OpenMode, staysOpen: Bool) -> Descriptor {
        tables.withLock { tables in
            let descriptor = Descriptor(
                path, mode, staysOpen: staysOpen, isVanishing: tables.vanishing[path] != nil)
            tables.files[path, default: []].append(descriptor)
            return descriptor
        }
    }

    func forget(_ descriptor: Descriptor) {
        tables.withLock { tables in
            let location = descriptor.location
            Self.drop(descriptor, from: location, &tables)
        }
    }

    /// Opens a file while renames are blocked.
    func open(
        _ descriptor: Descriptor
    ) throws(FileError) -> (number: Int32, identity: FileIdentity) {
        gate.lockShared()
        defer { gate.unlock() }
        return try descriptor.openNow()
    }

    /// Marks a path as being removed, and returns the open files there with their state pinned.
    func beginVanishing(_ path: String) -> [Descriptor] {
        tables.withLock { tables in
            tables.vanishing[path, default: 0] += 1
            let files = tables.files[path] ?? []
            for file in files { file.state.withLock { $0.isPinned = true } }
            return files
        }
    }

    /// Ends the removal begun by ``beginVanishing(_:)``.
    ///
    /// - Parameters:
    ///   - files: The result of that call.
    ///   - isGone: Whether the path was removed; if not, the files' descriptors may be closed
    ///     again.
    func endVanishing(_ path: String, _ files: [Descriptor], isGone: Bool) {
        tables.withLock { tables in
            let rest = (tables.vanishing[path] ?? 1) - 1
            tables.vanishing[path] = rest > 0 ? rest : nil
            for file in files {
                if isGone {
                    Self.drop(file, from: path, &tables)
                } else if rest == 0 {
                    file.state.withLock { $0.isPinned = file.staysOpen }
                }
            }
        }
    }

    /// Renames a path and updates the paths of open files at or below it.
    func rename(
        _ path: String, to newPath: String, _ call: () throws(FileError) -> Void
    ) throws(FileError) {
        gate.lockExclusive()
        defer { gate.unlock() }
        try call()
        let isDirectory = SystemCall.mayHaveChildren(newPath)
        tables.withLock { tables in
            if let files = tables.files.removeValue(forKey: path) {
                Self.move(files, to: newPath, &tables)
            }
            // Each log renames files, so a search of all open files would take quadratic time.
            guard isDirectory else { return }
            let prefix = path + "/"
            for location in tables.files.keys.filter({ $0.hasPrefix(prefix) }) {
                guard let files = tables.files.removeValue(forKey: location) else { continue }
                Self.move(files, to: newPath + "/" + location.dropFirst(prefix.count), &tables)
            }
        }
    }

    private static func move(_ files: [Descriptor], to location: String, _ tables: inout Tables) {
        for file in files { file.state.withLock { $0.location = location } }
        tables.files[location, default: []].append(contentsOf: files)
    }

    private static func drop(
        _ descriptor: Descriptor, from path: String, _ tables: inout Tables
    ) {
        tables.files[path]?.removeAll { $0 === descriptor }
        if tables.files[path]?.isEmpty == true { tables.files[path] = nil }
    }
}

/// Lets files be opened concurrently, but excludes renames.
///
/// `@unchecked Sendable`: the only state is a system lock at a fixed address, initialized before
/// the object is shared and destroyed after its last use.
private final class RenameGate: @unchecked Sendable {
    private let lock: UnsafeMutablePointer<pthread_rwlock_t>

    init() {
        lock = .allocate(capacity: 1)
        lock.initialize(to: pthread_rwlock_t())
        let code = pthread_rwlock_init(lock, nil)
        precondition(code == 0, "a lock can be made, not error \(code)")
    }

    deinit {
        pthread_rwlock_destroy(lock)
        lock.deallocate()
    }

    func lockShared() {
        let code = pthread_rwlock_rdlock(lock)
        precondition(code == 0, "the gate can be entered, not error \(code)")
    }

    func lockExclusive() {
        let code = pthread_rwlock_wrlock(lock)
        precondition(code == 0, "the gate can be closed, not error \(code)")
    }

    func unlock() {
        pthread_rwlock_unlock(lock)
    }
}
