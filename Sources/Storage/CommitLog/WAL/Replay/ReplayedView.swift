// SPDX-License-Identifier: Apache-2.0

package import Disk

/// The stores as a replay would leave them, for reading; changes no file.
package struct ReplayedView: FileSystem {
    /// The damage of the logs that lack records, by the names of their folders.
    package private(set) var losses: [String: WALError] = [:]
    private let base: any FileSystem
    /// The sound records that each store lacks.
    private var patches: [[Substring]: [FoundRecord]] = [:]

    /// The names of a store and its folder, which are the same in any path to it.
    private static func key(_ path: String) -> [Substring] { path.split(separator: "/").suffix(2) }

    /// Compares the records, parked ones too, with their stores; blocks.
    package init(_ recovery: WALRecovery) throws(FileError) {
        base = recovery.folder.fileSystem
        for replay in recovery.replays { try add(replay) }
        for name in recovery.parked {
            do throws(WALError) {
                guard let replay = try LogReplay.parked(name, in: recovery.folder) else { continue }
                try WALError.wrapping { () throws(FileError) in try add(replay) }
            } catch {
                if case .file(let error) = error { throw error }
                losses[name] = error
            }
        }
    }

    private mutating func add(_ replay: LogReplay) throws(FileError) {
        for store in try replay.stores(.read) {
            for found in store.records {
                let stored = try store.store.bytes(
                    at: found.record.position, count: found.record.length)
                guard !found.record.matches(stored[...]) else { continue }
                if try store.bytes(of: found) != nil {
                    patches[Self.key(store.path), default: []].append(found)
                } else if losses[replay.name] == nil {
                    losses[replay.name] = replay.damage(found.record)
                }
            }
        }
    }

    package func open(_ path: String, _ mode: OpenMode) throws(FileError) -> any File {
        guard mode != .create else { throw Self.refusal(.open, path) }
        let file = try base.open(path, .read)
        return patches[Self.key(path)].map { PatchedFile(file, $0) } ?? file
    }

    package func status(of path: String) throws(FileError) -> FileStatus? {
        guard var status = try base.status(of: path) else { return nil }
        status.size = (patches[Self.key(path)] ?? []).map(\.record.end).reduce(status.size, max)
        return status
    }

    package func list(_ directory: String) throws(FileError) -> [String] {
        try base.list(directory)
    }
    package func space(at path: String) throws(FileError) -> DiskSpace { try base.space(at: path) }

    fileprivate static func refusal(_ operation: FileError.Operation, _ path: String) -> FileError {
        FileError(operation, path, code: 0, reason: .readOnly)
    }

    package func createDirectory(_ path: String) throws(FileError) {
        throw Self.refusal(.createDirectory, path)
    }
    package func remove(_ path: String) throws(FileError) { throw Self.refusal(.remove, path) }
    package func removeDirectory(_ path: String) throws(FileError) { try remove(path) }
    package func rename(_ path: String, to _: String) throws(FileError) {
        throw Self.refusal(.rename, path)
    }
    package func syncDirectory(_ path: String) throws(FileError) {
        throw Self.refusal(.syncDirectory, path)
    }
    package func syncAll(at path: String) throws(FileError) { throw Self.refusal(.syncAll, path) }
    package func lock(_ path: String) throws(FileError) -> (any FileLock)? {
        throw Self.refusal(.lock, path)
    }
}

/// A store with records laid over it.
private final class PatchedFile: File {
    private let base: any File
    private let patches: [FoundRecord]
    private let end: UInt64

    init(_ base: any File, _ patches: [FoundRecord]) {
        self.base = base
        self.patches = patches
        end = patches.map(\.record.end).reduce(0, max)
    }

    var path: String { base.path }

    func size() throws(FileError) -> UInt64 { max(end, try base.size()) }

    func read(
        into buffer: UnsafeMutableRawBufferPointer, at position: UInt64
    ) throws(FileError) -> Int {
        let size = try size()
        guard position < size else { return 0 }
        let count = Int(min(UInt64(buffer.count), size - position))
        var bytes = try base.bytes(at: position, count: count)
        bytes += repeatElement(0, count: count - bytes.count)
        for found in patches {
            let low = max(position, found.record.position)
            let high = min(position + UInt64(count), found.record.end)
            guard low < high, let sound = try found.read() else { continue }
            bytes.replaceSubrange(
                Int(low - position)..<Int(high - position),
                with: sound.dropFirst(Int(low - found.record.position)).prefix(Int(high - low)))
        }
        unsafe buffer.copyBytes(from: bytes)
        return count
    }

    func readIfCached(into _: UnsafeMutableRawBufferPointer, at _: UInt64) -> Int? { nil }

    func write(_: [UnsafeRawBufferPointer], at _: UInt64) throws(FileError) {
        throw ReplayedView.refusal(.write, path)
    }
    func truncate(to _: UInt64) throws(FileError) { throw ReplayedView.refusal(.truncate, path) }
    func sync() throws(FileError) { throw ReplayedView.refusal(.sync, path) }
}
