// SPDX-License-Identifier: Apache-2.0

internal import AsyncHTTPClient
internal import Dispatch
internal import NIOCore
internal import NIOHTTP1
internal import Synchronization

/// A response whose body is in memory.
struct Reply {
    var status: UInt
    var headers: HTTPHeaders
    var body: [UInt8] = []
    /// Whether the body exceeded its limit, and was dropped.
    var isOversized = false
}

/// The state of one request, which an event loop writes and the calling thread waits for.
final class Exchange: HTTPClientResponseDelegate {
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
    /// A store's Content-Length reserves no more memory than this.
    private static let reservationMax = 256 << 20

    let state = Mutex(State())
    let changed = DispatchSemaphore(value: 0)
    private let expected: (status: UInt, sizeMax: Int)

    init(expecting expected: (status: UInt, sizeMax: Int)) { self.expected = expected }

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
        let length = head.headers.first(name: "content-length").flatMap { Int($0) } ?? 0
        response.isOversized = length > sizeMax(response)
        if !response.isOversized { response.body.reserveCapacity(min(length, Self.reservationMax)) }
        update { $0.response = response }
        return next(task, isOversized: response.isOversized)
    }

    func didReceiveBodyPart(
        task: HTTPClient.Task<Void>, _ buffer: ByteBuffer
    ) -> EventLoopFuture<Void> {
        let isOversized = state.withLock { state in
            state.progress = .now
            let room = state.response.map { sizeMax($0) - $0.body.count } ?? 0
            guard buffer.readableBytes <= room else {
                state.response?.isOversized = true
                state.response?.body = []
                return true
            }
            buffer.withUnsafeReadableBytes { state.response?.body.append(contentsOf: $0) }
            return false
        }
        return next(task, isOversized: isOversized)
    }

    func didFinishRequest(task: HTTPClient.Task<Void>) {}

    private func sizeMax(_ response: Reply) -> Int {
        response.status == expected.status ? expected.sizeMax : Self.smallBodyMax
    }

    private func next(_ task: HTTPClient.Task<Void>, isOversized: Bool) -> EventLoopFuture<Void> {
        isOversized
            ? task.eventLoop.makeFailedFuture(Oversized())
            : task.eventLoop.makeSucceededVoidFuture()
    }
}
