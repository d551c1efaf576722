// SPDX-License-Identifier: Apache-2.0

internal import AccessCore
internal import BrokerRuntime
internal import KafkaProtocol

/// ListConfigResources: lists the brokers, the topics, and the groups with settings of their own.
extension RequestHandlers {
    func listConfigResources(
        _ request: ListConfigResourcesRequest, _ context: RequestContext
    ) async -> ListConfigResourcesResponse {
        var response = ListConfigResourcesResponse()
        guard context.broker(for: .describeConfigs) != nil else {
            response.errorCode = .clusterAuthorizationFailed
            return response
        }
        // Version 0 lists only subscriptions to client metrics.
        guard context.apiVersion > 0 else { return response }
        let asked = Set(request.resourceTypes)
        guard asked.allSatisfy({ ConfigResource(rawValue: $0) != nil }) else {
            response.errorCode = .unsupportedVersion
            return response
        }
        let names: [(ConfigResource, [String])] = [
            (.broker, endpoints(advertised: context.advertised).map { "\($0.id)" }),
            (.topic, context.scope.topics.map(\.name)),
            (.group, context.scope.configuredGroups),
        ]
        for (type, names) in names where asked.isEmpty || asked.contains(type.rawValue) {
            response.configResources += names.map { name in
                var row = ListConfigResourcesResponse.ConfigResource()
                row.resourceName = name
                row.resourceType = type.rawValue
                return row
            }
        }
        return response
    }
}
