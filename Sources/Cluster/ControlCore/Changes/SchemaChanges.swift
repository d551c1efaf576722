// SPDX-License-Identifier: Apache-2.0

package import ClusterCore
package import Completions
internal import Faults
internal import Replication

/// Commits changes of the schema registry.
///
/// The handlers of schema registry requests compute each change from their own copy of the
/// registry. That copy may be out of date, so this type checks each change against the cluster
/// state.
package final class SchemaChanges {
    /// Milliseconds between two attempts to catch up with the controller, for example during an
    /// election.
    private static let retryDelay: Int64 = 100

    private let context: ControlContext
    private let proposals: Proposals
    private let metadata: MetadataLog
    private let gate: FeatureGate

    init(
        _ context: ControlContext, _ proposals: Proposals, _ metadata: MetadataLog,
        _ gate: FeatureGate
    ) {
        self.context = context
        self.proposals = proposals
        self.metadata = metadata
        self.gate = gate
    }

    /// Commits a change, and passes the resulting registry to `completion`.
    ///
    /// Fails with ``ClusterCore/RegistryState/stale`` if the change was computed from an outdated
    /// registry and must be computed again.
    package func submit(
        _ change: SchemaChange, then completion: @escaping Completion<RegistryState>
    ) {
        proposals.submit { [self] state throws(Fault) in
            let (level, feature) = change.requirement
            try gate.require(level, for: feature, else: .invalidArgument)
            try state.registry.checkRevisions(of: change)
            try gate.recordLevel(level)
            guard !context.settings.layout.hasPeers else { return [.schema(change)] }
            return [.schema(change.settled(in: state.registry, idsUpTo: metadata.schemaIDsLost))]
        } then: { [context] result in
            completion(result.map { _ in context.state.registry })
        }
    }

    /// Waits until this server has applied all metadata changes that were acknowledged before the
    /// call.
    ///
    /// - Parameter completion: Receives `false` if the timeout expired first.
    package func catchUp(within milliseconds: Int64, then completion: @escaping Completion<Bool>) {
        guard context.settings.layout.hasPeers else { return completion(.success(true)) }
        catchUp(until: context.now.milliseconds + milliseconds, then: completion)
    }

    private func catchUp(until deadline: Int64, then completion: @escaping Completion<Bool>) {
        var outcome: Result<Void, Fault>?
        proposals.catchUp { outcome = $0 }
        context.wait(atMost: deadline - context.now.milliseconds) {
            outcome != nil
        } then: { [self] _ in
            if case .success = outcome { return completion(.success(true)) }
            guard context.now.milliseconds + Self.retryDelay < deadline else {
                return completion(.success(false))
            }
            context.after(milliseconds: Self.retryDelay) {
                self.catchUp(until: deadline, then: completion)
            }
        }
    }

}
