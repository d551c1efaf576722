// SPDX-License-Identifier: Apache-2.0

package import ClusterCore
package import HostCore
package import Participation
package import Records
package import Replication

/// The calls from a server's replicas to the rest of the server.
///
/// All but ``isInPlace`` must not block, and all but that, ``judgeSchema`` and ``onClockStep`` run on a
/// log thread.
package struct ReplicaHooks: Sendable {
    /// Sends a message to another server; returns the bytes that wait for that server.
    package var send: @Sendable (NodeMessage) -> Int = { _ in 0 }
    /// Takes the reports of a turn, before the turn's records are published and its callers woken.
    package var report: @Sendable ([ReplicaReport]) -> Void = { _ in }
    /// Takes the term in which this server leads a partition of ``HostCore/GroupsTopic``, or `nil` once
    /// it does not.
    package var leadership: @Sendable (Partition, Term?) -> Void = { _, _ in }
    /// Makes calls about transactions; calls back once for each, on any thread.
    package var callCoordinators: TransactionCaller = { calls, reply in
        for call in calls { reply(call, .refused(.unavailable)) }
    }
    /// Judges the schema that a key or a value of a topic names.
    package var judgeSchema:
        @Sendable (SchemaTag, SchemaTag.Side, String, SchemaValidation.Strategy) ->
            SchemaRule.Verdict = { _, _, _, _ in .foreign }
    /// Takes the number of closed segments that a shard has gained, or for a negative number, lost.
    package var onSegmentCountChange: @Sendable (Int) -> Void = { _ in }
    /// Whether the data directory is still in place; may block.
    package var isInPlace: @Sendable () -> Bool = { true }
    /// Called when the machine's wall clock has been set.
    package var onClockStep: @Sendable () -> Void = {}

    /// Hooks that do nothing.
    package init() {}
}

/// Makes calls about transactions, wherever their receivers are, and passes on the reply to each.
package typealias TransactionCaller =
    @Sendable (
        [TransactionCall], _ reply: @escaping @Sendable (TransactionCall, TransactionReply) -> Void
    ) -> Void
