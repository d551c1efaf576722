// SPDX-License-Identifier: Apache-2.0

internal import Admin
internal import GRPCCore
internal import GRPCInProcessTransport
internal import LogService

/// The gRPC services for the admin port, without a socket in between.
struct InnerServices: Sendable {
    private let server: GRPCServer<InProcessTransport.Server>
    private let client: ServiceCalls.Client
    private let serving: Task<Void, any Error>
    private let connecting: Task<Void, any Error>
    /// The services, for callers of other ports.
    let calls: ServiceCalls

    init(_ services: LogServices) {
        let transport = InProcessTransport()
        let server = GRPCServer(
            transport: transport.server, services: services.services,
            interceptors: services.inProcessInterceptors)
        let client = GRPCClient(transport: transport.client)
        self.server = server
        self.client = client
        // Unstructured: they end in `finish`.
        serving = Task { try await server.serve() }
        connecting = Task { try await client.runConnections() }
        let callers = services.callers
        calls = ServiceCalls(
            client,
            add: { [CallerTable.key: "\(callers.add(inProcess: $0, pace: $1))"] },
            remove: { metadata in
                let number = metadata[stringValues: CallerTable.key].first { _ in true }
                if let number = number.flatMap({ UInt64($0) }) { callers.remove(number) }
            })
    }

    /// Waits until all calls have ended.
    func finish() async {
        client.beginGracefulShutdown()
        server.beginGracefulShutdown()
        _ = await connecting.result
        _ = await serving.result
    }
}
