// SPDX-License-Identifier: Apache-2.0

public import Disk
internal import RaftCore

/// The terms and votes of all groups of a store, in one file.
///
/// ```
/// hardstate   head [group a: 3, voted 1] [group b: 1] [group a: 4] │ empty slots
///                                          the latest record of a group counts
/// ```
///
/// One file, so that saving the votes of a thousand groups takes one write and one sync. The
/// journal has one owner, which writes records, runs a ``HardStateTicket`` on any thread, and
/// reports its result. Until then no message may depend on these records. When the file reaches its
/// size limit, it is rewritten with one record per group, under a temporary name:
///
/// ```
/// hardstate.new   written at once; receives all later records     │ the next ticket syncs it, renames it
/// hardstate       unchanged until the rename is durable           │ and syncs the directory
/// ```
///
/// If a damaged record may have been synced, the journal does not open and leaves the file
/// unchanged, because peers may rely on the record. Unsynced records that a crash left incomplete
/// are dropped.
public final class HardStateJournal {
    /// The name of the journal's file.
    public static let name = "hardstate"
    static let newName = "hardstate.new"
    /// The size at which the file is rewritten, in bytes.
    ///
    /// Limits the time to read the file at startup.
    public static let sizeMax: UInt64 = 8 << 20
    /// The space reserved after the records, in bytes, so that votes can be saved on a full disk.
    public static let reserve = 64 << 10

    private let directory: String
    private let fileSystem: any FileSystem
    private let sizeMax: UInt64
    private let reserve: Int
    private var file: any File
    /// The file's length, including empty slots.
    private var fileSize: UInt64
    private var content: HardStateContent
    /// Whether the file still has its temporary name, which the next ticket changes.
    private var isUnnamed = false
    /// The number of records below which the file is not rewritten again after a failed attempt.
    private var compactionFloor: UInt64 = 0
    /// The number of records in the file, including its head.
    public private(set) var count: UInt64
    /// The number of records known to be durable.
    public private(set) var syncedCount: UInt64
    /// The number of appends since the journal was opened; a rewrite does not lower it.
    package private(set) var version: UInt64 = 0
    /// The latest ``version`` that is durable.
    package private(set) var syncedVersion: UInt64 = 0
    /// The version that the running sync covers; `nil` if no sync is running.
    private var versionBeingSynced: UInt64?
    /// Whether the next sync rewrites the file, whatever its size.
    package var wantsRewrite = false
    /// Whether the durable file says that the store's write-ahead log must have a manifest.
    package private(set) var expectsWAL: Bool
    /// The same for the file that is being written.
    private var fileExpectsWAL: Bool
    /// The error that made the journal fail.
    public private(set) var failure: FileError?

    /// Opens the journal of a store, or creates it.
    ///
    /// Blocks. On return all its records are durable.
    ///
    /// - Parameters:
    ///   - directory: The store's directory, which must exist.
    ///   - mayBeMissing: Whether the file may be missing: the store is new, or has only held
    /// single-replica groups. Otherwise a missing file means that votes were lost.
    ///   - sizeMax: The size at which the file is rewritten, in bytes.
    ///   - reserve: The space to reserve after the records, in bytes.
    public init(
        directory: String, on fileSystem: any FileSystem, mayBeMissing: Bool = true,
        sizeMax: UInt64 = HardStateJournal.sizeMax, reserve: Int = HardStateJournal.reserve
    ) throws(HardStateError) {
        self.directory = directory
        self.fileSystem = fileSystem
        self.sizeMax = sizeMax
        self.reserve = reserve
        var content = try Self.read(
            directory + "/" + Self.name, on: fileSystem, mayBeMissing: mayBeMissing)
        content.tidy()
        // Rewrite the old file instead of syncing it: its pages in the cache may differ from the
        // disk.
        let (bytes, count) = content.file(reserve: reserve)
        do throws(FileError) {
            // A failed write or sync stops all replicas, so none may depend on a free descriptor.
            try fileSystem.reserveDescriptors(in: directory)
            file = try Self.write(bytes, in: directory, on: fileSystem)
            let result = JournalSync(
                file: file, count: count, isUnnamed: true, directory: directory,
                fileSystem: fileSystem
            ).run()
            try result.get()
        } catch {
            throw .file(error)
        }
        self.content = content
        (expectsWAL, fileExpectsWAL) = (content.expectsWAL, content.expectsWAL)
        self.count = count
        syncedCount = count
        fileSize = UInt64(bytes.count)
    }

    /// Reads the journal of a store without changing it; returns no records if the file is missing.
    public static func records(
        in directory: String, on fileSystem: any FileSystem
    ) throws(HardStateError) -> [HardStateRecord] {
        try read(directory + "/" + name, on: fileSystem, mayBeMissing: true).last
    }

