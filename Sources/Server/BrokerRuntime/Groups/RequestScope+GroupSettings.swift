// SPDX-License-Identifier: Apache-2.0

internal import AccessCore
package import ClusterCore
package import Faults
internal import GroupCore

// The settings of consumer groups. Any server answers, and the group need not exist.
extension RequestScope {
    /// Returns the effective settings of a group, sorted by name; requires DESCRIBE_CONFIGS.
    package func groupSettings(of id: String) throws(Fault) -> [SettingDescription] {
        try require(.describeConfigs, on: Resource(.group, id))
        let configs = broker.view.read { $0.state.groupConfigs }
        return GroupConfigKey.allCases.map { key in
            let own = configs.text(key, of: id)
            return SettingDescription(
                name: key.rawValue, value: own ?? groupDefault(key), isSet: own != nil)
        }
    }

    /// The groups with settings of their own that the caller may describe.
    package var configuredGroups: [String] {
        broker.view.read { $0.state.groupConfigs }.groups.filter {
            allows(.describeConfigs, on: Resource(.group, $0), isSilent: true)
        }
    }

    /// The beginning of the names of dead-letter topics.
    package var deadLetterPrefix: String { broker.settings.deadLetterPrefix }

    /// The value of a setting in groups that do not override it.
    package func groupDefault(_ key: GroupConfigKey) -> String {
        switch key {
        case .heartbeatInterval: "\(broker.settings.groups.consumerHeartbeatInterval)"
        case .sessionTimeout: "\(broker.settings.groups.consumerSessionTimeout)"
        default: key.shareDefault ?? ""
        }
    }

    /// Sets and resets settings of a group; requires ALTER_CONFIGS, and is audited.
    ///
    /// Members get the new values with their next heartbeat. A dead-letter topic requires WRITE on it.
    ///
    /// - Parameter replacesAll: Whether to reset every setting that `set` does not name.
    package func configureGroup(
        _ id: String, set: [String: String], reset: [String], replacesAll: Bool = false,
        validateOnly: Bool = false
    ) async throws(Fault) {
        let audited = AuditChange.configureTopic(set: set, reset: reset, replacesAll: replacesAll)
        try recording(audited.dryRun(validateOnly)).require(.alterConfigs, on: Resource(.group, id))
        let names = replacesAll ? GroupConfigKey.allCases.map(\.rawValue) : Set(reset).sorted()
        let change = try GroupConfigChange(group: id, set: set, reset: names)
        if let topic = change.deadLetterTopic { try require(.write, on: Resource(.topic, topic)) }
        try await broker.control.request {
            $0.groups.configure(
                change, defaults: groupDefault, deadLetterPrefix: deadLetterPrefix,
                validateOnly: validateOnly, then: $1)
        }
        if !validateOnly { await broker.control.awaitEffect() }
    }
}
