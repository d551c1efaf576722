// SPDX-License-Identifier: Apache-2.0

internal import AccessCore
package import BrokerRuntime
internal import ClusterCore
package import Faults
package import MirrorCore

extension RequestScope {
    /// Runs an operation on the source's side of a mirror's topic.
    ///
    /// The caller needs Alter on the cluster, and Read on the topic.
    package func readSource<Value: Sendable>(
        of name: String,
        _ operation:
            @escaping @Sendable (SourceTopicReader, @escaping (Result<Value, Fault>) -> Void) ->
            Void
    ) async throws(Fault) -> Value {
        let broker = try broker(for: .alter)
        // Alter on the cluster includes knowing which topics exist.
        _ = try broker.topic(name)
        _ = try topic(name, for: .read)
        return try await broker.operateMirrors { $0.readSource(of: name, then: $1, operation) }
    }

    /// Removes a mirror and deletes the topics that it still copies, or changes nothing.
    ///
    /// The caller needs Alter on the cluster, and Delete on each of these topics.
    ///
    /// - Parameter confirmed: The names of the only topics that may be deleted; `nil` for any.
    /// - Returns: The names of the topics that were deleted.
    package func abandonMirror(_ name: String, confirmed: Set<String>?) async throws(Fault)
        -> [String]
    {
        let broker = try recording(AuditChange("remove mirror \(name), delete topics"))
            .broker(for: .alter)
        let topics = try await broker.operateMirrors {
            $0.findTopicsToDelete(removing: name, then: $1)
        }
        for topic in topics {
            _ = try self.topic(topic.name, for: .delete)
            guard confirmed?.contains(topic.name) == false else { continue }
            throw Fault(
                .invalidArgument,
                "the deletion of topic \(topic.name) was not confirmed; nothing was deleted",
                hint: "Repeat the command.")
        }
        // The audit records deletions only when none of them is refused.
        for topic in topics {
            try recording(.deleteTopic).require(.delete, on: Resource(.topic, topic.name))
        }
        try await broker.operateMirrors { $0.remove(name, deleting: topics.map(\.id), then: $1) }
        // A topic that was promoted meanwhile has stayed.
        let remaining = Set(broker.clusterState.topics.map(\.id))
        return topics.filter { !remaining.contains($0.id) }.map(\.name)
    }
}