    /// Reads ``expectsWAL`` of a store's journal without changing it.
    package static func expectsWAL(
        in directory: String, on fileSystem: any FileSystem
    ) throws(HardStateError) -> Bool {
        try read(directory + "/" + name, on: fileSystem, mayBeMissing: true).expectsWAL
    }

    /// Throws if the journal of a store whose votes others rely on is damaged, cut or missing.
    package static func checkVotes(in directory: String, on fileSystem: any FileSystem)
        throws(HardStateError)
    {
        _ = try records(in: directory, on: fileSystem, areNeeded: true)
    }

    /// Reads the journal of a store without changing it.
    ///
    /// - Parameter areNeeded: Whether to throw also for a file that is cut or missing.
    package static func records(
        in directory: String, on fileSystem: any FileSystem, areNeeded: Bool
    ) throws(HardStateError) -> [HardStateRecord] {
        try read(
            directory + "/" + name, on: fileSystem, mayBeMissing: !areNeeded, refusesCut: areNeeded
        ).last
    }

    /// Reads the latest intact record of each group from a journal that may be damaged or missing.
    package static func intactRecords(
        in directory: String, on fileSystem: any FileSystem
    ) throws(HardStateError) -> [HardStateRecord] {
        let bytes = try Self.bytes(of: directory + "/" + name, on: fileSystem) ?? []
        var content = HardStateContent()
        for number in 0..<(bytes.count / HardStateRecord.size) {
            let slot = bytes[(number * HardStateRecord.size)...].prefix(HardStateRecord.size)
            if case .record(let record, _) = HardStateRecord.read(slot, number: UInt64(number)) {
                content.note(record)
            }
        }
        return content.last
    }

    /// Replaces the journal of a store by one with these records, atomically and durably.
    package static func create(
        in directory: String, on fileSystem: any FileSystem, with records: [HardStateRecord]
    ) throws(FileError) {
        var content = HardStateContent()
        for record in records { content.note(record) }
        let (bytes, count) = content.file(reserve: reserve)
        try JournalSync(
            file: try write(bytes, in: directory, on: fileSystem), count: count, isUnnamed: true,
            directory: directory, fileSystem: fileSystem
        ).run().get()
    }

    private static func bytes(
        of path: String, on fileSystem: any FileSystem
    ) throws(HardStateError) -> [UInt8]? {
        do throws(FileError) {
            guard let status = try fileSystem.status(of: path) else { return nil }
            return try fileSystem.open(path, .read).bytes(at: 0, count: Int(clamping: status.size))
        } catch {
            throw .file(error)
        }
    }

    private static func read(
        _ path: String, on fileSystem: any FileSystem, mayBeMissing: Bool, refusesCut: Bool = false
    ) throws(HardStateError) -> HardStateContent {
        if let bytes = try Self.bytes(of: path, on: fileSystem) {
            let content = try HardStateContent(bytes, path: path)
            guard !refusesCut || !isCut(bytes) else {
                throw .promiseLost(path: path, record: UInt64(bytes.count / HardStateRecord.size))
            }
            return content
        }
        guard mayBeMissing else { throw .promiseLost(path: path, record: 0) }
        return HardStateContent()
    }

    /// Whether a file ends where neither a crash nor a failed write can end it.
    ///
    /// It never becomes shorter than the reserve, and a crash tears it only between two sectors.
    private static func isCut(_ bytes: [UInt8]) -> Bool {
        bytes.count < reserve
            || bytes.suffix(bytes.count % HardStateRecord.size).contains { $0 != 0 }
    }

    // MARK: Reading

    /// Returns the latest record of a group; `nil` if none exists for this incarnation of the replica.
    public func record(of group: RaftGroupID, incarnation: UInt64) -> HardStateRecord? {
        content.records[group].flatMap { $0.incarnation == incarnation ? $0 : nil }
    }

    /// Returns the latest record of a group, of whatever incarnation of the replica.
    public func record(of group: RaftGroupID) -> HardStateRecord? { content.records[group] }

    /// The latest record of each group, in the order of their first records.
    public var records: [HardStateRecord] { content.last }

    // MARK: Writing

    /// Appends records to the file; do not rely on them before they are synced.
    ///
    /// - Throws: If the write failed. On a full disk the journal is unchanged; after any other
    ///   error it has failed.
    public func append(_ records: [HardStateRecord]) throws(FileError) {
        if let failure { throw failure }
        guard !records.isEmpty else { return }
        var bytes: [UInt8] = []
        bytes.reserveCapacity(records.count * HardStateRecord.size)
        for (step, record) in records.enumerated() {
            record.append(to: &bytes, number: count + UInt64(step), synced: syncedCount)
        }
        do throws(FileError) {
            try file.write(bytes, at: count * UInt64(HardStateRecord.size))
        } catch {
            try undo(error, to: count * UInt64(HardStateRecord.size))
        }
        count += UInt64(records.count)
        version += 1
        fileSize = max(fileSize, count * UInt64(HardStateRecord.size))
        for record in records { content.note(record) }
    }

