// SPDX-License-Identifier: Apache-2.0

package import ClusterCore
package import Faults

/// Changes the settings of consumer groups, and guards the formats of the consumer protocol.
package final class GroupChanges {
    private static let level = ClusterState.consumerGroupsLevel

    private let proposals: Proposals
    private let gate: FeatureGate

    init(_ proposals: Proposals, _ gate: FeatureGate) {
        self.proposals = proposals
        self.gate = gate
    }

    /// Marks the data directory, before a coordinator here stores facts of the consumer protocol.
    package func enableConsumerProtocol() throws(Fault) {
        try gate.require(Self.level, for: "the consumer group protocol", else: .invalidArgument)
        try gate.mark(Self.level)
    }

    /// Sets and resets settings of a group.
    ///
    /// - Parameter defaults: The values of the settings that a group does not override.
    package func configure(
        _ change: GroupConfigChange, defaults: @escaping (GroupConfigKey) -> Int64,
        validateOnly: Bool, then completion: @escaping Completion<Void>
    ) {
        let decide: Proposals.Decision = { [gate] state throws(Fault) in
            try gate.require(Self.level, for: "a group setting", else: .invalidSetting)
            try change.check(against: state.groupConfigs, defaults: defaults)
            guard !validateOnly else { return [] }
            try gate.mark(Self.level)
            return [.group(change)]
        }
        proposals.submit(decide, then: finishing(completion))
    }
}
