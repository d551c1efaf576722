// SPDX-License-Identifier: Apache-2.0

internal import AccessCore
internal import BrokerRuntime
internal import ClusterCore
internal import Faults
internal import KafkaProtocol

/// IncrementalAlterConfigs: changes or resets some settings of a resource, and keeps the others.
extension RequestHandlers {
    func incrementalAlterConfigs(
        _ request: IncrementalAlterConfigsRequest, _ context: RequestContext
    ) async -> IncrementalAlterConfigsResponse {
        let repeated = request.resources.map { ConfigTarget($0.resourceType, $0.resourceName) }
            .repeated
        var response = IncrementalAlterConfigsResponse()
        for asked in request.resources {
            var row = IncrementalAlterConfigsResponse.AlterConfigsResourceResponse()
            row.resourceType = asked.resourceType
            row.resourceName = asked.resourceName
            row.errorMessage = nil
            do throws(Refusal) {
                let target = ConfigTarget(asked.resourceType, asked.resourceName)
                try check(target, repeated: repeated, configs: asked.configs.map(\.name))
                let change = try change(of: target.name, asked.configs, in: context.scope)
                try await configure(
                    target, set: change.set, reset: change.reset, replacesAll: false,
                    validateOnly: request.validateOnly, in: context)
            } catch {
                row.errorCode = error.code
                row.errorMessage = error.message
                note(error, of: asked.resourceName, context)
            }
            response.responses.append(row)
        }
        return response
    }

    /// The operations on a setting, with Kafka's numbers.
    private enum Operation: Int8 {
        case set, delete, append, subtract
    }

    private func change(
        of topic: String, _ configs: [IncrementalAlterConfigsRequest.AlterableConfig],
        in scope: RequestScope
    ) throws(Refusal) -> (set: [String: String], reset: [String]) {
        var set: [String: String] = [:]
        var reset: [String] = []
        for config in configs {
            guard let operation = Operation(rawValue: config.configOperation) else {
                throw Refusal(
                    .invalidRequest, "unknown configuration operation \(config.configOperation)")
            }
            if operation == .delete {
                reset.append(config.name)
                continue
            }
            guard let value = config.value else {
                throw Refusal(.invalidRequest, "\(config.name) has no value")
            }
            set[config.name] =
                operation == .set
                ? value : try list(config.name, of: topic, operation, value, in: scope)
        }
        return (set, reset)
    }

    /// The value of a list setting with words added or removed.
    private func list(
        _ name: String, of topic: String, _ operation: Operation, _ value: String,
        in scope: RequestScope
    ) throws(Refusal) -> String {
        guard TopicSettingDefinition.named(name)?.kafkaType == .list else {
            throw Refusal(
                .invalidConfig, "\(name) is not a list, so APPEND and SUBTRACT are not allowed")
        }
        let description: TopicDescription
        do throws(Fault) {
            description = try scope.topic(topic, for: .alterConfigs)
        } catch {
            throw Refusal(error)
        }
        var words = Self.words(entries(of: description).first { $0.name == name }?.value ?? "")
        for word in Self.words(value) {
            words.removeAll { operation == .subtract && $0 == word }
            if operation == .append, !words.contains(word) { words.append(word) }
        }
        return words.joined(separator: ",")
    }

    private static func words(_ list: String) -> [String] {
        list.split(separator: ",").map { word in
            String(word.drop { $0 == " " }.reversed().drop { $0 == " " }.reversed())
        }
    }
}
