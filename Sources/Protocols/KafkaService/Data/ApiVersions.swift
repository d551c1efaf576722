// SPDX-License-Identifier: Apache-2.0

internal import KafkaProtocol
internal import Logging

/// ApiVersions: lists the supported requests and their versions.
extension KafkaConnection {
    func apiVersions(_ request: ApiVersionsRequest, _ version: Int16, _ answer: Answer) {
        if !request.clientSoftwareName.isEmpty {
            software = "\(request.clientSoftwareName) \(request.clientSoftwareVersion)"
            logger.debug(
                "a Kafka client", metadata: ["client": "\(clientHost)", "software": "\(software)"])
        }
        var response = ApiVersionsResponse()
        response.apiKeys = ApiKey.allCases.map(Self.versionRow)
        answer.send(response, .apiVersions, version)
    }

    static func versionRow(_ key: ApiKey) -> ApiVersionsResponse.ApiVersion {
        var row = ApiVersionsResponse.ApiVersion()
        row.apiKey = key.rawValue
        row.minVersion = key.versions.lowerBound
        row.maxVersion = key.versions.upperBound
        return row
    }
}
