// SPDX-License-Identifier: Apache-2.0

internal import BrokerRuntime
internal import GRPCCore
internal import GRPCNIOTransportHTTP2Posix
internal import Glibc
internal import LogService
internal import Logging
internal import NIOPosix

/// The gRPC server on the socket in the data directory.
///
/// It has the same services as the port for gRPC clients, without TLS. A server that cannot have the
/// socket works without it.
struct LocalServer: Sendable {
    let server: Node.Server
    let serving: Task<Void, any Error>
    private let socket: LocalSocket

    /// Serves the socket of a node, if the node has one.
    init?(
        _ services: LogServices, of parts: NodeParts, on loops: MultiThreadedEventLoopGroup
    ) async {
        guard let socket = parts.localSocket else { return nil }
        let limits = parts.settings.limits
        let config = TransportSettings.make(
            limits,
            // Its own, so that clients of the ports cannot keep the administrator out.
            connections: ConnectionLimits(
                perAddressMax: limits.connectionsPerAddress, totalMax: limits.connectionsPerAddress),
            callers: services.callers, clients: parts.broker.clients,
            hangState: parts.broker.hangState, tls: nil, isLocal: true,
            logger: parts.logger)
        let server = Node.Server(
            transport: Node.Transport(
                // Open at once: the administrator may have to repair what the others wait for.
                listenerFactory: GRPCListener(
                    location: .socket(socket.path), loops: loops, gate: ClientGate(isOpen: true)),
                config: config),
            services: services.services, interceptors: services.interceptors)
        // Unstructured, as that of the port: clients are served before the node's `run` is called.
        let serving = Task { try await server.serve() }
        guard await server.transport.listeningAddress != nil else {
            let error = await serving.result.failure
            let cause = (error as? RuntimeError)?.cause ?? error
            socket.note(cause.map { "\($0)" } ?? "stopped", in: parts.logger)
            return nil
        }
        self.server = server
        self.serving = serving
        self.socket = socket
    }

    /// Waits until all calls have ended, and removes the socket's file.
    func finish() async {
        server.beginGracefulShutdown()
        _ = await serving.result
        // A file that stays is replaced by the next start.
        unlink(socket.path)
    }
}
