// SPDX-License-Identifier: Apache-2.0

public import Disk
internal import Glibc
internal import Synchronization

/// The file system of the machine.
///
/// ```
/// PosixFile ──── Descriptor ──┬── DescriptorBudget   closes idle ones, at a limit
///                             ├── EarlySyncer        syncs written ones, at a limit
///                             └── Namespace          follows renames, survives removals
/// ```
///
/// Descriptors are closed and reopened within a budget, so the number of open files is not limited.
/// Symbolic links are not followed in the last path component, and child processes inherit no
/// descriptors.
public final class PosixFileSystem: FileSystem {
    private let owner: DescriptorOwner
    /// An open directory for each device that was synced as a whole.
    ///
    /// These stay open, because the kernel reports a failed write once to each descriptor that was
    /// open at the time.
    private let devices = Mutex<[UInt64: Int32]>([:])
    /// The directories of ``reserveDescriptors(in:)``, by path.
    private let reserved = Mutex<[String: OpenDirectory]>([:])

    /// Creates a file system with a budget of descriptors.
    ///
    /// - Parameter descriptorLimit: The maximum number of open descriptors without unsynced writes; 0
    ///   for the files' share of the process limit (``DescriptorShares``), at most 4,096. Files with
    ///   unsynced writes may take most of that share.
    public init(descriptorLimit: Int = 0) {
        precondition(descriptorLimit >= 0, "a limit of \(descriptorLimit) descriptors")
        let share = max(16, DescriptorShares.current.files)
        let idleMax = descriptorLimit > 0 ? descriptorLimit : min(4096, share)
        let totalMax = max(share, descriptorLimit)
        writtenFilesMax = Self.writtenMax(of: totalMax)
        owner = Self.makeOwner(idleMax: idleMax, totalMax: totalMax)
    }

    /// Creates a file system with limits for descriptors without unsynced writes, and for all.
    package init(idleMax: Int, totalMax: Int) {
        writtenFilesMax = Self.writtenMax(of: totalMax)
        owner = Self.makeOwner(idleMax: idleMax, totalMax: totalMax)
    }

    /// Leaves an eighth for readers, removed files and the writes that are under way.
    private static func writtenMax(of totalMax: Int) -> Int { totalMax - totalMax / 8 }

    private static func makeOwner(idleMax: Int, totalMax: Int) -> DescriptorOwner {
        let budget = DescriptorBudget(idleMax: idleMax, totalMax: totalMax)
        return DescriptorOwner(
            budget: budget, syncer: EarlySyncer(budget, writtenMax: writtenMax(of: totalMax)))
    }

    deinit {
        devices.withLock { for number in $0.values { SystemCall.close(number) } }
    }

    /// The number of files with an open descriptor.
    public var openDescriptors: Int { owner.budget.openCount }

    public let writtenFilesMax: Int

    public func reserveDescriptors(in directory: String) throws(FileError) {
        let opened = try openDirectory(directory)
        reserved.withLock { $0[directory] = opened }
    }

    public func createDirectory(_ path: String) throws(FileError) {
        if mkdir(path, 0o750) == 0 { return }
        let code = errno
        switch code {
        case EEXIST:
            // Accept a symbolic link to a directory, since data directories are often links.
            var facts = stat()
            guard stat(path, &facts) == 0, FileFacts(facts).kind == .directory else {
                throw SystemCall.error(.createDirectory, path, code: EEXIST)
            }
        case ENOENT:
            let trimmed = path.last == "/" ? path.dropLast() : path[...]
            guard let slash = trimmed.lastIndex(of: "/"), slash > trimmed.startIndex else {
                throw SystemCall.error(.createDirectory, path, code: code)
            }
            try createDirectory(String(trimmed[..<slash]))
            guard mkdir(path, 0o750) == 0 || errno == EEXIST else {
                throw SystemCall.error(.createDirectory, path)
            }
        default: throw SystemCall.error(.createDirectory, path, code: code)
        }
    }

    public func list(_ directory: String) throws(FileError) -> [String] {
        let stream = try owner.opening { () throws(FileError) in
            guard let stream = opendir(directory) else { throw SystemCall.error(.list, directory) }
            return stream
        }
        defer { closedir(stream) }
        var names: [String] = []
        while true {
            errno = 0
            guard let entry = readdir(stream) else { break }
            let name = withUnsafePointer(to: &entry.pointee.d_name) { tuple in
                tuple.withMemoryRebound(to: CChar.self, capacity: 256) { String(cString: $0) }
            }
            if name != ".", name != ".." { names.append(name) }
        }
        guard errno == 0 else { throw SystemCall.error(.list, directory) }
        return names.sorted()
    }

    public func status(of path: String) throws(FileError) -> FileStatus? {
        var facts = stat()
        guard lstat(path, &facts) == 0 else {
            let code = errno
            // A parent that is not a directory means that the path does not exist.
            if code == ENOENT || code == ENOTDIR { return nil }
            throw SystemCall.error(.status, path, code: code)
        }
        let seen = FileFacts(facts)
        return FileStatus(kind: seen.kind, size: seen.kind == .file ? seen.size : 0)
    }

