// SPDX-License-Identifier: Apache-2.0

internal import Faults
internal import GRPCCore
internal import LogAPI
internal import SwiftProtobuf

/// grpc.health.v1.Health: reports SERVING unless the server is stopping or a service does not work.
struct HealthService: Grpc_Health_V1_Health.ServiceProtocol {
    private let services: [String]
    private let drain: ServiceDrain
    private let checkInterval: Duration
    private let obstacles: @Sendable () -> [String]
    private let isServing: @Sendable (String) -> Bool

    /// Creates a health service.
    ///
    /// - Parameters:
    ///   - services: The known services; the empty name, for the whole server, is always known.
    ///   - checkInterval: The interval in which a Watch calls `isServing`.
    ///   - obstacles: The reasons why the server is not ready, for ``LogAPI/ReadinessCheck``.
    ///   - isServing: Whether a service works; the empty name stands for the whole server.
    init(
        services: [String], drain: ServiceDrain, checkInterval: Duration,
        obstacles: @escaping @Sendable () -> [String] = { [] },
        isServing: @escaping @Sendable (String) -> Bool
    ) {
        self.services = services
        self.drain = drain
        self.checkInterval = checkInterval
        self.obstacles = obstacles
        self.isServing = isServing
    }

    func check(
        request: ServerRequest<Grpc_Health_V1_HealthCheckRequest>, context: ServerContext
    ) async throws -> ServerResponse<Grpc_Health_V1_HealthCheckResponse> {
        let service = request.message.service
        guard knows(service) else {
            throw RPCError(code: .notFound, message: "no such service")
        }
        if service == ReadinessCheck.service { return readiness() }
        return ServerResponse(message: .with { $0.status = status(of: service) })
    }

    func watch(
        request: ServerRequest<Grpc_Health_V1_HealthCheckRequest>, context: ServerContext
    ) async throws -> StreamingServerResponse<Grpc_Health_V1_HealthCheckResponse> {
        let service = request.message.service
        let lifetime = CallLifetime(drain: drain, metadata: request.metadata)
        return StreamingServerResponse { writer in
            try await withStatus { try await report(service, to: writer, in: lifetime) }
            return [:]
        }
    }

    private func readiness() -> ServerResponse<Grpc_Health_V1_HealthCheckResponse> {
        let words = obstacles()
        var metadata = Metadata()
        if !words.isEmpty {
            metadata.addString(words.joined(separator: ","), forKey: ReadinessCheck.header)
        }
        return ServerResponse(
            message: .with { $0.status = words.isEmpty ? .serving : .notServing },
            metadata: metadata)
    }

    private func knows(_ service: String) -> Bool {
        service.isEmpty || service == ReadinessCheck.service || services.contains(service)
    }

    private func status(
        of service: String
    ) -> Grpc_Health_V1_HealthCheckResponse.ServingStatus {
        let works = service == ReadinessCheck.service ? obstacles().isEmpty : isServing(service)
        return !drain.hasBegun && works ? .serving : .notServing
    }

    /// Sends the status, then each change of it, until the call ends.
    private func report(
        _ service: String, to writer: RPCWriter<Grpc_Health_V1_HealthCheckResponse>,
        in lifetime: CallLifetime
    ) async throws {
        let isKnown = knows(service)
        var last: Grpc_Health_V1_HealthCheckResponse.ServingStatus?
        while true {
            let status = isKnown ? status(of: service) : .serviceUnknown
            if status != last {
                try await writer.write(.with { $0.status = status })
                last = status
            }
            do {
                // A disk does not report that it is full, so poll it.
                try await lifetime.run { try await Task.sleep(for: checkInterval) }
            } catch let fault as Fault where fault.code == .shuttingDown && drain.hasBegun {
                if isKnown, last != .notServing {
                    try await writer.write(.with { $0.status = .notServing })
                }
                throw fault
            }
        }
    }
}
