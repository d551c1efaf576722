// SPDX-License-Identifier: Apache-2.0

internal import BrokerRuntime
internal import Faults
internal import GRPCCore
internal import SwiftProtobuf
internal import Synchronization

/// The streams to other servers that belong to one stream of a client.
final class PassedStreams<Request: Message, Response: Message>: Sendable {
    typealias Stream = PassedStream<Request, Response>

    private struct State {
        var streams: [UInt32: Stream] = [:]
        var hasEnded = false
    }

    private let relay: Relay
    private let call: PassedCall
    private let lifetime: CallLifetime
    private let state = Mutex(State())
    /// The streams that are to be run.
    private let opened = Mailbox<Stream>()

    init(_ relay: Relay, _ context: ServerContext, _ metadata: Metadata, in scope: RequestScope) {
        self.relay = relay
        call = PassedCall(context, metadata, in: scope)
        // While this server stops, the others may answer what they have received.
        lifetime = CallLifetime(drain: nil, metadata: metadata)
    }

    /// The stream to a server, which its first request opens.
    func stream(to server: ServerDescription) -> Stream {
        let (stream, isNew, hasEnded) = state.withLock { state in
            if let known = state.streams[server.number] { return (known, false, state.hasEnded) }
            let new = Stream(to: server)
            state.streams[server.number] = new
            return (new, true, state.hasEnded)
        }
        if hasEnded {
            stream.end(Fault.connectionClosing)
        } else if isNew {
            opened.send(stream)
        }
        return stream
    }

    /// Runs the client's stream, with the streams to other servers beside it.
    ///
    /// - Parameter body: Returns when all requests are answered.
    func run(_ body: @escaping @Sendable () async throws -> Void) async throws {
        try await withThrowingTaskGroup(of: Void.self) { group in
            group.addTask {
                // A stream may have been opened that will not run any more.
                defer { self.end() }
                try await self.lifetime.run { await self.runStreams() }
            }
            group.addTask {
                try await body()
                self.opened.finish()
                for stream in self.state.withLock({ Array($0.streams.values) }) { stream.finish() }
            }
            // Unlike `waitForAll`, this ends everything at the first error.
            for try await _ in group {}
        }
    }

    private func runStreams() async {
        await withDiscardingTaskGroup { group in
            while let streams = await opened.next() {
                for stream in streams {
                    group.addTask { await stream.run(self.call, over: self.relay) }
                }
            }
        }
    }

    private func end() {
        let streams = state.withLock { state in
            state.hasEnded = true
            return Array(state.streams.values)
        }
        for stream in streams { stream.end(Fault.connectionClosing) }
    }
}
