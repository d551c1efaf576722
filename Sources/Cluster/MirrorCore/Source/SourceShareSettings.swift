// SPDX-License-Identifier: Apache-2.0

internal import ClusterCore
internal import Faults
internal import KafkaProtocol

/// The effective settings of a share group at the source.
struct SourceShareSettings {
    /// Kafka's `config_source` for a value that is set on the group.
    private static let groupConfigSource: Int8 = 8
    /// The most entries in `refused`.
    private static let refusedMax = 32

    /// The values that this cluster supports, in the form in which it stores them.
    private(set) var values: [GroupConfigKey: String] = [:]
    /// The settings that cannot be copied, each with the reason.
    private(set) var refused: [String] = []

    init(_ configs: [DescribeConfigsResponse.DescribeConfigsResourceResult]) {
        for config in configs where refused.count < Self.refusedMax {
            guard let text = config.value else { continue }
            guard let key = GroupConfigKey(rawValue: config.name) else {
                if config.configSource == Self.groupConfigSource {
                    refused.append("\(TopicName.quoted(config.name)) has no effect in Cordwood")
                }
                continue
            }
            guard key.shareDefault != nil else { continue }
            do throws(Fault) {
                values[key] = try key.parse(text)
            } catch {
                refused.append(error.message)
            }
        }
    }

    /// The settings whose effective value in this cluster is another one, in the order of the keys.
    func differences(from configs: GroupConfigs, of group: String)
        -> [(key: GroupConfigKey, source: String, here: String)]
    {
        GroupConfigKey.allCases.compactMap { key in
            guard let value = values[key],
                let here = configs.text(key, of: group) ?? key.shareDefault, here != value
            else { return nil }
            return (key, value, here)
        }
    }
}
