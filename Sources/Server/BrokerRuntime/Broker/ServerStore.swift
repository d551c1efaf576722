// SPDX-License-Identifier: Apache-2.0

public import ClusterCore
public import Disk
public import Faults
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

    /// Locks a data directory, creating it if needed.
    ///
    /// - Throws: ``Faults/ErrorCode/dataDirectoryLocked``,
    ///   ``Faults/ErrorCode/dataDirectoryUnusable``.
    public init(_ path: String, on fileSystem: any FileSystem) throws(Fault) {
        lock = try DataDirectory.lock(path, on: fileSystem)
        directory = try DataDirectory(path, on: fileSystem)
        try UnusedStore(directory: directory).finishReset()
        state = Mutex(try directory.readMembership())
        promised = Mutex(try directory.readPromise())
    }

    /// The store's id.
    public var id: StoreID {
        guard let id = StoreID(text: directory.storeID) else {
            preconditionFailure("a store id has 32 digits")
        }
        return id
    }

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
        return UnusedStore(directory: directory).isUnused(by: id, bookTopic: bookTopic)
    }

    /// Makes a new store of one that ``isUnused(bookTopic:)``; it keeps its id.
    public func reset() throws(Fault) {
        try directory.write([UnusedStore.marker], to: directory.membershipPath)
        state.withLock { $0 = nil }
        try UnusedStore(directory: directory).finishReset()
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
        try write(StoreMembership(cluster: id, server: ClusterState.founder))
    }

    /// Writes down that the store was admitted to a cluster.
    public func join(_ cluster: StoreID, as server: UInt32) throws(Fault) {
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

    /// Writes down that the cluster may record the present start, before it is asked to.
    func beginRecording() throws(Fault) {
        try changeLineage { $0.lineage.add($0.start) }
    }

    /// Notes a start of this server that the cluster has recorded.
    func noteRecorded(_ start: StartID) throws(Fault) {
        try changeLineage { $0.lineage.confirm(start) }
    }

    private func changeLineage(_ change: (inout StoreMembership) -> Void) throws(Fault) {
        guard var membership else { return }
        change(&membership)
        if membership != self.membership { try write(membership) }
    }

    private func write(_ membership: StoreMembership) throws(Fault) {
        try directory.write(membership)
        state.withLock { $0 = membership }
    }
}

extension DataDirectory {
    var membershipPath: String { path + "/cluster.id" }

    /// Reads `cluster.id`.
    func readMembership() throws(Fault) -> StoreMembership? {
        do throws(FileError) {
            guard try fileSystem.status(of: membershipPath) != nil else { return nil }
            let bytes = try fileSystem.open(membershipPath, .read)
                .bytes(at: 0, count: StoreMembership.fileSizeMax)
            let lines = String(decoding: bytes, as: UTF8.self).split(separator: "\n")
            guard let membership = StoreMembership(lines) else {
                throw FileError(.read, membershipPath, code: 0, reason: .other)
            }
            return membership
        } catch {
            throw Fault(.dataDirectoryUnusable, error.description)
        }
    }

    /// Replaces `cluster.id`.
    func write(_ membership: StoreMembership) throws(Fault) {
        try write(membership.lines, to: membershipPath)
    }

    private var promisePath: String { path + "/cluster.promise" }
    private static let promiseHead = "cordwood-promise-1"

    /// Reads `cluster.promise`: the head, and the store whose cluster this one joins.
    func readPromise() throws(Fault) -> StoreID? {
        do throws(FileError) {
            guard try fileSystem.status(of: promisePath) != nil else { return nil }
            let bytes = try fileSystem.open(promisePath, .read).bytes(at: 0, count: 256)
            let lines = String(decoding: bytes, as: UTF8.self).split(separator: "\n")
            guard lines.count == 2, lines[0] == Self.promiseHead,
                let founder = StoreID(text: String(lines[1]))
            else { throw FileError(.read, promisePath, code: 0, reason: .other) }
            return founder
        } catch {
            throw Fault(.dataDirectoryUnusable, error.description)
        }
    }

    /// Creates `cluster.promise`.
    func write(promise founder: StoreID) throws(Fault) {
        try write([Self.promiseHead, founder.text], to: promisePath)
    }

    /// Replaces a file of lines.
    ///
    /// A server has to start on a full disk as well, so the file may take the room of the reserve.
    fileprivate func write(_ lines: [String], to file: String) throws(Fault) {
        let bytes = Array((lines.joined(separator: "\n") + "\n").utf8)
        do throws(FileError) {
            do throws(FileError) {
                try replace(file, by: bytes)
            } catch {
                let reserve = DiskGuardian.reservePath(in: path)
                guard error.reason == .noSpace, try fileSystem.status(of: reserve) != nil else {
                    throw error
                }
                try fileSystem.remove(reserve)
                try replace(file, by: bytes)
            }
        } catch {
            throw Fault(error)
        }
    }

    /// Replaces a file; a rename shows the new one only once it is complete.
    private func replace(_ file: String, by bytes: [UInt8]) throws(FileError) {
        let temporary = file + ".new"
        if try fileSystem.status(of: temporary) != nil { try fileSystem.remove(temporary) }
        let new = try fileSystem.open(temporary, .create)
        try new.write(bytes, at: 0)
        try new.sync()
        try fileSystem.rename(temporary, to: file)
        try fileSystem.syncDirectory(path)
    }
}
