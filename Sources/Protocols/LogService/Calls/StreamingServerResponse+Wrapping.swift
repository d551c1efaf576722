// SPDX-License-Identifier: Apache-2.0

internal import GRPCCore

extension StreamingServerResponse {
    typealias Produce = @Sendable (RPCWriter<Message>) async throws -> Metadata

    /// The response with code around its producer, which runs after an interceptor has returned.
    func wrappingProducer(
        _ wrapper:
            @escaping @Sendable (@escaping Produce, RPCWriter<Message>) async throws ->
            Metadata
    ) -> Self {
        guard case .success(var contents) = accepted else { return self }
        let produce = contents.producer
        contents.producer = { try await wrapper(produce, $0) }
        return Self(accepted: .success(contents))
    }
}

extension RPCWriter {
    /// A writer that runs a step before each write, which fails with the step.
    func preceded(by step: @escaping @Sendable () async throws -> Void) -> Self {
        Self(wrapping: PrecededWriter(base: self, step: step))
    }
}

private struct PrecededWriter<Element: Sendable>: RPCWriterProtocol {
    let base: RPCWriter<Element>
    let step: @Sendable () async throws -> Void

    func write(_ element: Element) async throws {
        try await step()
        try await base.write(element)
    }

    func write(contentsOf elements: some Sequence<Element>) async throws {
        try await step()
        try await base.write(contentsOf: Array(elements))
    }
}