    public func open(_ path: String, _ mode: OpenMode) throws(FileError) -> any File {
        let directory = String(path[..<(path.lastIndex(of: "/") ?? path.startIndex)])
        let isReserved = reserved.withLock { $0[directory] != nil }
        return try PosixFile(path, mode, owner, staysOpen: isReserved)
    }

    public func remove(_ path: String) throws(FileError) {
        try keepingOpenFiles(of: path) { () throws(FileError) in
            guard unlink(path) == 0 else { throw SystemCall.error(.remove, path) }
        }
    }

    public func removeDirectory(_ path: String) throws(FileError) {
        guard rmdir(path) == 0 else { throw SystemCall.error(.remove, path) }
    }

    public func rename(_ path: String, to newPath: String) throws(FileError) {
        guard path != newPath else { return }
        let names = owner.names
        try keepingOpenFiles(of: newPath) { () throws(FileError) in
            try names.rename(path, to: newPath) { () throws(FileError) in
                guard Glibc.rename(path, newPath) == 0 else {
                    throw SystemCall.error(.rename, path)
                }
            }
        }
    }

    /// Removes or replaces a path while open files there stay readable.
    ///
    /// Opens their descriptors first; these stay open until the files are closed.
    private func keepingOpenFiles(
        of path: String, _ call: () throws(FileError) -> Void
    ) throws(FileError) {
        let files = owner.names.beginVanishing(path)
        do {
            for file in files {
                try owner.using(file) { _ throws(FileError) in }
                owner.budget.place(file)
            }
            try call()
        } catch {
            owner.names.endVanishing(path, files, isGone: false)
            for file in files { owner.budget.place(file) }
            throw error
        }
        owner.names.endVanishing(path, files, isGone: true)
    }

    public func syncDirectory(_ path: String) throws(FileError) {
        let directory: OpenDirectory
        do throws(FileError) {
            // Preferred to the reserved one, since the path may lead to another directory by now.
            directory = try openDirectory(path)
        } catch {
            guard error.isShortage, let spare = reserved.withLock({ $0[path] }) else { throw error }
            directory = spare
        }
        try directory.sync()
    }

    private func openDirectory(_ path: String) throws(FileError) -> OpenDirectory {
        let number = try openNumber(.syncDirectory, path, O_RDONLY | O_DIRECTORY | O_CLOEXEC)
        return OpenDirectory(number, path)
    }

    private func openNumber(
        _ operation: FileError.Operation, _ path: String, _ flags: Int32
    ) throws(FileError) -> Int32 {
        try owner.opening { () throws(FileError) in
            try SystemCall.retrying(operation, path) { Glibc.open(path, flags, 0o640) }
        }
    }

    public func syncAll(at path: String) throws(FileError) {
        // Written files keep their descriptors: only a file's own sync is sure to report its lost pages.
        try SystemCall.syncFileSystem(try syncDescriptor(for: path), path)
    }

    private func syncDescriptor(for path: String) throws(FileError) -> Int32 {
        let number = try openNumber(.syncAll, path, O_RDONLY | O_CLOEXEC | O_NONBLOCK)
        let device: UInt64
        do {
            device = try SystemCall.facts(of: number, .syncAll, path).inode.device
        } catch {
            SystemCall.close(number)
            throw error
        }
        let kept = devices.withLock { devices in
            if let known = devices[device] { return known }
            devices[device] = number
            return number
        }
        if kept != number { SystemCall.close(number) }
        return kept
    }

    public func space(at path: String) throws(FileError) -> DiskSpace {
        var facts = statvfs()
        _ = try SystemCall.retrying(.space, path) { statvfs(path, &facts) }
        // File systems without a size limit, such as some tmpfs mounts, report no blocks.
        guard facts.f_blocks > 0 else { return DiskSpace(free: .max, total: .max) }
        let block = UInt64(facts.f_frsize)
        return DiskSpace(
            free: UInt64(facts.f_bavail) * block, total: UInt64(facts.f_blocks) * block)
    }

    public func lock(_ path: String) throws(FileError) -> (any FileLock)? {
        let number = try openNumber(
            .lock, path, O_RDWR | O_CREAT | O_CLOEXEC | O_NOFOLLOW | O_NONBLOCK)
        do {
            _ = try SystemCall.retrying(.lock, path) { flock(number, LOCK_EX | LOCK_NB) }
            return PosixFileLock(number, path)
        } catch {
            SystemCall.close(number)
            guard error.code == EWOULDBLOCK else { throw error }
            return nil
        }
    }
}

/// A lock on an open descriptor, which the system releases when the process ends.
private final class PosixFileLock: FileLock {
    private let number: Int32
    private let path: String

    init(_ number: Int32, _ path: String) {
        self.number = number
        self.path = path
    }

    var isInPlace: Bool { SystemCall.isOpen(number, under: path) }

    deinit {
        SystemCall.close(number)
    }
}
