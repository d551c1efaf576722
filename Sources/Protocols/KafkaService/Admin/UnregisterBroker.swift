// SPDX-License-Identifier: Apache-2.0

internal import AccessCore
internal import BrokerRuntime
internal import Faults
internal import KafkaProtocol

/// UnregisterBroker: drains a stopped server and removes it from the cluster.
extension RequestHandlers {
    func unregisterBroker(
        _ request: UnregisterBrokerRequest, _ context: RequestContext
    ) async -> UnregisterBrokerResponse {
        var response = UnregisterBrokerResponse()
        response.errorMessage = nil
        do throws(Refusal) {
            let change = AuditChange("drain and remove server \(request.brokerId)")
            let broker = try context.recording(change).clusterBroker(for: .alter)
            try await Self.unregister(request.brokerId, by: broker.clusterAdmin)
        } catch {
            response.errorCode = error.code
            response.errorMessage = error.message
            note(error, of: "server \(request.brokerId)", context)
        }
        return response
    }

    private static func unregister(_ id: Int32, by admin: ClusterAdmin) async throws(Refusal) {
        guard let number = UInt32(exactly: id) else {
            throw Refusal(.brokerIdNotRegistered, "the cluster has no server \(id)")
        }
        do throws(Fault) {
            try await admin.unregisterServer(number)
        } catch {
            var refusal = Refusal(error)
            if error.code == .memberNotFound { refusal.code = .brokerIdNotRegistered }
            // Clients retry this request only after a timeout.
            if error.code == .notLeader { refusal.code = .requestTimedOut }
            throw refusal
        }
    }
}
