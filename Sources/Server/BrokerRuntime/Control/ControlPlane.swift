// SPDX-License-Identifier: Apache-2.0

internal import Completions
internal import ControlCore
internal import Faults
internal import Threading

/// The way to a server's ``ControlCore/ControlNode`` from other threads.
final class ControlPlane: Sendable {
    /// A command for the ``ControlThread``.
    enum Command: Sendable {
        case input(ControlInput)
        /// Begins a request, or answers a peer call.
        case request(@Sendable (ControlNode) -> Void)
        /// The metadata log has new records, or another leader.
        case metadataChanged
        case stop

        var isMetadataChange: Bool { if case .metadataChanged = self { true } else { false } }
    }

    let queue = BlockingQueue<Command>()

    /// Runs an operation of the control plane, and returns its result.
    ///
    /// A cancelled caller does not wait for it; the operation goes on.
    func request<Value: Sendable>(
        _ operation:
            @escaping @Sendable (ControlNode, @escaping Completion<Value>) throws(Fault) -> Void
    ) async throws(Fault) -> Value {
        try await submit { node, reply in node.request(operation, reply: reply) }
    }

    /// Has the control plane answer a call of a server.
    func answer(kind: UInt16, payload: [UInt8], from caller: PeerCaller) async throws(Fault)
        -> [UInt8]
    {
        try await submit { $0.answer(kind: kind, payload: payload, from: caller, reply: $1) }
    }

    private func submit<Value: Sendable>(
        _ begin: @escaping @Sendable (ControlNode, @escaping Completion<Value>) -> Void
    ) async throws(Fault) -> Value {
        let reply = Reply<Value>()
        guard queue.push(.request { begin($0, reply.deliver) }) else { throw .stopping }
        return try await reply.value()
    }
}
