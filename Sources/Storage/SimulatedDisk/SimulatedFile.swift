// SPDX-License-Identifier: Apache-2.0

internal import Disk
internal import Synchronization

/// A file of ``SimulatedFileSystem``; invalid after the next crash.
final class SimulatedFile: File {
    let path: String
    let inode: Int
    let mode: OpenMode
    let generation: Int
    private let system: SimulatedFileSystem
    /// The error of a failed sync, which all later ones repeat.
    private let syncFailure = Mutex<FileError?>(nil)

    init(_ path: String, _ mode: OpenMode, _ system: SimulatedFileSystem) throws(FileError) {
        self.path = path
        self.mode = mode
        self.system = system
        (inode, generation) = try system.state.withLock { state throws(FileError) in
            (try state.open(path, mode), state.generation)
        }
    }

    deinit {
        system.state.withLock { $0.close(self) }
    }

    func size() throws(FileError) -> UInt64 {
        try system.state.withLock { state throws(FileError) in
            UInt64(try state.file(.status, self).content.count)
        }
    }

    func read(into buffer: UnsafeMutableRawBufferPointer, at position: UInt64)
        throws(FileError) -> Int
    {
        try system.state.withLock { state throws(FileError) in
            try state.read(self, into: buffer, at: position)
        }
    }

    func readIfCached(into buffer: UnsafeMutableRawBufferPointer, at position: UInt64)
        throws(FileError) -> Int?
    {
        try system.state.withLock { state throws(FileError) in
            if state.strikes(.cacheMiss, path) { return nil }
            return try state.read(self, into: buffer, at: position)
        }
    }

    func bytesOnDisk(at position: UInt64, count: Int) -> [UInt8]? {
        system.state.withLock { state in
            guard state.plan.readsDirectly, let inode = try? state.file(.read, self),
                !state.strikes(.read, path)
            else { return nil }
            let bytes = state.modelsPowerCuts ? inode.durable : inode.content
            return Array(bytes.dropFirst(Int(clamping: position)).prefix(count))
        }
    }

    func write(_ pieces: [UnsafeRawBufferPointer], at position: UInt64) throws(FileError) {
        try system.state.withLock { state throws(FileError) in
            try state.write(self, pieces, at: position)
        }
    }

    func truncate(to size: UInt64) throws(FileError) {
        try system.state.withLock { state throws(FileError) in
            try state.truncate(self, to: size)
        }
    }

    var isInPlace: Bool {
        system.state.withLock { $0.generation != generation || ($0.inodes[inode]?.links ?? 0) > 0 }
    }

    func sync() throws(FileError) {
        try system.state.withLock { state throws(FileError) in
            if let failure = syncFailure.withLock({ $0 }) { throw failure }
            do throws(FileError) {
                try state.sync(self)
            } catch {
                if state.plan.failedSyncRepeats { syncFailure.withLock { $0 = error } }
                throw error
            }
        }
    }
}

/// A lock of ``SimulatedFileSystem``; released by the next crash.
final class SimulatedLock: FileLock {
    private let system: SimulatedFileSystem
    private let inode: Int
    private let generation: Int

    init(_ system: SimulatedFileSystem, inode: Int, generation: Int) {
        self.system = system
        self.inode = inode
        self.generation = generation
    }

    deinit {
        system.state.withLock { state in
            if state.generation == generation { state.locks.remove(inode) }
        }
    }
}
