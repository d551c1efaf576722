// SPDX-License-Identifier: Apache-2.0

internal import CSystemCalls
internal import Disk
internal import Glibc
internal import Synchronization

/// The state shared by all files of a file system.
struct DescriptorOwner: Sendable {
    let budget: DescriptorBudget
    let syncer: EarlySyncer
    let names = Namespace()
    let shortage = Shortage()

    /// Marks a descriptor as used, opening its file if necessary.
    func enter(_ descriptor: Descriptor) throws(FileError) -> Int32 {
        if let number = descriptor.enter() { return number }
        do throws(FileError) {
            return try opening { () throws(FileError) in try open(descriptor) }
        } catch {
            // Another thread may have opened the file meanwhile, in order to remove it.
            if let number = descriptor.enter() { return number }
            throw error
        }
    }

    /// Runs a call that opens a descriptor.
    ///
    /// If the system has none left, closes idle descriptors or waits briefly for others to be
    /// closed, and retries.
    func opening<Result>(_ call: () throws(FileError) -> Result) throws(FileError) -> Result {
        while true {
            do throws(FileError) {
                let result = try call()
                shortage.end()
                return result
            } catch {
                guard error.isShortage, budget.makeRoom() || shortage.wait() else { throw error }
            }
        }
    }

    private func open(_ descriptor: Descriptor) throws(FileError) -> Int32 {
        let opened = try names.open(descriptor)
        let (number, spare) = descriptor.install(opened.number, opened.identity)
        if let spare { SystemCall.close(spare) }
        budget.place(descriptor)
        return number
    }

    /// Runs a call with an open descriptor.
    func using<Result>(
        _ descriptor: Descriptor, _ call: (Int32) throws(FileError) -> Result
    ) throws(FileError) -> Result {
        let number = try enter(descriptor)
        defer { descriptor.leave() }
        return try call(number)
    }

    /// Runs a call that changes the file, and keeps the descriptor open until the next sync.
    func writing(
        _ descriptor: Descriptor, _ call: (Int32) throws(FileError) -> Void
    ) throws(FileError) {
        if !descriptor.state.withLock({ $0.isDirty }) { syncer.makeRoom() }
        try using(descriptor) { number throws(FileError) in
            if descriptor.countWrite() { budget.place(descriptor) }
            // A sync may begin and end during the call.
            defer { if descriptor.countWrite() { budget.place(descriptor) } }
            try call(number)
        }
    }
}

/// A file of ``PosixFileSystem``.
final class PosixFile: File {
    private let descriptor: Descriptor
    private let owner: DescriptorOwner
    /// Whether blocks can bypass the page cache; `nil` before the first ones.
    private let allowsDirect = Mutex<Bool?>(nil)

    private static let blockSize = 4096

    var path: String { descriptor.path }

    /// - Parameter staysOpen: Whether the budget must not close the descriptor.
    init(
        _ path: String, _ mode: OpenMode, _ owner: DescriptorOwner, staysOpen: Bool
    ) throws(FileError) {
        self.owner = owner
        descriptor = owner.names.makeDescriptor(path, mode, staysOpen: staysOpen)
        // If this throws, `deinit` still runs and removes the descriptor.
        _ = try owner.enter(descriptor)
        descriptor.leave()
    }

    deinit {
        owner.names.forget(descriptor)
        owner.budget.discard(descriptor)
    }

    func size() throws(FileError) -> UInt64 {
        try owner.using(descriptor) { number throws(FileError) in
            try SystemCall.facts(of: number, .status, path).size
        }
    }

    func read(into buffer: UnsafeMutableRawBufferPointer, at position: UInt64)
        throws(FileError) -> Int
    {
        try owner.using(descriptor) { number throws(FileError) in
            try SystemCall.read(number, into: buffer, at: position, path)
        }
    }

    func readIfCached(into buffer: UnsafeMutableRawBufferPointer, at position: UInt64)
        throws(FileError) -> Int?
    {
        // Opening the file may block on the device, so treat a closed descriptor as not cached.
        guard let number = descriptor.enter() else { return nil }
        defer { descriptor.leave() }
        return try SystemCall.readCached(number, into: buffer, at: position, path)
    }

    func bytesOnDisk(at position: UInt64, count: Int) -> [UInt8]? {
        guard let offset = Int64(exactly: position) else { return nil }
        var bytes = [UInt8](repeating: 0, count: count)
        let found = try? owner.using(descriptor) {
            cordwood_pread_direct($0, &bytes, count, offset)
        }
        guard let found, found >= 0 else { return nil }
        bytes.removeLast(count - found)
        return bytes
    }

    func write(_ pieces: [UnsafeRawBufferPointer], at position: UInt64) throws(FileError) {
        try owner.writing(descriptor) { number throws(FileError) in
            try SystemCall.write(number, pieces, at: position, path)
        }
    }

    func writeBlocks(_ pieces: [[UInt8]], at position: UInt64) throws(FileError) {
        let blockCount = pieces.reduce(Self.blockSize - 1) { $0 + $1.count } / Self.blockSize
        let aligned = UnsafeMutableRawBufferPointer.allocate(
            byteCount: blockCount * Self.blockSize, alignment: Self.blockSize)
        defer { aligned.deallocate() }
        var rest = aligned[...]
        for piece in pieces {
            piece.withUnsafeBytes {
                UnsafeMutableRawBufferPointer(rebasing: rest).copyMemory(from: $0)
            }
            rest = rest.dropFirst(piece.count)
        }
        rest.initializeMemory(as: UInt8.self, repeating: 0)
        try owner.writing(descriptor) { number throws(FileError) in
            let isAllowed = allowsDirect.withLock { known in
                if known == nil { known = cordwood_allows_direct(number) != 0 }
                return known == true
            }
            let isDirect = isAllowed && cordwood_set_direct(number, 1) == 0
            // Removing the flag from an open descriptor cannot fail.
            defer { if isDirect { cordwood_set_direct(number, 0) } }
            try SystemCall.write(number, [UnsafeRawBufferPointer(aligned)], at: position, path)
        }
    }

    func truncate(to size: UInt64) throws(FileError) {
        try owner.writing(descriptor) { number throws(FileError) in
            try SystemCall.truncate(number, to: size, path)
        }
    }

    func trimZeros(to size: UInt64) throws(FileError) {
        // No data can be lost, so the descriptor stays closable.
        try owner.using(descriptor) { number throws(FileError) in
            try SystemCall.truncate(number, to: size, path)
        }
    }

    var isInPlace: Bool {
        guard let number = descriptor.enter() else { return canBeReopened }
        defer { descriptor.leave() }
        return SystemCall.isOpen(number, under: descriptor.location)
    }

    /// Whether the path still leads to the closed file; true if that cannot be determined.
    private var canBeReopened: Bool {
        do throws(FileError) {
            // Keeping the descriptor would displace one that is in use.
            SystemCall.close(try owner.names.open(descriptor).number)
            return true
        } catch {
            return ![ENOENT, ENOTDIR, ESTALE, ELOOP, EISDIR].contains(error.code)
        }
    }

    func sync() throws(FileError) {
        defer { owner.budget.place(descriptor) }
        try descriptor.syncing.withLock { _ throws(FileError) in
            guard !descriptor.takeEarlySync() else { return }
            _ = try descriptor.beginSync()
            do throws(FileError) {
                try owner.using(descriptor) { number throws(FileError) in
                    try descriptor.sync(number)
                }
            } catch {
                // Also if the file cannot be opened, later syncs have to fail.
                descriptor.failSync(error)
                throw error
            }
        }
    }
}
