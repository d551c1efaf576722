// SPDX-License-Identifier: Apache-2.0

package import Faults

/// The conditions under which a topic takes the dead letters of share groups (KIP-1191).
package enum DeadLetterTopic {
    package static let defaultPrefix = "dlq."
    static let setting = "errors.deadletterqueue.group.enable"

    /// Returns the topic with a name, or throws the reason why it takes no dead letters.
    @discardableResult
    package static func find(
        _ name: String, in state: ClusterState, prefix: String
    ) throws(Fault) -> ClusterState.Topic {
        let topic = state.topic(name)
        try check(name, overrides: topic?.overrides, prefix: prefix)
        guard let topic else { preconditionFailure("the check passed for a missing topic") }
        return topic
    }

    /// Throws the reason why a topic takes no dead letters.
    ///
    /// - Parameter overrides: The topic's own settings; `nil` if it does not exist.
    package static func check(
        _ name: String, overrides: [TopicOverride]?, prefix: String
    ) throws(Fault) {
        guard name.hasPrefix(prefix), !TopicName.isInternal(name) else {
            throw Fault(
                .invalidSetting,
                "the dead-letter topic \(name) must begin with \(TopicName.quoted(prefix)) and not "
                    + "be internal")
        }
        guard let overrides else {
            throw Fault(
                .invalidSetting, "the dead-letter topic \(name) does not exist",
                hint: "Create it with \(setting)=true.")
        }
        guard overrides.contains(TopicOverride(name: setting, value: "true")) else {
            throw Fault(
                .invalidSetting, "the dead-letter topic \(name) does not have \(setting)=true")
        }
        if let rule = overrides.first(where: refusesRecords) {
            throw Fault(
                .invalidSetting,
                "the dead-letter topic \(name) has \(rule.name)=\(rule.value), so it would refuse "
                    + "some dead letters", hint: "Reset that setting, or use another topic.")
        }
    }

    /// Whether a setting refuses records by their content; one such letter would block all later ones.
    private static func refusesRecords(_ setting: TopicOverride) -> Bool {
        guard setting.name == TopicSettingDefinition.policyName else {
            return setting.name.hasSuffix(".schema.validation") && setting.value == "true"
        }
        return setting.value.split(separator: ",").contains("compact")
    }
}
