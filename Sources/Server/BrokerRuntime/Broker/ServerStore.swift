// SPDX-License-Identifier: Apache-2.0

public import ClusterCore
public import Disk
public import Faults
public import HostCore
internal import Synchronization

/// A server's locked data directory, before its broker is opened.
///
/// A server that joins a cluster needs its store's id before it can be admitted, and its number
/// before it can open its logs.
public final class ServerStore: Sendable {
    let directory: DataDirectory
    /// Keeps other servers out of the directory until it is released.
    let lock: any FileLock
    private let state: Mutex<StoreMembership?>
    private let promised: Mutex<StoreID?>
    /// The damaged store whose files are still in the directory; `nil` unless this is its successor.
    package let predecessor: ServerStore?

    /// Locks a data directory, creating it if needed.
    ///
    /// - Throws: ``Faults/ErrorCode/dataDirectoryLocked``,
    ///   ``Faults/ErrorCode/dataDirectoryUnusable``.
    public init(_ path: String, on fileSystem: any FileSystem) throws(Fault) {
        lock = try DataDirectory.lock(path, on: fileSystem)
        directory = try DataDirectory(
            path, on: fileSystem, newID: StoreID(rawValue: .random(in: 1 ... .max)))
        try UnusedStore(directory).finishReset()
        state = Mutex(try directory.readMembership())
        promised = Mutex(try directory.readPromise())
        predecessor = nil
    }

    private init(succeeding damaged: ServerStore) {
        (lock, directory) = (damaged.lock, DamagedStore(damaged.directory).successor)
        state = Mutex(nil)
        promised = Mutex(nil)
        predecessor = damaged
    }

    /// Returns the empty store to take this one's place, if a member has failed to start because its
    /// votes or metadata log are damaged.
    ///
    /// Blocks. No file changes before the successor calls ``join(_:as:)``.
    package func successor(after fault: Fault) -> ServerStore? {
        guard membership != nil, DamagedStore(directory).isCause(of: fault) else { return nil }
        return ServerStore(succeeding: self)
    }

    /// The folder that gets this store's files if a successor replaces it.
    package var damagedFilesPath: String { DamagedStore(directory).damagedFilesPath }

    /// The store's id.
    public var id: StoreID { directory.storeID }

    /// The cluster that the store belongs to; `nil` before it has founded or joined one.
    public var membership: StoreMembership? { state.withLock { $0 } }

    /// Whether the store has topics of its own, so that it joins no cluster before ``reset()``.
    public var hasTopics: Bool {
        get throws(Fault) {
            do throws(FileError) {
                return try !directory.fileSystem.list(directory.path + "/partitions").isEmpty
            } catch {
                throw Fault(error)
            }
        }
    }

    /// Whether the store never held a record, a topic of a user, a setting, a user, a rule or an
    /// offset of a group, and never was in a cluster with another server.
    ///
    /// Reads the logs, which blocks; the broker must not be open.
    ///
    /// - Parameter bookTopic: The topic that the server creates by itself.
    public func isUnused(bookTopic: String) -> Bool {
        guard promise == nil, membership.map({ $0.cluster == id }) ?? true else { return false }
        return UnusedStore(directory).isUnused(storeID: id, autoCreatedTopic: bookTopic)
    }

    /// Makes a new store of one that ``isUnused(bookTopic:)``; it keeps its id.
    public func reset() throws(Fault) {
        try UnusedStore(directory).beginReset()
        state.withLock { $0 = nil }
        try UnusedStore(directory).finishReset()
    }

    /// The store whose cluster this one has promised to join, if it has.
    public var promise: StoreID? { promised.withLock { $0 } }

    /// Writes down that this store founds no cluster, and joins only that of another store.
    public func promise(toJoin founder: StoreID) throws(Fault) {
        precondition(membership == nil && promise == nil, "only a new store makes one promise")
        try directory.write(promise: founder)
        promised.withLock { $0 = founder }
    }

    /// Founds a cluster with this store's server as number 1.
    public func found() throws(Fault) {
        precondition(promise == nil, "a store that has promised to join founds nothing")
        try directory.checkBeforeFounding()
        try write(StoreMembership(cluster: id, server: ClusterState.founder))
    }

    /// Writes down that the store was admitted to a cluster.
    public func join(_ cluster: StoreID, as server: UInt32) throws(Fault) {
        if let predecessor { try DamagedStore(predecessor.directory).replace() }
        try write(StoreMembership(cluster: cluster, server: server))
    }

    /// Raises the incarnation, before a member starts.
    public func beginStart() throws(Fault) {
        guard var membership else { preconditionFailure("only members of a cluster start") }
        var random = SystemRandomNumberGenerator()
        membership.start = StartID(
            incarnation: membership.start.incarnation + 1, mark: random.next())
        try write(membership)
    }

    /// Notes the membership that the control plane has written.
    func note(_ membership: StoreMembership) { state.withLock { $0 = membership } }

    private func write(_ membership: StoreMembership) throws(Fault) {
        try directory.write(membership)
        state.withLock { $0 = membership }
    }
}
