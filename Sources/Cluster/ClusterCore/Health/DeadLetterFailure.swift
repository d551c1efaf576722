// SPDX-License-Identifier: Apache-2.0

/// A share group whose dead letters a server cannot write.
package struct DeadLetterFailure: Sendable, Equatable {
    package var group: String
    package var reason: String

    package init(group: String, reason: String) {
        self.group = group
        self.reason = reason
    }

    /// The warning about a server with this failure.
    func problem(of server: UInt32, named name: String) -> ClusterProblem {
        var problem = ClusterProblem(
            .unsupportedSettings, isWarning: true,
            "\(name) cannot write the dead letters of the share group \(TopicName.quoted(group)), "
                + "so their records stay in flight: \(reason)",
            remedy: "Repair the topic, or remove the group's "
                + "\(GroupConfigKey.deadLetterTopic.rawValue) to discard these records.",
            servers: [server])
        problem.name = "dead-letters-blocked"
        return problem
    }
}