    /// Appends records that are not urgent, without using the space reserved for votes.
    ///
    /// - Throws: The same errors as ``append(_:)``.
    public func appendKeepingReserve(_ records: [HardStateRecord]) throws(FileError) {
        if let failure { throw failure }
        let end = (count + UInt64(records.count)) * UInt64(HardStateRecord.size)
        if end + UInt64(reserve) / 2 > fileSize {
            let empty = Int(end + UInt64(reserve) - fileSize)
            do throws(FileError) {
                try file.write([UInt8](repeating: 0, count: empty), at: fileSize)
            } catch {
                try undo(error, to: fileSize)
            }
            fileSize += UInt64(empty)
        }
        try append(records)
    }

    /// Truncates the file after a failed write.
    private func undo(_ error: FileError, to size: UInt64) throws(FileError) -> Never {
        do throws(FileError) {
            // A file that is shorter than the reserve, even for a moment, would pass for a cut one.
            let end = max(size, UInt64(reserve))
            try file.truncate(to: end)
            let rest = try file.bytes(at: size, count: Int(end - size))
            if let last = rest.lastIndex(where: { $0 != 0 }) {
                try file.write([UInt8](repeating: 0, count: last + 1), at: size)
            }
            fileSize = size
        } catch let second {
            failure = second
            throw second
        }
        if error.reason != .noSpace { failure = error }
        throw error
    }

    /// Has the next sync change ``expectsWAL``; on a full disk it may not.
    package func expectWAL(_ isExpected: Bool) {
        content.expectsWAL = isExpected
        if fileExpectsWAL != isExpected { wantsRewrite = true }
    }

    // MARK: Syncing

    /// Whether the journal has unsynced records.
    public var needsSync: Bool { failure == nil && (syncedCount < count || wantsRewrite) }

    /// Begins a sync of all records so far; returns `nil` if none are pending or a sync is running.
    ///
    /// Run the ticket on any thread and pass it to ``endSync(_:_:)``.
    public func beginSync() -> HardStateTicket? {
        guard needsSync, versionBeingSynced == nil else { return nil }
        compactIfLarge()
        guard failure == nil else { return nil }
        versionBeingSynced = version
        let sync = JournalSync(
            file: file, count: count, isUnnamed: isUnnamed, directory: directory,
            fileSystem: fileSystem)
        return HardStateTicket(work: .file(sync))
    }

    /// Completes a sync.
    public func endSync(_ ticket: HardStateTicket, _ result: Result<Void, FileError>) {
        guard let covered = versionBeingSynced.take(), case .file(let ticket) = ticket.work else {
            preconditionFailure("no sync was begun")
        }
        guard failure == nil else { return }
        switch result {
        case .failure(let error): failure = error
        case .success:
            precondition(
                ticket.count <= count && (ticket.isUnnamed || ticket.count >= syncedCount),
                "a sync that went backwards")
            isUnnamed = false
            syncedCount = ticket.count
            syncedVersion = covered
            expectsWAL = fileExpectsWAL
        }
    }

    /// Rewrites the file if it is too large and more than half of its records are obsolete, or if
    /// that is wanted.
    ///
    /// The old file stays in effect until the next ticket has run.
    private func compactIfLarge() {
        let isLarge =
            count * UInt64(HardStateRecord.size) >= sizeMax && count >= compactionFloor
            && UInt64(content.records.count) * 2 < count
        guard isLarge || wantsRewrite else { return }
        wantsRewrite = false
        content.tidy()
        let (bytes, newCount) = content.file(reserve: reserve)
        do throws(FileError) {
            file = try Self.write(bytes, in: directory, on: fileSystem)
            isUnnamed = true
            fileExpectsWAL = content.expectsWAL
            count = newCount
            fileSize = UInt64(bytes.count)
            syncedCount = 0
            compactionFloor = 0
        } catch {
            // The old file is intact; a later attempt may find enough space.
            if !error.isPassing { failure = error }
            compactionFloor = count * 2
        }
    }

    /// Writes a new file under the temporary name.
    private static func write(
        _ bytes: [UInt8], in directory: String, on fileSystem: any FileSystem
    ) throws(FileError) -> any File {
        let path = directory + "/" + newName
        if try fileSystem.status(of: path) != nil { try fileSystem.remove(path) }
        let new = try fileSystem.open(path, .create)
        do throws(FileError) {
            try new.write(bytes, at: 0)
        } catch {
            // Free the space for other files; if the removal fails, the next start removes the
            // file.
            if error.reason == .noSpace { try fileSystem.remove(path) }
            throw error
        }
        return new
    }
}
