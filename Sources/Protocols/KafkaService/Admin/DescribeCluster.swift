// SPDX-License-Identifier: Apache-2.0

internal import BrokerRuntime
internal import KafkaProtocol

/// DescribeCluster: lists the brokers.
extension RequestHandlers {
    func describeCluster(
        _ request: DescribeClusterRequest, _ context: RequestContext
    ) async -> DescribeClusterResponse {
        var response = DescribeClusterResponse()
        response.endpointType = request.endpointType
        response.clusterAuthorizedOperations = AuthorizedOperations.notAsked
        // 1 means brokers, 2 controllers; controllers have no listener of their own.
        guard request.endpointType == 1 else {
            response.errorCode =
                request.endpointType == 2
                ? .mismatchedEndpointType : .unsupportedEndpointType
            response.errorMessage = "this listener supports only the broker endpoint type"
            return response
        }
        response.clusterId = settings.clusterID
        response.controllerId = brokerID
        if request.includeClusterAuthorizedOperations {
            response.clusterAuthorizedOperations = context.scope.clusterOperations
        }
        let running = endpoints(advertised: context.advertised)
        let fenced = request.includeFencedBrokers ? stoppedEndpoints(beside: running) : []
        response.brokers = (running + fenced).sorted { $0.id < $1.id }.map { endpoint in
            var row = DescribeClusterResponse.DescribeClusterBroker()
            row.brokerId = endpoint.id
            row.host = endpoint.address.host
            row.port = endpoint.address.port
            row.rack = endpoint.rack
            row.isFenced = fenced.contains { $0.id == endpoint.id }
            return row
        }
        return response
    }
}
