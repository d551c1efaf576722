// SPDX-License-Identifier: Apache-2.0

package import Bytes
package import Faults

/// A request to set and reset settings of a consumer group, which need not exist.
///
/// ```
/// kind content
///  80  text group id, settings to set, u32 count and as many names to reset
/// ```
///
/// The proposer validates names and values, as for a ``TopicChange``. The event needs its
/// ``featureLevel``.
public struct GroupConfigChange: Sendable, Equatable {
    let group: String
    let values: [TopicOverride]
    let reset: [String]

    /// Validates the group id, the names and each value.
    package init(group: String, set: [String: String], reset: [String]) throws(Fault) {
        try GroupConfigs.check(id: group)
        var values: [TopicOverride] = []
        for (name, text) in set.sorted(by: { $0.key < $1.key }) {
            let value = try GroupConfigKey.named(name).parse(text)
            values.append(TopicOverride(name: name, value: value))
        }
        for name in reset { _ = try GroupConfigKey.named(name) }
        self.group = group
        self.values = values
        self.reset = reset
    }

    /// The feature level from which all servers know the values.
    package var featureLevel: UInt16 {
        values.contains { GroupConfigKey(rawValue: $0.name)?.shareDefault != nil }
            ? ClusterState.shareGroupsLevel : ClusterState.consumerGroupsLevel
    }

    /// The dead-letter topic that the change sets, if any.
    package var deadLetterTopic: String? {
        values.first { $0.name == GroupConfigKey.deadLetterTopic.rawValue && !$0.value.isEmpty }?
            .value
    }

    /// Throws unless the group's settings are consistent after the change.
    package func check(
        against configs: GroupConfigs, defaults: (GroupConfigKey) -> String
    ) throws(Fault) {
        var changed = configs
        try changed.apply(self)
        func value(_ key: GroupConfigKey) -> Int64 {
            changed.value(key, of: group) ?? Int64(defaults(key)) ?? 0
        }
        let pairs: [(GroupConfigKey, GroupConfigKey)] = [
            (.heartbeatInterval, .sessionTimeout), (.shareHeartbeatInterval, .shareSessionTimeout),
        ]
        for (interval, timeout) in pairs where value(interval) >= value(timeout) {
            throw Fault(
                .invalidSetting,
                "\(interval.rawValue) (\(value(interval))) must be less than "
                    + "\(timeout.rawValue) (\(value(timeout)))")
        }
    }
}

extension GroupConfigChange: ByteCodable {
    enum Kind: UInt8, ByteCodable {
        case configure = 80
    }

    package init(_ reader: inout ByteReader) throws(ByteReader.Malformed) {
        try reader.expect(Kind.configure)
        group = try reader.read()
        values = try reader.readSettings()
        reset = try reader.read()
    }

    package func append(to bytes: inout [UInt8]) {
        bytes.write(Kind.configure)
        bytes.write(group)
        bytes.write(settings: values)
        bytes.write(reset)
    }
}
