// SPDX-License-Identifier: Apache-2.0

internal import CSystemCalls
internal import Disk
internal import Glibc

/// The metadata of a file.
struct FileFacts: Sendable, Equatable {
    /// The device and inode numbers, which do not change with the file's name.
    struct Inode: Sendable, Equatable {
        var device: UInt64
        var number: UInt64
    }

    var inode: Inode
    var kind: FileStatus.Kind
    var size: UInt64

    init(_ facts: stat) {
        inode = Inode(device: UInt64(facts.st_dev), number: UInt64(facts.st_ino))
        size = UInt64(clamping: facts.st_size)
        kind =
            switch facts.st_mode & S_IFMT {
            case S_IFREG: .file
            case S_IFDIR: .directory
            default: .other
            }
    }
}

/// System calls that retry after interrupts, continue partial transfers, and convert failures to
/// errors with operation and path.
enum SystemCall {
    /// The maximum number of pieces in one vectored write (`IOV_MAX`).
    static let piecesMax = 1024

    /// Converts an `errno` value to an error.
    static func error(
        _ operation: FileError.Operation, _ path: String, code: Int32 = errno
    ) -> FileError {
        let reason: FileError.Reason =
            switch code {
            case ENOENT: .notFound
            case EEXIST, ENOTEMPTY: .exists
            case ENOSPC, EDQUOT: .noSpace
            case EACCES, EPERM: .permission
            case EROFS: .readOnly
            case EIO: .inputOutput
            case EMFILE, ENFILE: .descriptors
            case ENOMEM: .memory
            case ESTALE: .replaced
            default: .other
            }
        return FileError(operation, path, code: code, reason: reason)
    }

    /// Repeats a call while signals interrupt it.
    static func retrying<Result: SignedInteger>(
        _ operation: FileError.Operation, _ path: String, _ call: () -> Result
    ) throws(FileError) -> Result {
        while true {
            let result = call()
            if result >= 0 { return result }
            let code = errno
            guard code == EINTR else { throw error(operation, path, code: code) }
        }
    }

    static func facts(
        of descriptor: Int32, _ operation: FileError.Operation, _ path: String
    ) throws(FileError) -> FileFacts {
        var facts = stat()
        _ = try retrying(operation, path) { fstat(descriptor, &facts) }
        return FileFacts(facts)
    }

    /// Whether a path refers to the open file; true if that cannot be determined.
    static func isOpen(_ descriptor: Int32, under path: String) -> Bool {
        var opened = stat()
        var there = stat()
        guard fstat(descriptor, &opened) == 0 else { return true }
        guard lstat(path, &there) == 0 else { return errno != ENOENT && errno != ENOTDIR }
        return FileFacts(opened).inode == FileFacts(there).inode
    }

    /// Whether a path may be a directory; true if that cannot be determined.
    static func mayHaveChildren(_ path: String) -> Bool {
        var facts = stat()
        return lstat(path, &facts) != 0 || FileFacts(facts).kind != .file
    }

    static func truncate(_ descriptor: Int32, to size: UInt64, _ path: String) throws(FileError) {
        let length = try fileOffset(size, plus: 0, .truncate, path)
        _ = try retrying(.truncate, path) { ftruncate(descriptor, length) }
    }

    /// Reads until the buffer is full or the file ends.
    static func read(
        _ descriptor: Int32, into buffer: UnsafeMutableRawBufferPointer, at position: UInt64,
        _ path: String
    ) throws(FileError) -> Int {
        var done = 0
        while done < buffer.count {
            let rest = UnsafeMutableRawBufferPointer(rebasing: buffer[done...])
            let offset = try fileOffset(position, plus: done, .read, path)
            let count = try retrying(.read, path) {
                pread(descriptor, rest.baseAddress, rest.count, offset)
            }
            if count == 0 { break }
            done += count
        }
        return done
    }

    /// Reads from the page cache; `nil` if the read would block on the device.
    static func readCached(
        _ descriptor: Int32, into buffer: UnsafeMutableRawBufferPointer, at position: UInt64,
        _ path: String
    ) throws(FileError) -> Int? {
        guard !buffer.isEmpty else { return 0 }
        let offset = try fileOffset(position, plus: 0, .read, path)
        var count: Int
        repeat {
            count = cordwood_pread_cached(
                descriptor, buffer.baseAddress, buffer.count, Int64(offset))
        } while count < 0 && errno == EINTR
        if count == buffer.count { return count }
        if count < 0 {
            let code = errno
            guard code == EAGAIN || code == EOPNOTSUPP || code == ENOSYS else {
                throw error(.read, path, code: code)
            }
            return nil
        }
        // A short read means the end of the file, or that the next page is not cached.
        let size = try facts(of: descriptor, .read, path).size
        return position + UInt64(count) >= size ? count : nil
    }

    /// Writes all pieces consecutively.
    static func write(
        _ descriptor: Int32, _ pieces: [UnsafeRawBufferPointer], at position: UInt64,
        _ path: String
    ) throws(FileError) {
        try withUnsafeTemporaryAllocation(of: iovec.self, capacity: pieces.count) {
            room throws(FileError) in
            var count = 0
            for piece in pieces where !piece.isEmpty {
                let start = UnsafeMutableRawPointer(mutating: piece.baseAddress)
                room.initializeElement(at: count, to: iovec(iov_base: start, iov_len: piece.count))
                count += 1
            }
            try write(descriptor, vectors: room.extracting(..<count), at: position, path)
        }
    }

    private static func write(
        _ descriptor: Int32, vectors: UnsafeMutableBufferPointer<iovec>, at position: UInt64,
        _ path: String
    ) throws(FileError) {
        var first = 0
        var done = 0
        while first < vectors.count {
            let offset = try fileOffset(position, plus: done, .write, path)
            let window = min(vectors.count - first, piecesMax)
            let count = try retrying(.write, path) {
                pwritev(descriptor, vectors.baseAddress.map { $0 + first }, Int32(window), offset)
            }
            // A device that writes nothing and reports no error would cause an endless loop.
            guard count > 0 else { throw error(.write, path, code: EIO) }
            done += count
            advance(vectors, &first, by: count)
        }
    }

    /// Skips the written bytes at the front of the pieces.
    private static func advance(
        _ vectors: UnsafeMutableBufferPointer<iovec>, _ first: inout Int, by count: Int
    ) {
        var rest = count
        while rest > 0 {
            let length = vectors[first].iov_len
            guard rest < length else {
                rest -= length
                first += 1
                continue
            }
            vectors[first].iov_base = vectors[first].iov_base.map { $0 + rest }
            vectors[first].iov_len = length - rest
            rest = 0
        }
    }

    /// Converts a position to `off_t`; throws if it is out of range.
    static func fileOffset(
        _ position: UInt64, plus count: Int, _ operation: FileError.Operation, _ path: String
    ) throws(FileError) -> off_t {
        let (sum, isOver) = position.addingReportingOverflow(UInt64(count))
        guard !isOver, let offset = off_t(exactly: sum) else {
            throw error(operation, path, code: EFBIG)
        }
        return offset
    }

    static func syncFileSystem(_ descriptor: Int32, _ path: String) throws(FileError) {
        _ = try retrying(.syncAll, path) { cordwood_syncfs(descriptor) }
    }

    /// Closes a descriptor, ignoring errors: its writes are already synced or given up.
    static func close(_ descriptor: Int32) {
        _ = Glibc.close(descriptor)
    }
}
