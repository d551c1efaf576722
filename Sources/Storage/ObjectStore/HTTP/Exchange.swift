// SPDX-License-Identifier: Apache-2.0

internal import AsyncHTTPClient
internal import Dispatch
internal import NIOCore
internal import NIOHTTP1
internal import Synchronization

/// A response whose body is in memory.
struct Reply {
    /// A store's Content-Length reserves no more memory than this.
    private static let reservationMax = 256 << 20

    var status: UInt
    var headers: HTTPHeaders
    /// The body, in blocks of the expected size.
    var blocks: [[UInt8]] = []
    var size = 0
    /// Whether the body exceeded its limit, and was dropped.
    var isOversized = false

    /// The announced size of the body; 0 if there is none.
    fileprivate var length: Int {
        max(0, headers.first(name: "content-length").flatMap { Int($0) } ?? 0)
    }

    var body: [UInt8] { blocks.count == 1 ? blocks[0] : Array(blocks.joined()) }

    /// Whether the body is empty or white space.
    var isBlank: Bool { !isOversized && blocks.allSatisfy { $0.allSatisfy { $0 <= 0x20 } } }

    /// Whether the status is 200 although the body is an error, as stores and gateways send it.
    var hidesError: Bool {
        status == 200 && size <= Exchange.smallBodyMax && XMLElement(body)?.name == "Error"
    }

    /// Appends bytes to the body; the caller has checked the limit, also of the announced length.
    fileprivate mutating func append(_ bytes: UnsafeRawBufferPointer, blockSize: Int) {
        var rest = bytes[...]
        while !rest.isEmpty {
            if size.isMultiple(of: blockSize) {
                blocks.append([])
                blocks[blocks.count - 1].reserveCapacity(
                    min(max(0, length - size), blockSize, Self.reservationMax))
            }
            let piece = rest.prefix(blockSize - size % blockSize)
            blocks[blocks.count - 1].append(contentsOf: UnsafeRawBufferPointer(rebasing: piece))
            (rest, size) = (rest.dropFirst(piece.count), size + piece.count)
        }
    }
}

/// The state of one request, which an event loop writes and the calling thread waits for.
final class Exchange: HTTPClientResponseDelegate {
    /// The response of success.
    struct Expectation {
        /// The most bytes of its body.
        var sizeMax = Exchange.smallBodyMax
        /// The bytes in each block of its body.
        var blockSize = Int.max
    }

    struct State {
        var progress = ContinuousClock.now
        /// Set while the connection has room for more of the request's body.
        var writer: HTTPClient.Body.StreamWriter?
        var response: Reply?
        var isFinished = false
        var error: (any Error)?
    }

    private struct Oversized: Error {}

    /// The limit of errors, credentials and other bodies that are no objects or listings.
    static let smallBodyMax = 64 << 10

    let state = Mutex(State())
    let changed = DispatchSemaphore(value: 0)
    private let expected: Expectation

    init(expecting expected: Expectation) { self.expected = expected }

    /// Changes the state, and wakes the calling thread.
    func update(_ change: (inout State) -> Void) {
        state.withLock {
            $0.progress = .now
            change(&$0)
        }
        changed.signal()
    }

    func didReceiveHead(
        task: HTTPClient.Task<Void>, _ head: HTTPResponseHead
    ) -> EventLoopFuture<Void> {
        var response = Reply(status: head.status.code, headers: head.headers)
        response.isOversized = response.length > sizeMax(response)
        update { $0.response = response }
        return next(task, isOversized: response.isOversized)
    }

    func didReceiveBodyPart(
        task: HTTPClient.Task<Void>, _ buffer: ByteBuffer
    ) -> EventLoopFuture<Void> {
        let isOversized = state.withLock { state in
            state.progress = .now
            let room = state.response.map { sizeMax($0) - $0.size } ?? 0
            guard buffer.readableBytes <= room else {
                state.response?.isOversized = true
                state.response?.blocks = []
                return true
            }
            buffer.withUnsafeReadableBytes {
                state.response?.append($0, blockSize: expected.blockSize)
            }
            return false
        }
        return next(task, isOversized: isOversized)
    }

    func didFinishRequest(task: HTTPClient.Task<Void>) {}

    private func sizeMax(_ response: Reply) -> Int {
        switch response.status {
        case 206: expected.sizeMax
        // The body may be an error in place of the few bytes that are expected.
        case 200: max(expected.sizeMax, Self.smallBodyMax)
        default: Self.smallBodyMax
        }
    }

    private func next(_ task: HTTPClient.Task<Void>, isOversized: Bool) -> EventLoopFuture<Void> {
        isOversized
            ? task.eventLoop.makeFailedFuture(Oversized())
            : task.eventLoop.makeSucceededVoidFuture()
    }
}
