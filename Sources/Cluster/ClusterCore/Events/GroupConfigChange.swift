// SPDX-License-Identifier: Apache-2.0

internal import Bytes
package import Faults

/// A request to set and reset settings of a consumer group, which need not exist.
///
/// ```
/// kind content
///  80  text group id, settings to set, u32 count and as many names to reset
/// ```
///
/// The proposer validates names and values, as for a ``TopicChange``. The event needs
/// ``ClusterState/consumerGroupsLevel``.
public struct GroupConfigChange: Sendable, Equatable {
    let group: String
    let values: [TopicOverride]
    let reset: [String]

    static let kind: UInt8 = 80

    /// Validates the group id, the names and each value.
    package init(group: String, set: [String: String], reset: [String]) throws(Fault) {
        try GroupConfigs.check(id: group)
        var values: [TopicOverride] = []
        for (name, text) in set.sorted(by: { $0.key < $1.key }) {
            let value = try GroupConfigKey.named(name).parse(text)
            values.append(TopicOverride(name: name, value: "\(value)"))
        }
        for name in reset { _ = try GroupConfigKey.named(name) }
        self.group = group
        self.values = values
        self.reset = reset
    }

    /// Throws unless the group's settings are consistent after the change.
    package func check(
        against configs: GroupConfigs, defaults: (GroupConfigKey) -> Int64
    ) throws(Fault) {
        var changed = configs
        try changed.apply(self)
        let interval = changed.value(.heartbeatInterval, of: group) ?? defaults(.heartbeatInterval)
        let timeout = changed.value(.sessionTimeout, of: group) ?? defaults(.sessionTimeout)
        guard interval >= timeout else { return }
        throw Fault(
            .invalidSetting,
            "\(GroupConfigKey.heartbeatInterval.rawValue) (\(interval)) must be less than "
                + "\(GroupConfigKey.sessionTimeout.rawValue) (\(timeout))")
    }

    func append(to bytes: inout [UInt8]) {
        bytes.append(Self.kind)
        bytes.appendText(group)
        bytes.appendSettings(values)
        bytes.appendList(reset) { $1.appendText($0) }
    }

    init(_ reader: inout ByteReader) throws(ByteReader.Malformed) {
        group = try reader.text()
        values = try reader.settings()
        reset = try reader.list { reader throws(ByteReader.Malformed) in try reader.text() }
    }
}
