// SPDX-License-Identifier: Apache-2.0

internal import GRPCCore
internal import LogAPI

extension CordwoodClient {
    /// Returns a word for each reason why the first server is not ready; empty if it is ready.
    package func readinessObstacles() async throws(CordwoodError) -> [String] {
        var request = Grpc_Health_V1_HealthCheckRequest()
        request.service = ReadinessCheck.service
        return try await connection.call { options in
            try await connection.health.check(request, options: options) { response -> [String] in
                guard try response.message.status != .serving else { return [] }
                let list: String = response.metadata[stringValues: ReadinessCheck.header].joined(
                    separator: ",")
                // A proxy may have dropped the header.
                return list.isEmpty ? ["not-ready"] : list.split(separator: ",").map(String.init)
            }
        }
    }
}
