// SPDX-License-Identifier: Apache-2.0

internal import AccessCore
internal import BrokerRuntime
internal import Faults
internal import KafkaProtocol
internal import Logging

/// AlterConfigs: replaces all settings of a topic or a group, or all throttles of a broker.
extension RequestHandlers {
    func alterConfigs(
        _ request: AlterConfigsRequest, _ context: RequestContext
    ) async -> AlterConfigsResponse {
        let repeated = request.resources.map { ConfigTarget($0.resourceType, $0.resourceName) }
            .repeated
        var response = AlterConfigsResponse()
        for asked in request.resources {
            var row = AlterConfigsResponse.AlterConfigsResourceResponse()
            row.resourceType = asked.resourceType
            row.resourceName = asked.resourceName
            row.errorMessage = nil
            do throws(Refusal) {
                let target = ConfigTarget(asked.resourceType, asked.resourceName)
                try check(target, repeated: repeated, configs: asked.configs.map(\.name))
                var values: [String: String] = [:]
                for config in asked.configs {
                    guard let value = config.value else {
                        throw Refusal(.invalidRequest, "\(config.name) has no value")
                    }
                    values[config.name] = value
                }
                try await configure(
                    target, set: values, reset: [], replacesAll: true,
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

    /// Refuses resources without changeable settings, and names that appear more than once.
    func check(
        _ target: ConfigTarget, repeated: Set<ConfigTarget>, configs: [String]
    ) throws(Refusal) {
        guard !repeated.contains(target) else { throw .twice("resource", target.name) }
        if let name = configs.repeated.sorted().first { throw .twice("setting", name) }
        guard [.topic, .broker, .group].contains(ConfigResource(rawValue: target.type)) else {
            throw Refusal(
                .invalidRequest, "configurations are not supported for resource type \(target.type)"
            )
        }
    }

    func configure(
        _ target: ConfigTarget, set: [String: String], reset: [String], replacesAll: Bool,
        validateOnly: Bool, in context: RequestContext
    ) async throws(Refusal) {
        if target.type == ConfigResource.group.rawValue {
            return try await configure(
                group: target.name, set: set, reset: reset, replacesAll: replacesAll,
                validateOnly: validateOnly, in: context.scope)
        }
        guard target.type == ConfigResource.topic.rawValue else {
            return try await configure(
                broker: target.name, set: set, reset: reset, replacesAll: replacesAll,
                validateOnly: validateOnly, in: context)
        }
        let topic = target.name
        let change = AuditChange.configureTopic(set: set, reset: reset, replacesAll: replacesAll)
        let scope = context.scope.recording(change.dryRun(validateOnly))
        _ = try await Refusal.of { () throws(Fault) in
            try await scope.admin(ofTopic: topic, for: .alterConfigs).configure(
                set: set, reset: reset, replacesAll: replacesAll,
                validateOnly: validateOnly)
        }
        guard !validateOnly else { return }
        logger.info("changed the settings of a topic", metadata: ["topic": "\(topic)"])
    }
}

/// The resource that a row of configurations belongs to.
struct ConfigTarget: Hashable {
    var type: Int8
    var name: String

    init(_ type: Int8, _ name: String) {
        self.type = type
        self.name = name
    }
}
