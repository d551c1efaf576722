// SPDX-License-Identifier: Apache-2.0

public import Disk
internal import Dispatch
public import SimulatedDisk
internal import Synchronization

/// Blocks callers while it is held.
public final class Gate: Sendable {
    private let semaphore = DispatchSemaphore(value: 1)
    private let callers = Mutex((all: 0, waiting: 0))

    /// The number of callers so far, including blocked ones.
    public var count: Int { callers.withLock { $0.all } }

    /// Whether a caller is blocked; only meaningful while the gate is held.
    public var isBlocking: Bool { callers.withLock { $0.waiting > 0 } }

    /// Blocks all callers until ``release()``; nothing may throw in between.
    public func hold() { semaphore.wait() }

    public func release() { semaphore.signal() }

    /// Blocks all callers until `body` returns or throws.
    public func holding<Result>(_ body: () async throws -> Result) async rethrows -> Result {
        hold()
        defer { release() }
        return try await body()
    }

    func pass() {
        callers.withLock { $0 = ($0.all + 1, $0.waiting + 1) }
        semaphore.wait()
        callers.withLock { $0.waiting -= 1 }
        semaphore.signal()
    }
}

/// A disk in memory that can hold up its syncs, and the status checks of one path.
///
/// A path that ends with a slash stands for everything in that directory.
public final class GatedDisk: ForwardingFileSystem {
    public let base: any FileSystem = SimulatedFileSystem(modelsPowerCuts: false)
    public let syncs = Gate()
    public let checks = Gate()
    private let checkedPath: String?
    private let syncedName: String?

    /// - Parameter syncedName: If given, only files with this text in their paths pass ``syncs``.
    public init(checkedPath: String? = nil, syncedName: String? = nil) {
        self.checkedPath = checkedPath
        self.syncedName = syncedName
    }

    public func status(of path: String) throws(FileError) -> FileStatus? {
        let isInside = checkedPath.map { $0.hasSuffix("/") && path.hasPrefix($0) } ?? false
        if path == checkedPath || isInside { checks.pass() }
        return try base.status(of: path)
    }

    public func syncDirectory(_ path: String) throws(FileError) {
        if syncedName == nil { syncs.pass() }
        try base.syncDirectory(path)
    }

    public func syncAll(at path: String) throws(FileError) {
        if syncedName == nil { syncs.pass() }
        try base.syncAll(at: path)
    }

    public func open(_ path: String, _ mode: OpenMode) throws(FileError) -> any File {
        let file = try base.open(path, mode)
        return syncedName.map { path.contains($0) } == false
            ? file : GatedFile(base: file, syncs: syncs)
    }
}

private final class GatedFile: ForwardingFile {
    let base: any File
    private let syncs: Gate

    init(base: any File, syncs: Gate) {
        self.base = base
        self.syncs = syncs
    }

    func sync() throws(FileError) {
        syncs.pass()
        try base.sync()
    }
}
