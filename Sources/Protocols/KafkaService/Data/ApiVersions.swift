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
                "Kafka client connected",
                metadata: ["client": "\(clientHost)", "software": "\(software)"])
        }
        var response = ApiVersionsResponse()
        response.apiKeys = ApiKey.allCases.map(Self.versionRow)
        Self.describe(featureLevel: handlers.broker.featureLevel, in: &response)
        answer.send(response, .apiVersions, version)
    }

    /// Adds the feature level as a feature of its own, and the features of Kafka that clients look for.
    private static func describe(featureLevel level: UInt16, in response: inout ApiVersionsResponse)
    {
        func add(_ name: String, upTo known: UInt16, level: UInt16) {
            var supported = ApiVersionsResponse.SupportedFeatureKey()
            (supported.name, supported.minVersion, supported.maxVersion) = (
                name, 1, Int16(clamping: known)
            )
            response.supportedFeatures.append(supported)
            guard level > 0 else { return }
            var finalized = ApiVersionsResponse.FinalizedFeatureKey()
            finalized.name = name
            finalized.minVersionLevel = Int16(clamping: level)
            finalized.maxVersionLevel = finalized.minVersionLevel
            response.finalizedFeatures.append(finalized)
        }
        add("cordwood.version", upTo: ClusterState.knownLevel, level: level)
        // With version 2 producers raise their epoch after each transaction (KIP-890).
        add("transaction.version", upTo: 2, level: level >= ClusterState.transactionsLevel ? 2 : 0)
        add("group.version", upTo: 1, level: level >= ClusterState.consumerGroupsLevel ? 1 : 0)
        add("share.version", upTo: 2, level: level >= ClusterState.shareGroupsLevel ? 2 : 0)
        guard level > 0 else { return }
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
