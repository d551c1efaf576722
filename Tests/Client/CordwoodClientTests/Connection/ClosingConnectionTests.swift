// SPDX-License-Identifier: Apache-2.0

import GRPCCore
import Synchronization
import Testing

@testable import CordwoodClient

@Suite("Calls that begin on a closing connection", .timeLimit(.minutes(10)))
struct ClosingConnectionTests {
    private static let refusal =
        "Stream unexpectedly closed: received RST_STREAM frame (0x7: refused stream)."

    /// Fails the first call of a method without accepting it, in the transport's words.
    private final class FirstCallLoss: ServerInterceptor {
        let method: String
        let message: String
        let calls = Atomic(0)

        init(of method: String, _ message: String) {
            self.method = method
            self.message = message
        }

        func intercept<Input: Sendable, Output: Sendable>(
            request: StreamingServerRequest<Input>, context: ServerContext,
            next:
                @concurrent @Sendable (StreamingServerRequest<Input>, ServerContext) async throws ->
                StreamingServerResponse<Output>
        ) async throws -> StreamingServerResponse<Output> {
            guard context.descriptor.method == method,
                calls.add(1, ordering: .relaxed).oldValue == 0
            else { return try await next(request, context) }
            for try await _ in request.messages { break }
            throw RPCError(code: .unavailable, message: message)
        }
    }

    @Test(
        "the batches of a refused stream are not in doubt",
        arguments: ProducerOptions.Guarantee.allCases)
    func stream(guarantee: ProducerOptions.Guarantee) async throws {
        let log = FakeLog(topic: "t")
        let loss = FirstCallLoss(of: "ProduceStream", Self.refusal)
        try await withFakeServer(log, interceptors: [loss]) { client, _ in
            let options = ProducerOptions(linger: .zero, guarantee: guarantee)
            try await client.withProducer("t", options) { producer in
                try await producer.sendAndWait(Record("a"))
                #expect(producer.progress == ProducerProgress(storedCount: 1))
            }
        }
        #expect(try log.texts() == ["a"])
        let calls = loss.calls.load(ordering: .relaxed)
        #expect(calls == 2)
    }

    @Test(
        "a server's error is not taken for the transport's because of a name in it",
        arguments: ["refused stream", "no subchannel available", "Stream unexpectedly closed"])
    func usersText(name: String) {
        let error = CordwoodError(.groupNotFound, "the group \(name) does not exist")
        #expect(!error.isFromClosing && !error.isFromLostStream)
        let lost = CordwoodError(RPCError(code: .unavailable, message: name), server: "s")
        #expect(lost.isFromClosing || lost.isFromLostStream)
    }

    @Test(
        "a call that was not sent is retried",
        arguments: [
            "Channel isn't ready, no subchannel available.", "subchannel isn't ready",
            refusal,
        ])
    func unsent(message: String) async throws {
        let log = FakeLog(topic: "t")
        let loss = FirstCallLoss(of: "Produce", message)
        try await withFakeServer(log, interceptors: [loss]) { client, _ in
            try await client.produce("t", Record("a"))
        }
        #expect(try log.texts() == ["a"])
        let calls = loss.calls.load(ordering: .relaxed)
        #expect(calls == 2)
    }
}
