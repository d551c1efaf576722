// SPDX-License-Identifier: Apache-2.0

internal import BrokerRuntime
internal import DequeModule
internal import Faults
internal import GRPCCore
internal import SwiftProtobuf
internal import Synchronization

/// The part of a client's stream that another server answers.
///
/// That server answers in the order of the requests. The window of the client's stream limits the
/// unanswered requests, and with them the memory of this one.
final class PassedStream<Request: Message, Response: Message>: Sendable {
    private struct State {
        var unanswered = Deque<PassedRequest<Response>>()
        /// The reason why no more requests are answered.
        var end: (any Error)?
    }

    let server: ServerDescription
    private let state = Mutex(State())
    private let requests = Mailbox<Request>()

    init(to server: ServerDescription) { self.server = server }

    /// Sends a request; for one caller at a time.
    ///
    /// - Parameter bytes: The request's share of the window.
    func send(_ request: Request, bytes: Int) -> PassedRequest<Response> {
        let pending = PassedRequest<Response>(bytes: bytes)
        let end = state.withLock { state in
            if state.end == nil { state.unanswered.append(pending) }
            return state.end
        }
        if let end {
            pending.complete(.failure(end))
        } else {
            requests.send(request)
        }
        return pending
    }

    /// Ends the requests.
    func finish() { requests.finish() }

    /// Runs until all requests are answered after ``finish()``, or the other server ends the stream.
    ///
    /// Errors reach the unanswered requests.
    func run(_ call: PassedCall, over relay: Relay) async {
        var end: any Error = Fault.connectionClosing
        do {
            try await relay.exchange(call, with: server) { writer in
                while let taken = await self.requests.next() {
                    try await writer.write(contentsOf: taken)
                }
            } _: { (answer: Response) in
                let request = self.state.withLock { $0.unanswered.popFirst() }
                guard let request else {
                    throw Fault(.unreachable, "\(self.server.name) sent an unexpected response")
                }
                request.complete(.success(answer))
            }
        } catch {
            end = error
        }
        self.end(end)
    }

    /// Fails the unanswered requests, and all later ones.
    func end(_ error: any Error) {
        let unanswered = state.withLock { state in
            state.end = state.end ?? error
            defer { state.unanswered = [] }
            return state.unanswered
        }
        for request in unanswered { request.complete(.failure(error)) }
    }
}

/// A request that another server answers.
final class PassedRequest<Answer: Sendable>: PendingAnswer {
    private struct State {
        var result: Result<Answer, any Error>?
        var waiter: CheckedContinuation<Result<Answer, any Error>, Never>?
    }

    private let state = Mutex(State())
    let bytes: Int

    init(bytes: Int) { self.bytes = bytes }

    func complete(_ result: Result<Answer, any Error>) {
        let waiter = state.withLock { state in
            state.result = result
            return state.waiter.take()
        }
        waiter?.resume(returning: result)
    }

    func answerNow() throws -> Answer? { try state.withLock { $0.result }?.get() }

    func answer() async throws -> Answer {
        // Not cancellable: the stream completes every request when it ends.
        try await withCheckedContinuation { continuation in
            let result = state.withLock { state in
                if state.result == nil { state.waiter = continuation }
                return state.result
            }
            if let result { continuation.resume(returning: result) }
        }.get()
    }
}
