// SPDX-License-Identifier: Apache-2.0

internal import ClusterCore
internal import Completions
internal import Faults

/// Commits changes to the ownership of bucket folders, if the feature level allows them.
struct OwnershipProposals {
    let proposals: Proposals
    /// Tells which features the cluster's feature level allows.
    let gate: FeatureGate

    /// Whether all servers can apply ownership changes.
    var isSupported: Bool { gate.level >= ClusterState.lastCopyLevel }

    /// Throws unless all servers can apply ownership changes.
    func require(for feature: String) throws(Fault) {
        try gate.require(ClusterState.lastCopyLevel, for: feature, else: .invalidArgument)
    }

    /// Commits an ownership change, and calls `completion` once this server has applied it.
    ///
    /// - Parameter condition: Must still hold when the change is proposed; otherwise the commit
    ///   fails.
    func commit(
        _ change: OwnershipChange, if condition: @escaping (RemoteState) -> Bool = { _ in true },
        then completion: @escaping Completion<Void>
    ) {
        proposals.propose(then: completion) { state throws(Fault) in
            try require(for: "a change of the bucket")
            guard condition(state.remote) else { throw .bucketChanged }
            try gate.recordLevel(ClusterState.lastCopyLevel)
            return [ClusterEvent(.ownership(change))]
        }
    }
}

extension Fault {
    /// The error for a request that has lost a race with another change of the bucket.
    static let bucketChanged = Fault(
        .overloaded, "another change of the bucket came first", hint: "Try again.")
}
