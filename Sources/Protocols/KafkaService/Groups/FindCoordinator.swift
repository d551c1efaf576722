// SPDX-License-Identifier: Apache-2.0

internal import AccessCore
internal import BrokerRuntime
internal import ClusterCore
internal import Faults
internal import KafkaProtocol

/// FindCoordinator: returns the node that coordinates a group or a transactional id.
///
/// Other key types have no coordinator. Their error is fatal, because clients retry "not available"
/// for ever.
extension RequestHandlers {
    /// The key type for groups.
    private static let groupKey: Int8 = 0
    /// The key type for transactional producers.
    private static let transactionKey: Int8 = 1

    func findCoordinator(
        _ request: FindCoordinatorRequest, _ context: RequestContext
    ) async -> FindCoordinatorResponse {
        var response = FindCoordinatorResponse()
        response.errorMessage = nil
        let endpoints = endpoints(advertised: context.advertised)
        guard context.apiVersion < 4 else {
            var seen: Set<[UInt8]> = []
            let keys = request.coordinatorKeys.filter { seen.insert(Array($0.utf8)).inserted }
            response.coordinators = keys.map {
                coordinator(of: $0, request.keyType, among: endpoints, context)
            }
            return response
        }
        let found = coordinator(of: request.key, request.keyType, among: endpoints, context)
        response.errorCode = found.errorCode
        response.errorMessage = found.errorMessage
        response.nodeId = found.nodeId
        response.host = found.host
        response.port = found.port
        return response
    }

    private func coordinator(
        of key: String, _ type: Int8, among endpoints: [Endpoint], _ context: RequestContext
    ) -> FindCoordinatorResponse.Coordinator {
        var row = FindCoordinatorResponse.Coordinator()
        row.key = key
        row.errorMessage = nil
        row.nodeId = -1
        row.port = -1
        if type != Self.groupKey, type != Self.transactionKey {
            row.errorCode = .invalidRequest
            row.errorMessage = "only groups and transactions have a coordinator"
            note(Refusal(row.errorCode, row.errorMessage ?? ""), of: key, context)
            return row
        }
        do throws(Refusal) {
            let isGroup = type == Self.groupKey
            let server =
                isGroup
                ? try coordinator(ofGroup: key, context)
                : try transaction(key, for: .describe, context).coordinator
            let coordinator = server.map { Int32(clamping: $0) }
            if let endpoint = endpoints.first(where: { $0.id == coordinator }) {
                row.nodeId = endpoint.id
                row.host = endpoint.address.host
                row.port = endpoint.address.port
            } else {
                row.errorCode = .coordinatorNotAvailable
                row.errorMessage =
                    isGroup ? "the group coordinator is not available" : absenceOfTransactions
            }
        } catch {
            (row.errorCode, row.errorMessage) = (error.code, error.message)
        }
        return row
    }

    private func coordinator(ofGroup id: String, _ context: RequestContext) throws(Refusal)
        -> UInt32?
    {
        do throws(Fault) {
            return try context.scope.coordinator(of: id, for: .describe)
        } catch {
            throw Refusal(.groupAuthorizationFailed, error.message)
        }
    }

    /// The reason why a transactional id has no coordinator.
    private var absenceOfTransactions: String {
        let level = ClusterState.transactionsLevel
        return broker.featureLevel < level
            ? "transactions need feature level \(level): upgrade all servers"
            : "the transaction coordinator is not available"
    }
}

extension FindCoordinatorResponse {
    /// Whether none of the groups has a coordinator.
    var lacksCoordinators: Bool {
        // Versions before 4 have fields for a single group.
        let codes = coordinators.isEmpty ? [errorCode] : coordinators.map(\.errorCode)
        return codes.allSatisfy { $0 == .coordinatorNotAvailable }
    }
}
