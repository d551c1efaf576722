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

    /// The limit of timestamps in Kafka before 3.6, which two settings have replaced since.
    private static let differenceName = "message.timestamp.difference.max.ms"
    private static let differenceSuccessors = [
        "message.timestamp.after.max.ms", "message.timestamp.before.max.ms",
    ]

    /// The topic settings to apply locally, sorted by name.
    private(set) var values: [TopicOverride] = []
    /// The source's topic settings that do not carry over as they are, each with its consequence.
    ///
    /// Values that were replaced come first, so that the limit of this list never hides one.
    private(set) var refused: [String] = []

    init(_ configs: [Config], messageBytesLimit: Int) {
        var copied: [String: String] = [:]
        var replaced: [String] = []
        var omitted: [String] = []
        for config in configs where !Self.localPrefixes.contains(where: config.name.hasPrefix) {
            guard let definition = TopicSettingDefinition.named(config.name), definition.hasEffect
            else {
                if let reason = Self.reasonToOmit(config) { omitted.append(reason) }
                continue
            }
            guard config.value != nil || config.configSource != Self.defaultConfigSource else {
                continue
            }
            let (value, reason) = Self.value(
                for: config.value ?? "null", of: definition, messageBytesLimit: messageBytesLimit)
            if let reason { replaced.append(reason) }
            // Override the setting if the value differs from the built-in default, or if this
            // cluster may be configured with another default.
            let needsOverride = definition.role == .configurable || value != definition.defaultValue
            if needsOverride { copied[config.name] = value }
        }
        if let limit = Self.timestampDifference(in: configs) {
            let names = Self.differenceSuccessors.filter { copied[$0] == nil }
            for name in names { copied[name] = "\(limit)" }
            replaced += names.map { "\(Self.differenceName)=\(limit) becomes \($0)=\(limit)" }
        }
        values = copied.sorted { $0.key < $1.key }.map(TopicOverride.init)
        refused = (replaced + omitted).prefix(Self.refusedMax).map(\.shortened)
    }

    /// Returns the plain value to copy, with a message if it stands in for one that is refused.
    private static func value(
        for original: String, of definition: TopicSettingDefinition, messageBytesLimit: Int
    ) -> (value: String?, reason: String?) {
        let name = definition.name
        var parsed = TopicSettings()
        var value: String?
        var cause: String?
        do throws(Fault) {
            try parsed.set(name, to: original)
            value = parsed.value(of: name)
        } catch {
            value = definition.nearestSafeValue(to: original)
            cause = "valid values: \(definition.range)"
        }
        if name == "max.message.bytes", value.flatMap({ Int($0) }) ?? 0 > messageBytesLimit {
            value = "\(messageBytesLimit)"
            cause = "limits.record of this cluster allows no more"
        }
        guard let cause else { return (value, nil) }
        let change = "\(TopicName.quoted(original)) becomes \(TopicName.quoted(value ?? ""))"
        return (value, "\(name) \(change); \(cause)")
    }

    /// Names a setting that is unknown or without effect here; `nil` if that is no news to anyone.
    private static func reasonToOmit(_ config: Config) -> String? {
        guard let value = config.value, config.configSource != defaultConfigSource,
            config.name != differenceName
        else { return nil }
        do throws(Fault) {
            var parsed = TopicSettings()
            try parsed.set(config.name, to: value)
        } catch {
            return error.message
        }
        return config.configSource == topicConfigSource
            ? "\(config.name) has no effect in Cordwood" : nil
    }

    /// The source's `message.timestamp.difference.max.ms`; `nil` if it sets no limit.
    private static func timestampDifference(in configs: [Config]) -> Int64? {
        let limit = configs.first { $0.name == differenceName }?.value.flatMap { Int64($0) }
        return limit.flatMap { (0..<Int64.max).contains($0) ? $0 : nil }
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
