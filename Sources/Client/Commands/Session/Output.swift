// SPDX-License-Identifier: Apache-2.0

internal import Faults
internal import Glibc

/// Standard output, for data only.
public final class Output: Sendable {
    /// The error when the reader has closed the output, which ends the verb without a failure.
    package struct ReaderIsGone: Error {}

    /// Whether the output is a terminal.
    let isTerminal: Bool
    /// Whether the output is a regular file, so that progress can be shown on the terminal.
    ///
    /// The reader of a pipe may print on the same terminal, where progress would interfere.
    let isFile: Bool
    private let sink: @Sendable ([UInt8]) throws -> Void
    private let calls = BlockingCalls(label: "output")

    /// Creates an output that passes bytes to `sink`, in order.
    public init(
        isTerminal: Bool, isFile: Bool = false, sink: @escaping @Sendable ([UInt8]) throws -> Void
    ) {
        self.isTerminal = isTerminal
        self.isFile = isFile
        self.sink = sink
    }

    /// Creates an output for a descriptor.
    static func descriptor(_ number: Int32) -> Output {
        var status = stat()
        let isFile = fstat(number, &status) == 0 && status.st_mode & S_IFMT == S_IFREG
        return Output(isTerminal: isatty(number) == 1, isFile: isFile) { bytes in
            try Self.write(bytes, to: number)
        }
    }

    /// Writes bytes, and waits until the system has accepted them.
    func write(_ bytes: [UInt8]) async throws {
        guard !bytes.isEmpty else { return }
        let sink = sink
        try await calls.run { try sink(bytes) }
    }

    package func write(_ text: String) async throws { try await write(Array(text.utf8)) }

    /// Writes text synchronously, for callers that cannot await.
    package func writeNow(_ text: String) {
        // The only caller is a server, which continues even if its output is closed.
        try? sink(Array(text.utf8))
    }

    private static func write(_ bytes: [UInt8], to number: Int32) throws {
        var rest = bytes[...]
        while !rest.isEmpty {
            let count = rest.withUnsafeBytes { Glibc.write(number, $0.baseAddress, $0.count) }
            if count >= 0 {
                rest = rest.dropFirst(count)
            } else if errno == EPIPE {
                throw ReaderIsGone()
            } else if errno == EAGAIN {
                var poll = pollfd(fd: number, events: Int16(POLLOUT), revents: 0)
                _ = Glibc.poll(&poll, 1, -1)
            } else if errno != EINTR {
                throw Fault(
                    .outputFailed, "cannot write the output: \(String(cString: strerror(errno)))")
            }
        }
    }
}
