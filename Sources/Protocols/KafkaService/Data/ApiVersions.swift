// SPDX-License-Identifier: Apache-2.0

internal import BrokerRuntime
internal import ClusterCore
internal import KafkaProtocol
internal import Logging

/// ApiVersions: lists the supported requests and their versions, and the feature level.
extension KafkaConnection {
    func apiVersions(_ request: ApiVersionsRequest, _ version: Int16, _ answer: Answer) {
        if !request.clientSoftwareName.isEmpty {
            software = "\(request.clientSoftwareName) \(request.clientSoftwareVersion)"
            logger.debug(
                "a Kafka client", metadata: ["client": "\(clientHost)", "software": "\(software)"])
        }
        var response = ApiVersionsResponse()
        response.apiKeys = ApiKey.allCases.map(Self.versionRow)
        Self.describe(featureLevel: handlers.broker.featureLevel, in: &response)
        answer.send(response, .apiVersions, version)
    }

    /// Adds the feature level as a feature of its own; Kafka's features would promise other things.
    private static func describe(featureLevel level: UInt16, in response: inout ApiVersionsResponse)
    {
        var supported = ApiVersionsResponse.SupportedFeatureKey()
        supported.name = "cordwood.version"
        supported.minVersion = 1
        supported.maxVersion = Int16(clamping: ClusterState.knownLevel)
        response.supportedFeatures = [supported]
        guard level > 0 else { return }
        var finalized = ApiVersionsResponse.FinalizedFeatureKey()
        finalized.name = supported.name
        finalized.minVersionLevel = Int16(clamping: level)
        finalized.maxVersionLevel = finalized.minVersionLevel
        response.finalizedFeatures = [finalized]
        // The level never falls, so it orders the answers of different servers.
        response.finalizedFeaturesEpoch = Int64(level)
    }

    static func versionRow(_ key: ApiKey) -> ApiVersionsResponse.ApiVersion {
        var row = ApiVersionsResponse.ApiVersion()
        row.apiKey = key.rawValue
        row.minVersion = key.versions.lowerBound
        row.maxVersion = key.versions.upperBound
        return row
    }
}
