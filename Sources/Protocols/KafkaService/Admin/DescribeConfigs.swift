// SPDX-License-Identifier: Apache-2.0

internal import AccessCore
internal import BrokerRuntime
internal import ClusterCore
internal import Faults
internal import KafkaProtocol

/// The types of resources with configurations, with Kafka's numbers.
enum ConfigResource: Int8 {
    case topic = 2
    case broker = 4
    case brokerLogger = 8
    case clientMetrics = 16
    case group = 32
}

/// DescribeConfigs: returns the configurations of topics, groups and this broker.
extension RequestHandlers {
    func describeConfigs(
        _ request: DescribeConfigsRequest, _ context: RequestContext
    ) async -> DescribeConfigsResponse {
        var response = DescribeConfigsResponse()
        var answered: Set<ConfigTarget> = []
        for asked in request.resources {
            // Deduplicate resources: repeats would inflate the response.
            guard
                answered.insert(ConfigTarget(asked.resourceType, asked.resourceName)).inserted
            else { continue }
            var result = DescribeConfigsResponse.DescribeConfigsResult()
            result.resourceType = asked.resourceType
            result.resourceName = asked.resourceName
            result.errorMessage = nil
            do throws(Refusal) {
                var entries = try self.entries(asked.resourceType, asked.resourceName, context)
                // An empty list means all keys, like null.
                if let keys = asked.configurationKeys, !keys.isEmpty {
                    let keys = Set(keys)
                    entries = entries.filter { keys.contains($0.name) }
                }
                result.configs = entries.map { entry in
                    Self.row(
                        entry, withSynonyms: request.includeSynonyms,
                        withDocumentation: request.includeDocumentation)
                }
            } catch {
                result.errorCode = error.code
                result.errorMessage = error.message
                note(error, of: asked.resourceName, context)
            }
            response.results.append(result)
        }
        return response
    }

    private func entries(
        _ type: Int8, _ name: String, _ context: RequestContext
    ) throws(Refusal) -> [ConfigEntry] {
        switch ConfigResource(rawValue: type) {
        case .topic:
            do throws(Fault) {
                return entries(of: try context.scope.topic(name, for: .describeConfigs))
            } catch {
                throw Refusal(error)
            }
        case .broker:
            let broker = try context.clusterBroker(for: .describeConfigs)
            // The broker without a name stands for all of them.
            if name.isEmpty { return throttleEntries(of: Throttle.allServers, broker) }
            guard name == "\(brokerID)" else {
                throw Refusal(.invalidRequest, "this is broker \(brokerID), not \(name)")
            }
            return brokerEntries(broker, advertised: context.advertised)
        case .group: return try entries(ofGroup: name, in: context.scope)
        case .clientMetrics: return []
        case .brokerLogger, nil:
            throw Refusal(
                .invalidRequest, "configurations are not supported for resource type \(type)")
        }
    }

    private static func row(
        _ entry: ConfigEntry, withSynonyms: Bool, withDocumentation: Bool
    ) -> DescribeConfigsResponse.DescribeConfigsResourceResult {
        var row = DescribeConfigsResponse.DescribeConfigsResourceResult()
        row.name = entry.name
        row.value = entry.value
        row.readOnly = entry.isReadOnly
        row.configSource = entry.source.rawValue
        row.isSensitive = false
        row.configType = entry.kind.rawValue
        row.documentation = withDocumentation ? entry.documentation : nil
        guard withSynonyms else { return row }
        row.synonyms = entry.synonyms.map { synonym in
            var row = DescribeConfigsResponse.DescribeConfigsSynonym()
            row.name = synonym.name
            row.value = synonym.value
            row.source = synonym.source.rawValue
            return row
        }
        return row
    }
}
