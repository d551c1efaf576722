// SPDX-License-Identifier: Apache-2.0

internal import ClusterCore
internal import Completions
internal import ControlCore
internal import Faults
internal import KafkaProtocol

/// The settings that a mirror takes from a topic's effective configuration at the source.
struct CopiedSettings {
    /// The beginnings of the settings that belong to a cluster: replication, durability and tiers.
    private static let local = [
        "replicas", "min.insync.replicas", "unclean.leader.election.", "durability", "flush.",
        "remote.", "local.retention.", "leader.replication.", "follower.replication.",
    ]
    /// The most settings that are listed as refused.
    private static let refusedMax = 32
    /// The most topics in one request.
    private static let batchCount = 100
    /// Kafka's code for the origin of a value that is its built-in default.
    private static let defaultSource: Int8 = 5
    /// The code for a value that is set on the topic.
    private static let topicSource: Int8 = 1

    /// Sorted by name.
    private(set) var values: [TopicOverride] = []
    /// The settings that do not carry over, each with its reason.
    private(set) var refused: [String] = []

    init(_ configs: [DescribeConfigsResponse.DescribeConfigsResourceResult], messageBytesLimit: Int)
    {
        var taken: [String: String] = [:]
        for config in configs {
            guard let value = config.value, !Self.local.contains(where: config.name.hasPrefix)
            else { continue }
            let definition = TopicSettingDefinition.named(config.name)
            guard definition?.hasEffect == true || config.configSource != Self.defaultSource else {
                continue
            }
            do throws(Fault) {
                var trial = TopicSettings()
                try trial.set(config.name, to: value)
                guard
                    config.name != "max.message.bytes" || trial.messageBytesMax <= messageBytesLimit
                else {
                    throw Fault(
                        .invalidSetting,
                        "max.message.bytes exceeds this cluster's limit of \(messageBytesLimit)")
                }
                guard definition?.hasEffect != false || config.configSource != Self.topicSource
                else {
                    throw Fault(.invalidSetting, "\(config.name) has no effect in Cordwood")
                }
                // Only a configurable default can differ from the built-in one.
                guard let definition, definition.hasEffect,
                    let plain = trial.value(of: config.name),
                    definition.role == .configurable || plain != definition.defaultValue
                else { continue }
                taken[config.name] = plain
            } catch {
                if refused.count < Self.refusedMax { refused.append(error.message.shortened) }
            }
        }
        values = taken.sorted { $0.key < $1.key }.map(TopicOverride.init)
    }

    /// Reads the settings of topics.
    static func read(
        of topics: [String], from source: SourceCluster, at broker: SourceAddress?,
        messageBytesLimit: Int,
        then completion: @escaping Completion<[Result<CopiedSettings, Fault>]>
    ) {
        var results: [Result<CopiedSettings, Fault>] = []
        let starts = Array(stride(from: 0, to: topics.count, by: batchCount))
        let finish: Completion<Void> = { completion($0.map { results }) }
        forEach(starts[...], then: finish) { start, done in
            let names = topics[start...].prefix(batchCount)
            var request = DescribeConfigsRequest()
            request.resources = names.map { name in
                var resource = DescribeConfigsRequest.DescribeConfigsResource()
                (resource.resourceType, resource.resourceName, resource.configurationKeys) = (
                    2, name, nil
                )
                return resource
            }
            source.send(
                SourceRequest(request, .describeConfigs, 1...4, to: broker),
                then: step(of: done) { (response: DescribeConfigsResponse) in
                    results += names.map { name in
                        let row = response.results.first { $0.resourceName == name }
                        guard let row, row.errorCode == .none else {
                            let code = row?.errorCode ?? .unknownServerError
                            return .failure(
                                Fault(
                                    source: code, about: "topic \(name)", needing: "DescribeConfigs"
                                ))
                        }
                        return .success(
                            CopiedSettings(row.configs, messageBytesLimit: messageBytesLimit))
                    }
                    done(.success(()))
                })
        }
    }
}
