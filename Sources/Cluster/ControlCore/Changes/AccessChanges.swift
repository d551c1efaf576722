// SPDX-License-Identifier: Apache-2.0

internal import AccessCore
package import ClusterCore
package import Faults

/// Changes access rules, users, quotas and the list of refused keys.
package final class AccessChanges {
    private let proposals: Proposals
    private let gate: FeatureGate

    init(_ proposals: Proposals, _ gate: FeatureGate) {
        self.proposals = proposals
        self.gate = gate
    }

    /// Commits the changes that `decide` derives from the current access state.
    ///
    /// - Parameter decide: Returns the changes, and the value to pass to `completion`.
    package func change<Value>(
        _ decide: @escaping (AccessState) throws(Fault) -> ([AccessChange], Value),
        then completion: @escaping (Result<Value, Fault>) -> Void
    ) {
        var decided: Result<Value, Fault> = .failure(
            Fault(.internalError, "the request produced no result"))
        proposals.submit { [self] state throws(Fault) in
            let (changes, value) = try decide(state.access)
            for change in changes { try recordFeatureLevel(change) }
            decided = .success(value)
            return changes.map { .access($0) }
        } then: { result in
            completion(result.flatMap { _ in decided })
        }
    }

    /// Records in `store.id` the feature level that an access change needs.
    ///
    /// Throws if the cluster's level is too low, because servers on older releases would refuse the
    /// change while newer servers apply it.
    private func recordFeatureLevel(_ change: AccessChange) throws(Fault) {
        if case .addRules(let rules) = change, rules.contains(where: \.isForGroup) {
            try gate.require(
                ClusterState.groupRulesLevel, for: "a rule for a group", else: .invalidArgument)
            try gate.recordLevel(ClusterState.groupRulesLevel)
        }
        guard case .setCredentials(_, let credentials, _) = change else { return }
        for size in credentials.map(\.salt.count)
        where !ScramCredential.earlierSaltRange.contains(size) {
            try gate.require(
                ClusterState.topicRulesLevel, for: "a salt of \(size) bytes", else: .invalidArgument
            )
            try gate.recordLevel(ClusterState.topicRulesLevel)
        }
    }
}
