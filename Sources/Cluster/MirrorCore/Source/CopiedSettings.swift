// SPDX-License-Identifier: Apache-2.0

internal import ClusterCore
internal import Completions
internal import Faults
internal import KafkaProtocol

/// The settings that a mirror copies from a topic's effective configuration at the source.
struct CopiedSettings {
    typealias Config = DescribeConfigsResponse.DescribeConfigsResourceResult

    /// The name prefixes of the settings that are never copied.
    ///
    /// Each cluster chooses its own replication, durability and tiering.
    private static let localPrefixes = [
        "replicas", "min.insync.replicas", "unclean.leader.election.", "durability", "flush.",
        "remote.", "local.retention.", "leader.replication.", "follower.replication.",
    ]
    /// The maximum number of entries in `refused`.
    private static let refusedMax = 32
    /// The most topics in one DescribeConfigs request.
    private static let topicsPerRequest = 100
    /// Kafka's `config_source` for a built-in default.
    private static let defaultConfigSource: Int8 = 5
    /// Kafka's `config_source` for a value that is set on the topic.
    private static let topicConfigSource: Int8 = 1
    /// Kafka's `resource_type` for a topic.
    private static let topicResourceType: Int8 = 2

    /// The topic settings to apply locally, sorted by name.
    private(set) var values: [TopicOverride] = []
    /// The source's topic settings that are not copied, each with the reason.
    private(set) var refused: [String] = []

    init(_ configs: [Config], messageBytesLimit: Int) {
        var copied: [String: String] = [:]
        for config in configs {
            do throws(Fault) {
                guard let value = try Self.value(of: config, messageBytesLimit: messageBytesLimit)
                else { continue }
                copied[config.name] = value
            } catch {
                if refused.count < Self.refusedMax { refused.append(error.message.shortened) }
            }
        }
        values = copied.sorted { $0.key < $1.key }.map(TopicOverride.init)
    }

    /// Returns the normalized value to copy, or `nil` if the setting needs no override.
    ///
    /// - Throws: If this cluster cannot honor the value.
    private static func value(of config: Config, messageBytesLimit: Int) throws(Fault) -> String? {
        guard let value = config.value, !localPrefixes.contains(where: config.name.hasPrefix) else {
            return nil
        }
        let definition = TopicSettingDefinition.named(config.name)
        if definition?.hasEffect != true, config.configSource == defaultConfigSource { return nil }
        var parsed = TopicSettings()
        try parsed.set(config.name, to: value)
        if config.name == "max.message.bytes", parsed.messageBytesMax > messageBytesLimit {
            throw Fault(
                .invalidSetting,
                "max.message.bytes exceeds this cluster's limit of \(messageBytesLimit)")
        }
        if definition?.hasEffect == false, config.configSource == topicConfigSource {
            throw Fault(.invalidSetting, "\(config.name) has no effect in Cordwood")
        }
        guard let definition, definition.hasEffect, let normalized = parsed.value(of: config.name)
        else { return nil }
        // Override the setting if the value differs from the built-in default, or if this cluster
        // may be configured with another default.
        let needsOverride =
            definition.role == .configurable || normalized != definition.defaultValue
        return needsOverride ? normalized : nil
    }

    /// Reads the settings of topics from the source, and passes one result per topic to
    /// `completion`.
    static func read(
        of topics: [String], from source: SourceClient, at broker: SourceAddress?,
        messageBytesLimit: Int,
        then completion: @escaping Completion<[Result<CopiedSettings, Fault>]>
    ) {
        var results: [Result<CopiedSettings, Fault>] = []
        let starts = stride(from: 0, to: topics.count, by: topicsPerRequest)
        Steps<Void> { next in
            forEach(starts, then: next) { start, done in
                let names = Array(topics[start...].prefix(topicsPerRequest))
                source.send(request(for: names, to: broker)) {
                    (result: Result<DescribeConfigsResponse, Fault>) in
                    if case .success(let response) = result {
                        results += names.map {
                            settings(of: $0, in: response, messageBytesLimit: messageBytesLimit)
                        }
                    }
                    done(result.map { _ in })
                }
            }
        }
        .map { _ in results }
        .run(then: completion)
    }

    private static func request(for topics: [String], to broker: SourceAddress?) -> SourceRequest {
        var request = DescribeConfigsRequest()
        request.resources = topics.map { name in
            var resource = DescribeConfigsRequest.DescribeConfigsResource()
            resource.resourceType = topicResourceType
            resource.resourceName = name
            resource.configurationKeys = nil
            return resource
        }
        return SourceRequest(request, .describeConfigs, 1...4, to: broker)
    }

    private static func settings(
        of topic: String, in response: DescribeConfigsResponse, messageBytesLimit: Int
    ) -> Result<CopiedSettings, Fault> {
        let row = response.results.first { $0.resourceName == topic }
        guard let row, row.errorCode == .none else {
            let code = row?.errorCode ?? .unknownServerError
            return .failure(
                Fault(source: code, about: "topic \(topic)", needing: "DescribeConfigs"))
        }
        return .success(CopiedSettings(row.configs, messageBytesLimit: messageBytesLimit))
    }
}
