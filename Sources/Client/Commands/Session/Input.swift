// SPDX-License-Identifier: Apache-2.0

internal import Faults
internal import Glibc

/// A source of bytes: standard input, or a file.
public final class Input: Sendable {
    /// The name for messages.
    let name: String
    /// Whether the input is a terminal.
    let isTerminal: Bool
    /// The size in bytes; `nil` if it is unknown.
    let byteCount: Int?
    private let source: @Sendable (Int) throws -> [UInt8]
    /// Returns to the first byte; `nil` unless the input is a regular file.
    private let restart: (@Sendable () throws -> Void)?
    private let calls = BlockingCalls(label: "input")

    /// Creates an input that reads up to the given number of bytes from `source`; none mean the
    /// end.
    public convenience init(
        name: String, isTerminal: Bool = false, byteCount: Int? = nil,
        source: @escaping @Sendable (Int) throws -> [UInt8]
    ) {
        self.init(
            name: name, isTerminal: isTerminal, byteCount: byteCount, restart: nil, source: source)
    }

    private init(
        name: String, isTerminal: Bool, byteCount: Int?, restart: (@Sendable () throws -> Void)?,
        source: @escaping @Sendable (Int) throws -> [UInt8]
    ) {
        self.restart = restart
        self.name = name
        self.isTerminal = isTerminal
        self.byteCount = byteCount
        self.source = source
    }

    /// Whether the input can be read twice.
    var canRewind: Bool { restart != nil }

    /// Returns to the first byte, if the input can be read twice.
    func rewind() throws { try restart?() }

    /// Reads up to `count` bytes; none mean the end.
    func read(upTo count: Int) async throws -> [UInt8] {
        let source = source
        return try await calls.run { try source(count) }
    }

    /// Reads everything up to the end.
    ///
    /// - Throws: ``Faults/ErrorCode/inputUnreadable`` if there are more bytes than `limit`.
    func readAll(limit: Int) async throws -> [UInt8] {
        var bytes: [UInt8] = []
        while true {
            let piece = try await read(upTo: 1 << 20)
            if piece.isEmpty { return bytes }
            if bytes.isEmpty { bytes = piece } else { bytes += piece }
            guard bytes.count <= limit else {
                throw Fault(.inputUnreadable, "\(name) exceeds \(limit) bytes")
            }
        }
    }

    /// Creates an input for a descriptor, which stays open.
    static func descriptor(_ number: Int32, name: String) -> Input {
        var status = stat()
        let isFile = fstat(number, &status) == 0 && status.st_mode & S_IFMT == S_IFREG
        let start = isFile ? lseek(number, 0, SEEK_CUR) : -1
        let restart: @Sendable () throws -> Void = {
            guard lseek(number, start, SEEK_SET) < 0 else { return }
            throw Fault(
                .inputUnreadable,
                "\(name) cannot be read again: \(String(cString: strerror(errno)))")
        }
        return Input(
            name: name, isTerminal: isatty(number) == 1,
            byteCount: isFile ? Int(status.st_size) : nil, restart: start >= 0 ? restart : nil
        ) { count in
            try Self.read(number, upTo: count, name: name)
        }
    }

    /// Opens a file.
    static func file(_ path: String) throws -> Input {
        let number = Glibc.open(path, O_RDONLY | O_CLOEXEC)
        guard number >= 0 else {
            throw Fault(
                .inputUnreadable, "\(path) cannot be read: \(String(cString: strerror(errno)))")
        }
        var status = stat()
        if fstat(number, &status) == 0, status.st_mode & S_IFMT == S_IFDIR {
            Glibc.close(number)
            throw Fault(.inputUnreadable, "\(path) is a directory")
        }
        posix_fadvise(number, 0, 0, POSIX_FADV_SEQUENTIAL)
        return descriptor(number, name: path)
    }

    private static func read(_ number: Int32, upTo count: Int, name: String) throws -> [UInt8] {
        while true {
            var code: Int32 = 0
            let bytes = [UInt8](unsafeUninitializedCapacity: count) { buffer, filled in
                let result = Glibc.read(number, buffer.baseAddress, count)
                code = result < 0 ? errno : 0
                filled = max(0, result)
            }
            if code == 0 { return bytes }
            if code == EAGAIN {
                var poll = pollfd(fd: number, events: Int16(POLLIN), revents: 0)
                _ = Glibc.poll(&poll, 1, -1)
            } else if code != EINTR {
                throw Fault(
                    .inputUnreadable, "\(name) cannot be read: \(String(cString: strerror(code)))")
            }
        }
    }
}
