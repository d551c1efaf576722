// SPDX-License-Identifier: Apache-2.0

package import ClusterCore
package import Completions
package import Faults

/// Changes the settings of consumer and share groups, and checks the feature level of group
/// protocols.
package final class GroupChanges {
    private let proposals: Proposals
    private let gate: FeatureGate

    init(_ proposals: Proposals, _ gate: FeatureGate) {
        self.proposals = proposals
        self.gate = gate
    }

    /// Throws unless the feature level supports a group protocol, and records that level in
    /// `store.id`.
    ///
    /// A local group coordinator calls this before it stores records of that protocol.
    package func enableProtocol(_ name: String, level: UInt16) throws(Fault) {
        try gate.require(level, for: name, else: .invalidArgument)
        try gate.recordLevel(level)
    }

    /// Sets and resets settings of a consumer group or share group.
    ///
    /// - Parameter defaults: The values of the settings that a group does not override.
    package func configure(
        _ change: GroupConfigChange, defaults: @escaping (GroupConfigKey) -> String,
        deadLetterPrefix: String, validateOnly: Bool, then completion: @escaping Completion<Void>
    ) {
        proposals.propose(then: completion) { [gate] state throws(Fault) in
            try gate.require(change.featureLevel, for: "a group setting", else: .invalidSetting)
            try change.check(against: state.groupConfigs, defaults: defaults)
            if let name = change.deadLetterTopic {
                try DeadLetterTopic.find(name, in: state, prefix: deadLetterPrefix)
            }
            guard !validateOnly else { return [] }
            try gate.recordLevel(change.featureLevel)
            return [.group(change)]
        }
    }
}
