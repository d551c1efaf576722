// SPDX-License-Identifier: Apache-2.0

internal import LogAPI

/// Whether a server accepts requests.
public enum ServerHealth: Sendable, Hashable {
    /// The server produces and consumes.
    case serving
    /// The server answers but accepts no work: it is starting or stopping, or its disk failed.
    case notServing
}

extension CordwoodClient {
    /// Queries the server's health over the standard `grpc.health.v1` protocol.
    ///
    /// Of several configured servers, the first one that responds is asked.
    ///
    /// - Throws: ``CordwoodError/Code/unreachable`` if no server answers.
    public func health() async throws(CordwoodError) -> ServerHealth {
        let answer = try await servers.firstResponding().call(Grpc_Health_V1_HealthCheckRequest())
        return answer.status == .serving ? .serving : .notServing
    }
}
